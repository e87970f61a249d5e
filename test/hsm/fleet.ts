import { setImmediate } from 'node:timers/promises'
import { afterEach, jest } from '@jest/globals'
import type { ClusterId, EniIp, HsmId, RegionName } from '../../src/core/ids.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import { Secret } from '../../src/core/text/secret.js'
import {
  type ClientOptions,
  HsmFailure,
  type LoginOptions,
  type UtilitySession,
} from '../../src/hsm/api/hsm-client.js'
import { type Target, targetsOf } from '../../src/hsm/api/target.js'
import { UTILITY_LOCATIONS } from '../../src/hsm/client-config/installation.js'
import { RecordingIo } from '../harness/io.js'
import { simulate } from '../harness/simulator.js'

/** The ID of the source cluster that `startFleet` simulates. */
export const A = 'cluster-aaaaaaaaaaa' as ClusterId
const B = 'cluster-bbbbbbbbbbb' as ClusterId
/** The admin on both clusters. */
export const ADMIN = { type: 'CO', name: 'admin' } as const
/** The crypto user whose password the tests change. */
export const APP = { type: 'CU', name: 'app' } as const
/** The password that `ADMIN` has at the start. */
export const ADMIN_PASSWORD = new Secret('TEST-admin-1')
/** The password that `APP` has at the start. */
export const OLD = new Secret('TEST-old-1')
/** The password that the tests set. Until then, it also serves as a wrong password. */
export const NEW = new Secret('TEST-new-12')
/** Options for a login or a write, with a `beforeSend` that never cancels it. */
export const SEND: LoginOptions = { beforeSend: async () => undefined }
/** The result of a successful login or write. */
export const DONE = { kind: 'done' }

interface FleetOptions extends Partial<ClientOptions> {
  readonly behaviour?: object
  /** More settings for both clusters, as in a fleet file. */
  readonly cluster?: object
  readonly users?: readonly object[]
}

const cleanups: (() => Promise<void>)[] = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
})

/**
 * Starts a simulator with cluster A of three HSMs and its clone B of two, and opens a client for
 * it. `a` and `b` in the result are each cluster's first target. The simulator and the sessions
 * from `open` end with the test.
 */
export async function startFleet(utility: UtilityName, options: FleetOptions = {}) {
  const { behaviour = {}, cluster, users = [], ...clientOptions } = options
  const clusterSettings = {
    hsmType: utility === 'cmu' ? 'hsm1.medium' : 'hsm2m.medium',
    ...cluster,
  }
  const family = {
    name: 'payments',
    users: [
      { ...ADMIN, password: ADMIN_PASSWORD.reveal() },
      { ...APP, password: OLD.reveal() },
      ...users,
    ],
    clusters: [
      { clusterId: A, region: 'us-east-1', hsms: 3, ...clusterSettings },
      { clusterId: B, region: 'eu-west-1', hsms: 2, clonedFrom: A, ...clusterSettings },
    ],
  }
  const sim = await simulate({ version: 1, behaviour, families: [family] })
  cleanups.push(sim.stop)
  const utilityPath = sim.env[UTILITY_LOCATIONS[utility].programVariable]
  const io = new RecordingIo()
  const client = await clientOf(utility, { utilityPath, io, ...clientOptions })

  /** Returns the first target of a cluster, as AWS lists it now. */
  const targetIn = async (clusterId: ClusterId): Promise<Target> =>
    (await targetsIn(clusterId))[0] as Target
  const targetsIn = async (clusterId: ClusterId): Promise<readonly Target[]> => {
    const simulatedHsms = (await sim.state()).hsms.filter((hsm) => hsm.clusterId === clusterId)
    const hsms = simulatedHsms.map(({ hsmId, eniIp }) => ({
      hsmId: hsmId as HsmId,
      eniIp: eniIp as EniIp,
    }))
    return targetsOf(utility, {
      clusterId,
      region: simulatedHsms[0]?.region as RegionName,
      hsms,
      ignored: [],
    })
  }
  const open = async (
    targets: readonly Target[],
    signal: AbortSignal = new AbortController().signal,
  ): Promise<UtilitySession> => {
    const session = await client.open(targets, signal)
    cleanups.push(() => session.close())
    return session
  }
  const openAsAdmin = async (...targets: readonly Target[]): Promise<UtilitySession> => {
    const session = await open(targets)
    for (const target of targets) await session.login(target, ADMIN, ADMIN_PASSWORD, SEND)
    return session
  }
  /** Returns the IDs of the HSMs on which a user has the password `NEW`. */
  const changed = async (user = 'CU:app'): Promise<string[]> =>
    (await sim.check(user, NEW.reveal())).hsms
      .filter(({ match }) => match)
      .map(({ hsmId }) => hsmId)
  return {
    sim,
    client,
    utilityPath,
    io,
    a: await targetIn(A),
    b: await targetIn(B),
    targetIn,
    targetsIn,
    open,
    openAsAdmin,
    changed,
  }
}

/**
 * Opens a client that knows no clusters. It's loaded late, so that a test can replace terminals.
 */
export async function clientOf(utility: UtilityName, options: Partial<ClientOptions>) {
  const { openClient } = await import('../../src/hsm/open-client.js')
  return openClient({ utility, io: new RecordingIo(), listedClusters: () => [], ...options })
}

/** Returns the IDs of all HSMs of these targets. */
export function idsOf(...targets: readonly Target[]): HsmId[] {
  return targets.flatMap(({ hsms }) => hsms.map(({ hsmId }) => hsmId))
}

/** Returns the ID of a target's last HSM, which with CMU is its only one. */
export function lastHsm(target: Target): HsmId {
  return idsOf(target).at(-1) as HsmId
}

/** Returns the `HsmFailure` with which `work` rejects. It throws for any other outcome. */
export async function failureOf(work: Promise<unknown>): Promise<HsmFailure> {
  const error = await work.then(
    (result) => new Error(`expected an HsmFailure, got ${JSON.stringify(result)}`),
    (thrown: unknown) => thrown,
  )
  if (error instanceof HsmFailure) return error
  throw error
}

/** Runs `work` on a clock that gains 20 ms with each turn of the event loop. */
export async function fastForward<T>(work: () => Promise<T>): Promise<T> {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] })
  let hasEnded = false
  const result = work()
  void Promise.allSettled([result]).then(() => {
    hasEnded = true
  })
  while (!hasEnded) {
    jest.advanceTimersByTime(20)
    await setImmediate()
  }
  jest.useRealTimers()
  return result
}
