import { describe, expect, test } from '@jest/globals'
import type { LockstepError } from '../../src/common/errors.js'
import type { Target } from '../../src/hsm/target.js'
import { LoginGate } from '../../src/locks/failed-logins/login-gate.js'
import { readListing } from '../../src/rotation/record/targets.js'
import { refuseOpenRotation, type SyncPorts, syncUser } from '../../src/users/sync.js'
import { portsOf } from '../world/ports.js'
import { Process } from '../world/process.js'
import { World } from '../world/world.js'

const user = { type: 'CU', name: 'app' } as const

/** Runs `work` as a process on machine A, until it ends. */
const run = async <T>(
  world: World,
  work: (ports: SyncPorts, targets: Target[]) => Promise<T>,
  hasStore = true,
) => {
  const ports = portsOf(new Process(world, world.A, 'users'))
  const targets = world.clusters.flatMap((cluster) => {
    const known = {
      clusterId: cluster.id,
      region: cluster.region,
      profile: null,
      account: null,
      hsmIds: [],
    }
    return (
      readListing(world.utility, known, cluster.listing(), { skipped: [], inUse: [] }).targets ?? []
    )
  })
  const sources = {
    store: hasStore ? ports.store : null,
    journals: ports.journals,
    users: [],
    notify: () => {},
  }
  const result = work(
    {
      ...ports,
      gate: new LoginGate(ports.failedLogins, { lockoutLimit: 5, now: ports.clock.now }),
      approvals: ports.openApprovals({
        rotationId: null,
        signal: ports.signal,
        onEvent: async () => {},
      }),
      refuseOpenRotation: (clusterIds) => refuseOpenRotation(clusterIds, sources),
      confirm: () => ports.confirm({ about: 'start', plan: null as never }),
    },
    targets,
  )
  let hasEnded = false
  void Promise.allSettled([result]).then(() => (hasEnded = true))
  await world.time.passUntil(() => hasEnded)
  return result
}

describe('users sync', () => {
  const drifted = () => {
    const world = new World({ utility: 'cmu', clusters: [2, 1] })
    world.hsm('a1').setByHand('right')
    return world
  }
  const UNCHANGED = { a1: 'right', a2: 'old', b1: 'old' }
  const sync = (world: World, { dryRun = false, hasStore = true } = {}) =>
    run(
      world,
      (ports, destinations) =>
        syncUser({ user, origins: [destinations[0] as Target], destinations }, dryRun, ports),
      hasStore,
    ).then(
      ({ written, error }) => [
        ...[...written].map((result) => result.join(' ')),
        ...(error ? [error.code] : []),
      ],
      (error: LockstepError) => error.code,
    )

  test.each<[string, (world: World) => void]>([
    ['DECLINED', (world) => (world.answer = false)],
    ['CONFIRMATION_REQUIRED', (world) => (world.answer = null)],
    ['INTERRUPTED', (world) => world.at('confirm', 'ctrl-c')],
    ['LOCK_LOST', (world) => world.at('lock.check', 'fail')],
    ['ADMIN_NEEDS_MFA', (world) => (world.hsm('b1').account('admin').mfa = true)],
    ['USER_LOGGED_IN', (world) => world.hsm('a2').logins.set('application', 'app')],
    ['USERS_CHANGED', (world) => world.at('confirm', () => (world.hsm('b1').account().id = 9))],
  ])('users sync changes nothing after "%s", and releases the lock', async (message, arrange) => {
    const world = drifted()
    arrange(world)
    expect([await sync(world), world.passwords(), world.A.lockHolder]).toEqual([
      message,
      UNCHANGED,
      null,
    ])
  })

  test('users sync --dry-run changes nothing', async () => {
    const world = drifted()
    expect([await sync(world, { dryRun: true }), world.passwords()]).toEqual([[], UNCHANGED])
  })

  test('users sync tries a wrong admin password on one HSM, and never again', async () => {
    const world = drifted()
    world.adminPassword = 'wrong'
    expect([await sync(world), await sync(world)]).toEqual([
      'ADMIN_LOGIN_FAILED',
      'ADMIN_LOGIN_FAILED',
    ])
    expect(world.hsms.map((hsm) => hsm.account('admin').failures)).toEqual([1, 0, 0])
  })

  test('users sync reports an unanswered write as unknown, and keeps the lock until it has arrived', async () => {
    const world = drifted()
    world.at('replicate hsm-b1', 'late')
    expect(await sync(world)).toEqual(['hsm-a2 replicated', 'hsm-b1 unknown', 'HSM_NOT_RESPONDING'])
    expect(world.passwords()).toEqual({ a1: 'right', a2: 'right', b1: 'right' })
  })

  test.each([
    ["the store's record", 'B', true],
    ["this machine's journal", 'A', false],
  ] as const)('a rotation that is open in %s blocks users sync until it has ended', async (_, machine, hasStore) => {
    const world = new World({ utility: 'cmu', clusters: [1, 1] })
    await world[machine].run('start --pause-before canary')
    expect(await sync(world, { hasStore })).toBe('ROTATION_IN_PROGRESS')
    await world[machine].run('resume')
    expect(await sync(world, { hasStore })).toEqual(['hsm-b1 replicated'])
  })
})
