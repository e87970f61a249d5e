import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { describeNotes } from '../../../src/cli/views/plan-notes.js'
import { renderStatus } from '../../../src/cli/views/status.js'
import { Secret } from '../../../src/core/text/secret.js'
import type { Signers } from '../../../src/hsm/approvals/signers.js'
import { rotateAdmins } from '../../../src/rotation/rotate-admins.js'
import { readStatus } from '../../../src/status/status-report.js'
import { openClones } from '../../../src/users/clones.js'
import { setPassword } from '../../../src/users/set-password.js'
import { syncUser } from '../../../src/users/sync-user.js'
import { errorOf } from '../../assertions/errors.js'
import { expectScreen } from '../../assertions/screens.js'
import {
  A,
  ADMIN,
  ADMIN_PASSWORD,
  AP,
  EU,
  FIRST_PASSWORD,
  INACTIVE,
  type Layout,
  US,
  USER,
} from '../../world/layout.js'
import { failOverOne } from '../../world/recovery.js'
import { keyPairOf, signerOf } from '../../world/signers.js'
import { rotatedWorld, World } from '../../world/world.js'

const MINUTE = 60_000
const SIGNED: Layout = { quorum: 2, mfa: true, hooks: true }
const ONE_CLUSTER: Layout = { quorum: 2, clusters: [{ region: US, hsms: 2 }] }

describe.each(['cloudhsm-cli', 'cmu'] as const)('%s', (utility) => {
  test('a rotation asks as often as its plan says, and a rollback is signed too', async () => {
    const world = new World({ ...SIGNED, utility, users: [USER, INACTIVE] })
    await world.change('rotate')
    expect([US, EU, AP].filter((region) => world.acceptsPublished(region))).toEqual([US, EU, AP])
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(false)
    expect(describeNotes(world.plans[0]?.notes ?? []).at(-1)).toContain(
      ` ${tokenCount(world)} changes`,
    )
    expect(world.calls.matching({ name: 'replicate' })).toEqual([])
    await world.change('rollback')
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
  })

  test('a repair copies a lost user only if that can be signed, as its plan says', async () => {
    const world = await rotatedWorld({ ...SIGNED, utility })
    world.hsms.deleteUser(USER, EU)
    const { plan } = await world.change('repair')
    const [action, copies] = utility === 'cmu' ? ['copy-from-clone', 1] : ['create-without-keys', 0]
    expect(plan?.notes).toContainEqual(expect.objectContaining({ action }))
    expect(world.calls.matching({ name: 'replicate' })).toHaveLength(copies)
    expect(world.acceptsPublished(EU)).toBe(true)
  })

  test('a failover creates a missing user with signatures', async () => {
    const world = await rotatedWorld({ ...SIGNED, utility })
    world.hsms.deleteUser(USER, EU)
    await world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
    expect(world.acceptsPublished(EU)).toBe(true)
  })

  test('the admins are rotated with signatures, as often as the plan says', async () => {
    const world = new World({ utility, quorum: 2, secondAdmin: 'existing' })
    const result = await world.run((family) => rotateAdmins(family, { confirm: world.confirm }))
    expect(result.outcome).toBe('done')
    expect(world.hsms.accept(ADMIN, ADMIN_PASSWORD)).toBe(false)
    expect(describeNotes(world.plans[0]?.notes ?? []).join()).toContain(
      ` ${tokenCount(world)} changes`,
    )
  })
})

test("a signer that fails isn't needed if enough others sign, and the status names those", async () => {
  const world = new World(SIGNED)
  world.calls.at({ name: 'sign', user: 'alice' }, 'deny')
  await world.change('rotate')
  expectScreen('status-approved.txt', renderStatus([await world.run(readStatus)]))
})

test("after the first one, a stage's clusters ask at once", async () => {
  const clusters = [US, AP, AP, AP].map((region) => ({ region, hsms: 1 }))
  const world = new World({ quorum: 2, clusters })
  world.signingMs = () => MINUTE
  await world.change('rotate')
  const calls = world.calls.all.map(({ name }) => name)
  expect(
    calls.slice(calls.lastIndexOf('requestApproval')).filter((name) => name === 'approve'),
  ).toHaveLength(2)
})

describe.each<[string, Partial<Signers>]>([
  ['admin-mfa', { adminMfa: [] }],
  ['enough approvers with a quorum key', { approvers: ['alice', ADMIN].map(signerOf) }],
])('without %s', (_, signers) => {
  test('the plan has a blocker', async () => {
    const world = new World(SIGNED)
    replaceSigners(world, signers)
    expect((await errorOf(world.change('rotate'))).code).toBe('APPROVAL_NEEDED')
    expect(world.state(US)).toBeNull()
  })
})

test("applications run again with their old password if approvers don't sign", async () => {
  const world = new World({ quorum: 2, hooks: true })
  world.signingMs = () => 60 * MINUTE
  const { error, undone } = await world.change('rotate')
  expect(error?.code).toBe('APPROVAL_NEEDED')
  expect(undone).toEqual([US])
  expect(world.acceptsPublished(US)).toBe(true)
  expect(world.applications.running.has(US)).toBe(true)
})

test("an approver's unusable key is found before applications stop", async () => {
  const world = new World(SIGNED)
  replaceSigners(world, {
    approvers: [signerOf('alice'), { ...signerOf('bob'), publicKey: '-----' }],
  })
  expect((await errorOf(world.change('rotate'))).code).toBe('FILE_UNUSABLE')
  expect(world.hooks).toEqual([])
})

test.each<[string, (world: World) => unknown]>([
  ['fails', (world) => world.calls.at({ name: 'sign' }, 'deny')],
  ['is too slow', (world) => Object.assign(world, { signingMs: () => 31 * MINUTE })],
  [
    'has another key',
    (world) =>
      replaceSigners(world, {
        adminMfa: [{ ...signerOf(ADMIN), publicKey: keyPairOf('bob').publicKey }],
      }),
  ],
])('if the MFA signer %s, no login is sent, and none counts as refused', async (_, arrange) => {
  const world = new World(SIGNED)
  arrange(world)
  expect((await errorOf(world.change('rotate'))).code).toBe('APPROVAL_NEEDED')
  expect(world.calls.matching({ name: 'login', user: ADMIN })).toEqual([])
  expect(world.state(US)?.clusters[A]).toBeUndefined()
})

test('check asks for a signature only with --admin-login, and only for MFA', async () => {
  const world = await rotatedWorld(SIGNED)
  expect((await world.run((family) => checkFamily(family, {}))).state).toBe('ready')
  expect(world.calls.matching({ name: 'sign' })).toEqual([])
  await world.run((family) => checkFamily(family, { adminLogin: true }))
  expect(world.calls.matching({ name: 'login', user: ADMIN, outcome: 'done' })).toHaveLength(3)
  expect(tokenCount(world)).toBe(0)
})

describe('while approvers are slow', () => {
  test('an expired token is replaced, and the leases last', async () => {
    const world = new World(ONE_CLUSTER)
    world.signingMs = () => (tokenCount(world) < 3 ? 11 : 9) * MINUTE
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(tokenCount(world)).toBe(3)
    expect(world.acceptsPublished(US)).toBe(true)
  })

  test('the change pauses after 30 minutes, with no command in flight', async () => {
    const { world, run } = await startSlowRotation(60 * MINUTE)
    await world.time.pass(28 * MINUTE)
    expect(run.state).toBe('running')
    await world.time.pass(2 * MINUTE)
    expect(run.end).toMatchObject({
      value: { outcome: 'paused', error: { code: 'APPROVAL_NEEDED' } },
    })
    expect(world.calls.hsmWrites).toEqual([])
    expect(world.state(US)?.inFlight).toBeNull()
  })

  test('the run says who it waits for, and the first Ctrl-C pauses it', async () => {
    const { world, run } = await startSlowRotation(5 * MINUTE)
    expect(run.events.at(-1)).toMatchObject({
      type: 'wait-started',
      what: expect.stringContaining('carol'),
    })
    run.interrupt()
    await world.time.pass(1_000)
    expect(run.end).toMatchObject({ value: { outcome: 'paused', error: { code: 'INTERRUPTED' } } })
  })

  test('a run that is taken over sends no write', async () => {
    const { world, run } = await startSlowRotation(5 * MINUTE)
    // The second run must not get as far as deleting the first one's token.
    world.calls.at({ name: 'login', pid: 2 }, 'kill-before')
    await world.startChange('rollback', { takeOver: true }).stopped()
    expect((await errorOf(run.result())).code).toBe('IN_USE')
    expect(world.calls.matching({ name: 'approve', outcome: 'done' })).toHaveLength(1)
    expect(world.calls.hsmWrites).toEqual([])
  })
})

test('a write that waits for a logout is signed again only when its token has expired', async () => {
  const world = new World({ ...ONE_CLUSTER, settings: { waitForLogoutMs: 20 * MINUTE } })
  world.applications.start(US, world.published(US))
  world.time.after(12 * MINUTE, () => world.applications.stop(US))
  expect((await world.change('rotate')).outcome).toBe('done')
  expect(tokenCount(world)).toBe(2)
})

describe('users sync', () => {
  test.each([
    { quorum: 2 },
    { quorum: 0, cloningQuorum: 3 },
  ])('syncUser is signed under %j', async (policy) => {
    const clusters = [
      { region: US, hsms: 1 },
      { region: EU, hsms: 1, ...policy },
    ]
    const world = new World({ ...SIGNED, utility: 'cmu', clusters })
    await syncToEurope(world)
    expect(tokenCount(world)).toBe(1)
    expect(world.hsms.accept(USER, FIRST_PASSWORD, EU)).toBe(true)
  })

  test("user replicate isn't sent to a cluster with a quorum", async () => {
    const world = new World(SIGNED)
    expect((await errorOf(syncToEurope(world))).code).toBe('APPROVAL_NEEDED')
    expect(world.calls.matching({ name: 'login' })).toEqual([])
  })
})

test('users set-password is signed for each cluster', async () => {
  const world = new World({ ...SIGNED, hooks: false, secrets: 'none' })
  const password = new Secret('TEST-other-1')
  const request = { user: { type: 'CU', name: USER }, password: world.sourceOf(password) } as const
  await world.run(async (family) =>
    setPassword(await openClones(family), { ...request, confirm: async () => true }),
  )
  expect(tokenCount(world)).toBe(3)
  expect(world.hsms.accept(USER, password)).toBe(true)
})

/** Returns how many quorum tokens have been requested. */
function tokenCount(world: World): number {
  return world.calls.matching({ name: 'requestApproval' }).length
}

function replaceSigners(world: World, signers: Partial<Signers>): void {
  world.settings = { ...world.settings, signers: { ...world.settings.signers, ...signers } }
}

/** Returns a rotation that has waited a minute for its first signatures. */
async function startSlowRotation(signingMs: number) {
  const world = new World(ONE_CLUSTER)
  world.signingMs = () => signingMs
  const run = world.startChange('rotate')
  await world.time.pass(MINUTE)
  return { world, run }
}

function syncToEurope(world: World) {
  world.hsms.deleteUser(USER, EU)
  const request = { user: world.settings.users[0], from: US, to: [EU], confirm: async () => true }
  return world.run(async (family) => syncUser(await openClones(family), request))
}
