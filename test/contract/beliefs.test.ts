import { setImmediate } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals'
import * as z from 'zod'
import { Secret } from '../../src/common/secret.js'
import { SWITCHES } from '../../src/simulator/switches.js'
import { runUtilitiesInProcess } from '../helpers/in-process-utilities.js'
import { type Belief, tryBelief, type Verdict } from './belief.js'
import { ADMIN_PASSWORD, CLONE, CLUSTER, type Fleet, REGIONS, startFleet } from './fleet.js'
import { SecretLab } from './secret-lab.js'
import type { Request, Surroundings } from './surroundings.js'

afterAll(runUtilitiesInProcess())
// A static import would load the terminal before it's replaced.
const { CLI_BELIEFS, REPLICA_BELIEFS } = await import('./beliefs/index.js')
const { ClusterLab, describeCluster } = await import('./cluster-lab.js')

// Time runs as usual, and jumps ahead whenever the suite waits. Long jumps save calls.
beforeAll(() => {
  jest.useFakeTimers({
    advanceTimers: true,
    doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate', 'clearImmediate', 'performance'],
  })
})
afterAll(() => void jest.useRealTimers())

const faultFor = (request: Request): string[] => {
  const off = request.to === 'await-hsm' || request.to === 'unblock' ? ['--off'] : []
  if (!('hsm' in request)) return ['joining', '--cluster', CLUSTER.clusterId, ...off]
  return [request.how === 'DROP' ? 'silent' : 'unreachable', '--hsm', request.hsm.hsmId, ...off]
}

const surroundingsOf = (fleet: Fleet): Surroundings => ({
  aws: () => fleet.aws,
  clock: {
    now: () => Date.now(),
    sleep: (ms) => setImmediate().then(() => jest.advanceTimersByTime(Math.max(ms, 10_000))),
  },
  signal: new AbortController().signal,
  ask: (request) => fleet.fault(...faultFor(request)),
  fault: fleet.fault,
})

const tryOnCluster = async (belief: (typeof CLI_BELIEFS)[number], flipped?: object) => {
  await using fleet = await startFleet({ ...flipped })
  const around = surroundingsOf(fleet)
  const lab = new ClusterLab(around, {
    cluster: await describeCluster(around, CLUSTER),
    clone: await describeCluster(around, CLONE),
    admin: { name: 'admin', role: 'admin', password: new Secret(ADMIN_PASSWORD) },
    env: fleet.env,
  })
  await lab.connect()
  const verdict = await tryBelief(belief, lab)
  await lab.closeAll()
  if (flipped) return verdict
  await lab.cleanUp()
  expect([...lab.leftovers, ...(await fleet.listThrowaways())]).toEqual([])
  return verdict
}

const tryOnSecrets = async (belief: Belief<SecretLab>, flipped?: object) => {
  // The default of a second could pass between two calls on a busy machine.
  const times = { promotedListedMs: 7_000, removalMs: 7_000, overwriteMs: 7_000 }
  await using fleet = await startFleet({ ...times, ...flipped })
  // Only a move that is still on its way can be overtaken.
  if (belief.switch === 'quickLabelMoveMs') await fleet.fault('replica-lag', '--ms', '7000')
  const lab = new SecretLab(surroundingsOf(fleet), REGIONS)
  const verdict = await tryBelief(belief, lab)
  if (flipped) return verdict
  await lab.cleanUp()
  expect([...lab.leftovers, ...(await fleet.listSecrets())]).toEqual([])
  return verdict
}

const flipsOf = ({ switch: name, flips }: Belief<never>): readonly unknown[] => {
  if (name === undefined) return []
  const [form, usual] = [SWITCHES[name].unwrap(), SWITCHES[name].parse(undefined)]
  if (form instanceof z.ZodEnum) return form.options.filter((value) => value !== usual)
  if (form instanceof z.ZodBoolean) return [!usual]
  if (flips?.length) return flips
  throw new Error(`the belief for ${name} needs "flips"`)
}

const testEach = <Lab>(
  beliefs: readonly Belief<Lab>[],
  run: (belief: Belief<Lab>, flipped?: object) => Promise<Verdict>,
) => {
  for (const belief of beliefs) {
    test(belief.name, async () => {
      expect(await run(belief)).toEqual({ outcome: 'held' })
    })
    for (const value of flipsOf(belief)) {
      test(`${belief.name}: not with ${belief.switch} ${value}`, async () => {
        const flipped = { [String(belief.switch)]: value }
        expect(await run(belief, flipped)).toEqual({ outcome: 'not held' })
      })
    }
  }
}

describe('CloudHSM CLI', () => testEach(CLI_BELIEFS, tryOnCluster))
describe('Secrets Manager', () => testEach(REPLICA_BELIEFS, tryOnSecrets))
