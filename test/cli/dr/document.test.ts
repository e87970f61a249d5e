import { expect, test } from '@jest/globals'
import { recoveryDocument, renderRecovery } from '../../../src/cli/dr/document.js'
import { lineOf } from '../../helpers/command-line.js'
import { familyOf } from '../../world/command.js'
import { World } from '../../world/world.js'

const FAILOVER = 'failover --lost us-east-1'
const PAUSED = 'start --pause-before finalize'

/** Runs a recovery, and returns its JSON and the last paragraph of its screen. */
const endingOf = async (world: World, typed: string) => {
  const { recovery } = await world.A.run(typed)
  if (recovery === null) throw new Error(`"${typed}" was refused`)
  const [command, ...flags] = typed.split(' ')
  const called = {
    line: lineOf(`dr ${command}`, flags),
    settings: { ...familyOf(world), beforeChange: 'stop-applications' },
  }
  const document = recoveryDocument(recovery, called)
  return { ...document, verdict: renderRecovery(document, called).split('\n\n').at(-1) }
}

test("a failover's verdict comes after the commands for a cold cluster", async () => {
  const { verdict } = await endingOf(new World({ clusters: [1, 1, 1], cold: 'empty' }), FAILOVER)
  expect(verdict).toMatch(/has failed over: eu-west-1 is ready\n {2}\S+ is cold\.$/)
})

test.each([
  false,
  true,
])('a Region can be used without a skipped HSM (behind: %s)', async (isBehind) => {
  const world = new World({ clusters: [1, 2] })
  if (isBehind) await world.A.run(PAUSED)
  world.hsm('b1').network = 'unreachable'
  const ending = await endingOf(world, `${FAILOVER} --skip hsm-b1`)
  expect(ending).toMatchObject({ ready: [], degraded: ['eu-west-1'] })
  expect(ending.verdict).toContain('you can use eu-west-1')
  expect(ending.verdict?.includes('may have another password')).toBe(isBehind)
})

test("a Region whose whole cluster was skipped isn't called usable", async () => {
  const world = new World({ clusters: [1, 1, 2] })
  world.hsm('c1').network = 'unreachable'
  expect(await endingOf(world, FAILOVER)).toMatchObject({ ready: ['eu-west-1'], degraded: [] })
})

test('a failback says that it is done although the check has a finding', async () => {
  const world = new World({ clusters: [1, 1] })
  await world.A.run(FAILOVER)
  await world.A.run('failback')
  world.hsm('b1').setByHand('other')
  expect((await endingOf(world, 'failback')).verdict).toContain('The failback is done.')
})

test('an interrupted check gives no verdict on the Regions', async () => {
  const world = new World()
  world.at('login', 'ctrl-c')
  const ending = await endingOf(world, 'failback')
  expect(ending).toMatchObject({ outcome: 'stopped', check: null })
  expect(ending.verdict).toContain('Still to do: Check')
})

test('an interrupted rollback says that applications may stay stopped', async () => {
  const world = new World()
  await world.A.run(PAUSED)
  world.at('setPassword cluster-b', 'ctrl-c')
  expect((await endingOf(world, FAILOVER)).error?.message).toContain('stay stopped')
})
