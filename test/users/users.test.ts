import { describe, expect, test } from '@jest/globals'
import { renderSteps } from '../../src/cli/views/step.js'
import { renderSyncPlan, renderSyncResult } from '../../src/cli/views/user-change.js'
import { renderUsers } from '../../src/cli/views/users.js'
import { Secret } from '../../src/core/text/secret.js'
import { PROMPT_SOURCE } from '../../src/family/settings/password-source.js'
import { openClones } from '../../src/users/clones.js'
import { listUsers } from '../../src/users/list-users.js'
import { syncUser, type UserSyncRequest } from '../../src/users/sync-user.js'
import { errorOf } from '../assertions/errors.js'
import { commandsIn, expectScreen } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import {
  A,
  ADMIN,
  ADMIN_PASSWORD,
  AP,
  B,
  EU,
  FIRST_HSM,
  FIRST_PASSWORD,
  INACTIVE,
  type Layout,
  STATE,
  US,
  USER,
} from '../world/layout.js'
import { World } from '../world/world.js'

const BATCH = 'app_batch'
const SECOND_HSM = 'hsm-aaaaaaaaaab'
const BY_HAND = new Secret('changed-by-hand')
const FAMILY_USER = { type: 'CU', name: USER } as const

describe('users list', () => {
  test('users that differ are marked, and the HSMs are named, without a login', async () => {
    const world = newWorld()
    world.hsms.deleteUser(BATCH, SECOND_HSM)
    world.hsms.lock(USER, EU)
    expectScreen('users-list.txt', renderUsers(await list(world)))
    expect(world.calls.matching({ name: 'login' })).toEqual([])
  })

  test("a difference within CloudHSM CLI's one row for a cluster is marked", async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    world.hsms.deleteUser(BATCH, SECOND_HSM)
    expect((await list(world)).differing).toEqual(['CU:app_batch'])
  })

  test('the verdict names a single user, with each of its problems', async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    world.hsms.lock(BATCH, SECOND_HSM)
    world.hsms.deleteUser(BATCH, EU)
    expectScreen('users-list-clusters.txt', renderUsers(await list(world)))
  })

  test("an HSM that can't be listed hides no other, and is an error unless it's skipped", async () => {
    const world = newWorld()
    world.hsms.setReachable(FIRST_HSM, false)
    const joining = world.hsms.add(B, 'CREATE_IN_PROGRESS')
    const { listings, differing, errors } = await list(world)
    expect(listings.length).toBe(3)
    expect(differing).toEqual([])
    expect(errors.map(({ code }) => code)).toEqual(['HSM_UNREACHABLE', 'CLUSTER_UNUSABLE'])
    expect((await list(world, [FIRST_HSM, joining.hsmId])).errors).toEqual([])
  })
})

describe('users sync', () => {
  test('syncUser creates or overwrites the user on all other HSMs', async () => {
    const world = newWorld()
    world.hsms.deleteUser(BATCH, EU)
    const result = await sync(world)
    expect(world.hsms.accept(BATCH, BY_HAND)).toBe(true)
    expectScreen('users-sync.txt', [
      ...renderSyncPlan(result.plan),
      '',
      ...renderSyncResult(result),
      '',
      ...renderSteps(result.next),
    ])
  })

  test.each([
    'hsm-bbbbbbbbbbc',
    B,
    `${EU}/${B}`,
    EU,
  ])('--to %s changes only that place', async (to) => {
    const world = newWorld()
    await sync(world, { to: [to] })
    expect(world.calls.hsmWrites.map(({ region }) => region)).toEqual([EU])
  })

  test('user replicate creates a missing user, and never passes for changing an existing one', async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    world.hsms.deleteUser(BATCH, EU)
    expect(await refusalCodeOf(world, { from: US, to: [EU, AP] })).toBe('USER_NOT_ROTATABLE')
    await sync(world, { from: US })
    expect(world.hsms.accept(BATCH, BY_HAND, EU)).toBe(true)
    expect(world.hsms.accept(BATCH, FIRST_PASSWORD, AP)).toBe(true)
    expect(await refusalCodeOf(world, { from: US })).toBe('USER_NOT_ROTATABLE')
  })

  test('a sync needs no answer from STS', async () => {
    const world = newWorld()
    const { plan } = await world.run(async (family) => {
      family.aws.fetchCallerArn = () => Promise.reject(new Error('no route'))
      const user = { type: 'CU', name: BATCH } as const
      return syncUser(await openClones(family), {
        user,
        from: FIRST_HSM,
        confirm: async () => true,
      })
    })
    expect(plan.account).toBeNull()
    expect(world.hsms.accept(BATCH, BY_HAND)).toBe(true)
  })

  test('a "no" costs no login', async () => {
    const world = newWorld()
    expect((await sync(world, { confirm: async () => false })).outcome).toBe('declined')
    expect(world.calls.matching({ name: 'login' })).toEqual([])
  })

  test.each<[string, Partial<UserSyncRequest>, string]>([
    ["AWS's own user", { user: 2 }, 'USER_NOT_ROTATABLE'],
    ['an ID that no user has', { user: 9 }, 'USER_NOT_FOUND'],
    ['the acting admin', { user: { type: 'CO', name: 'Admin' } }, 'USER_NOT_ROTATABLE'],
    ['a mistyped user', { user: { type: 'CU', name: 'app_bach' } }, 'USER_NOT_FOUND'],
    ['a server ID', { to: ['2'] }, 'USAGE'],
    ['the source as the only destination', { from: EU, to: [B] }, 'USAGE'],
  ])('%s is refused', async (_, request, code) => {
    expect(await refusalCodeOf(newWorld(), request)).toBe(code)
  })

  test.each<[string, Partial<NonNullable<Layout['clusters']>[number]>, string]>([
    [
      'another user with the same ID',
      {
        users: [
          { type: 'CU', name: BATCH, absent: true },
          { type: 'CU', name: 'other', id: 4, password: 'TEST-other' },
        ],
      },
      'USER_NOT_ROTATABLE',
    ],
    [
      'the user under another ID',
      { users: [{ type: 'CU', name: BATCH, id: 9 }] },
      'USER_NOT_ROTATABLE',
    ],
    [
      'an admin with MFA',
      { users: [{ type: 'CO', name: ADMIN, twoFactor: true }] },
      'APPROVAL_NEEDED',
    ],
    ['a quorum', { quorum: 2 }, 'APPROVAL_NEEDED'],
    ['a joining HSM', { hsms: [{}, { state: 'CREATE_IN_PROGRESS' }] }, 'CLUSTER_UNUSABLE'],
  ])('a destination that has %s stops the sync before any login', async (_, clone, code) => {
    const world = newWorld({
      clusters: [
        { region: US, hsms: 2 },
        { region: EU, hsms: 1, ...clone },
      ],
    })
    expect(await refusalCodeOf(world)).toBe(code)
    expect(world.calls.matching({ name: 'login' })).toEqual([])
  })

  test("syncUser doesn't copy a user who has MFA", async () => {
    const source = {
      region: US,
      hsms: 1,
      users: [{ type: 'CU' as const, name: BATCH, twoFactor: true }],
    }
    const world = newWorld({ clusters: [source, { region: EU, hsms: 1 }] })
    world.hsms.deleteUser(BATCH, EU)
    expect(await refusalCodeOf(world)).toBe('USER_NOT_ROTATABLE')
  })

  test("a user that appears during the question isn't overwritten", async () => {
    const world = newWorld()
    const hsm = world.hsms.in(EU)[0]?.hsm
    const user = hsm?.findByName(BATCH)
    world.hsms.deleteUser(BATCH, EU)
    async function confirm() {
      if (user) hsm?.put(user)
      return true
    }
    expect(await refusalCodeOf(world, { confirm })).toBe('IN_USE')
  })

  test("a wrong admin's password costs one failed login, until a person types the password", async () => {
    const world = newWorld()
    for (const region of [US, EU, AP])
      world.cloud.send(region, 'CreateSecret', { Name: 'wrong', SecretString: BY_HAND.reveal() })
    const adminPasswords = [
      { clusterId: null, source: { kind: 'secretsmanager', value: 'wrong' } },
    ] as const
    expect(await refusalCodeOf(world, { adminPasswords })).toBe('ADMIN_REFUSED')
    expect(await refusalCodeOf(world, { adminPasswords })).toBe('ADMIN_REFUSED')
    expect(world.calls.matching({ name: 'login' })).toHaveLength(1)
    world.typed.push(ADMIN_PASSWORD)
    await sync(world, { adminPasswords: [{ clusterId: null, source: PROMPT_SOURCE }] })
    expect((await sync(world)).outcome).toBe('done')
  })

  test.each([
    'deny',
    'drop-after',
  ] as const)("after a write's fault %s, its password isn't known, and no more is sent", async (fault) => {
    const world = newWorld()
    world.calls.at({ name: 'replicate', region: EU }, fault)
    const { outcome, sent } = await sync(world)
    expect(outcome).toBe('partial')
    expect(Object.values(sent)).toEqual(['confirmed', 'unknown'])
    expect(world.hsms.accept(BATCH, FIRST_PASSWORD, AP)).toBe(true)
  })

  test("a reported success doesn't count if the user isn't listed afterward", async () => {
    const world = newWorld()
    world.calls.onArrived = () => world.hsms.deleteUser(BATCH, EU)
    expect((await sync(world)).error?.code).toBe('WRITE_FAILED')
  })

  test('Ctrl-C stops a sync after the current write', async () => {
    const world = newWorld()
    world.calls.at({ name: 'replicate' }, 'signal')
    expect((await sync(world)).error?.code).toBe('INTERRUPTED')
    expect(world.calls.hsmWrites).toHaveLength(1)
  })
})

describe('users sync from a place with several HSMs', () => {
  test.each<Partial<UserSyncRequest>>([
    { from: US },
    { from: A, to: [EU] },
    { from: US, to: [SECOND_HSM] },
    { from: US, user: 4 },
    { from: US, dryRun: true },
  ])('%j is refused before any login, since it would overwrite a password', async (request) => {
    const world = newWorld()
    world.hsms.setPassword(BATCH, new Secret('TEST-stale-1'), FIRST_HSM)
    const error = await errorOf(sync(world, request))
    expect(error.code).toBe('USAGE')
    expect(error.message).toContain(`${FIRST_HSM} and ${SECOND_HSM}`)
    expect(commandsIn(error.remedy)).toEqual(['lockstep users verify payments --user app_batch'])
    expect(world.calls.matching({ name: 'login' })).toEqual([])
    expect(world.hsms.accept(BATCH, BY_HAND, SECOND_HSM)).toBe(true)
  })

  test('a Region is a valid source if the sync only creates the user', async () => {
    const world = newWorld()
    world.hsms.deleteUser(BATCH, EU)
    await sync(world, { from: US, to: [EU] })
    expect(world.hsms.accept(BATCH, BY_HAND, EU)).toBe(true)
  })

  test('a Region is a valid source of an overwrite if only one of its HSMs has the user', async () => {
    const world = newWorld()
    world.hsms.deleteUser(BATCH, FIRST_HSM)
    await sync(world, { from: US })
    expect(world.hsms.accept(BATCH, BY_HAND)).toBe(true)
  })

  test('with CloudHSM CLI, a Region of two clusters completes a cluster in which one HSM lacks the user', async () => {
    const clusters = [US, US, EU].map((region) => ({ region, hsms: 2 }))
    const world = newWorld({ utility: 'cloudhsm-cli', clusters })
    const lacking = world.hsms.in(EU)[0]?.hsmId
    world.hsms.deleteUser(BATCH, lacking)
    await sync(world, { from: US })
    expect(world.hsms.accept(BATCH, BY_HAND, lacking)).toBe(true)
  })
})

describe("users sync of a family's user", () => {
  test.each([
    [EU, US],
    [US, EU],
  ])('after a rotation that skipped eu-west-1, a sync from %s to %s names repair', async (from, to) => {
    const world = newWorld({ secrets: 'none' })
    await world.change('rotate', { skip: skipping(EU) })
    const error = await errorOf(
      sync(world, { user: { type: 'CU', name: 'APP_crypto' }, from, to: [to] }),
    )
    expect(commandsIn(error.remedy)).toContain('lockstep repair payments')
    expect(world.acceptsPublished(US)).toBe(true)
    expect(world.hsms.accept(USER, FIRST_PASSWORD, EU)).toBe(true)
  })

  test("an alternating user that isn't published is refused too", async () => {
    const world = new World({ alternate: true })
    await world.change('rotate')
    expect(world.published(US)[0]?.user.name).toBe(INACTIVE)
    world.hsms.deleteUser(USER, EU)
    expect(await refusalCodeOf(world, { user: FAMILY_USER, from: US })).toBe('USER_NOT_ROTATABLE')
  })

  test('before the first rotation, a user that a secret has can be created but not overwritten', async () => {
    const world = newWorld()
    world.hsms.deleteUser(USER, EU)
    expect(await refusalCodeOf(world, { user: FAMILY_USER })).toBe('USER_NOT_ROTATABLE')
    await sync(world, { user: FAMILY_USER, to: [EU] })
    expect(world.acceptsPublished(EU)).toBe(true)
  })

  test("a first rotation during the question isn't undone", async () => {
    const world = newWorld({ secrets: 'none' })
    const error = await errorOf(
      world.run(async (family) => {
        async function confirm() {
          world.startChange('rotate', { skip: skipping(EU) })
          await family.clock.wait(600_000)
          return true
        }
        return syncUser(await openClones(family), { user: FAMILY_USER, from: EU, confirm })
      }),
    )
    expect(error.code).toBe('USER_NOT_ROTATABLE')
    expect(world.acceptsPublished(US)).toBe(true)
  })

  test("a damaged state doesn't pass for an empty one", async () => {
    const world = newWorld({ secrets: 'none' })
    world.cloud.write(EU, STATE, 'damaged')
    expect(await refusalCodeOf(world, { user: FAMILY_USER })).toBe('STATE_UNUSABLE')
  })

  test('a first rotation that has only taken its leases stops a sync', async () => {
    const world = newWorld({ secrets: 'none' })
    world.calls.at({ name: 'login' }, 'kill-before')
    await world.startChange('rotate').stopped()
    expect(await refusalCodeOf(world, { user: FAMILY_USER })).toBe('IN_USE')
  })
})

/**
 * Returns a world whose HSMs also have `BATCH`, a user who isn't the family's, and who has another
 * password on the source.
 */
function newWorld(layout: Layout = {}): World {
  const world = new World({
    utility: 'cmu',
    users: [USER, BATCH],
    settings: { users: [FAMILY_USER] },
    ...layout,
  })
  world.hsms.setPassword(BATCH, BY_HAND, US)
  return world
}

function list(world: World, skip: string[] = []) {
  return world.run(async (family) =>
    listUsers(await openClones(family, { skip: skipping(...skip) })),
  )
}

function sync(world: World, request: Partial<UserSyncRequest> = {}) {
  const defaults = {
    user: { type: 'CU', name: BATCH },
    from: FIRST_HSM,
    confirm: async () => true,
  } as const
  return world.run(async (family) =>
    syncUser(await openClones(family), { ...defaults, ...request }),
  )
}

/** Returns the code with which a sync is refused, and checks that it has written to no HSM. */
async function refusalCodeOf(world: World, request?: Partial<UserSyncRequest>): Promise<string> {
  const writes = world.calls.hsmWrites.length
  const { code } = await errorOf(sync(world, request))
  expect(world.calls.hsmWrites).toHaveLength(writes)
  return code
}
