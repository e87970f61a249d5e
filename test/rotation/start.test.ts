import { expect, jest, test } from '@jest/globals'
import type { UserKey } from '../../src/common/hsm-user.js'
import { entrySchema } from '../../src/rotation/journal/events.js'
import { secretOf } from '../world/passwords.js'
import { RESPONSE_TIMEOUT_MS, Session } from '../world/session.js'
import { World } from '../world/world.js'

const UNCHANGED = { a1: 'old', a2: 'old', b1: 'old' }

test('a start stores, changes and verifies cluster by cluster, and then promotes', async () => {
  const world = new World({ clusters: [2, 1, 1] })
  const { events } = await world.A.run('start')
  const work = events.flatMap(({ event }) => {
    if (event.type === 'store') return event.action
    if (event.type === 'write' || (event.type === 'login' && event.password === 'new')) {
      return `${event.type} ${event.where.clusterId}`
    }
    return []
  })
  const onClusters = ['a', 'b', 'c'].flatMap((id) => [`write cluster-${id}`, `login cluster-${id}`])
  expect(work).toEqual(['stored', ...onClusters, 'promoted'])
  expect(world.stored()).toEqual({ pending: null, current: 'new', previous: 'old' })
})

test("a logout that gets no answer doesn't keep applications down", async () => {
  const world = new World({ clusters: [1, 1] })
  world.at('logout cluster-a', 'lost', { nth: 2 })
  const { outcome, calls } = await world.A.run('start')
  const [stopped, started] = calls.filter(({ name }) => name.endsWith('-change'))
  expect(outcome).toBe('completed')
  expect(calls.some(({ name, fault }) => name === 'logout' && fault === 'lost')).toBe(true)
  expect(Number(started?.at) - Number(stopped?.at)).toBeLessThan(RESPONSE_TIMEOUT_MS)
})

test('a wrong old password costs one failed login, and a typed one that is right replaces it', async () => {
  const world = new World({ stored: 'wrong', clusters: [1, 1, 1] })
  expect((await world.A.run('start')).codes).toEqual(['OLD_PASSWORD_REFUSED'])
  expect(world.hsms.filter((hsm) => hsm.account().failures > 0)).toHaveLength(1)

  await world.A.run('start --current-password env:old --new-password env:new')
  expect(world.stored()).toEqual({ pending: null, current: 'new', previous: 'old' })
})

test('without a known old password, only --no-rollback starts, and only an unwritten rotation rolls back', async () => {
  const world = new World({ stored: null })
  expect((await world.A.run('start')).codes).toEqual(['OLD_PASSWORD_UNKNOWN'])
  await world.A.run('start --no-rollback --pause-before source')
  expect((await world.B.run('rollback')).outcome).toBe('rolled-back')
  await world.A.run('start --no-rollback --pause-before canary')
  expect((await world.B.run('rollback')).codes).toEqual(['CANNOT_ROLL_BACK'])
})

test('a refused admin password is not tried again without --retry', async () => {
  const world = new World({ clusters: [1, 1] })
  world.adminPassword = 'wrong'
  for (let runs = 0; runs < 3; runs++)
    expect((await world.A.run('start')).codes).toEqual(['ADMIN_LOGIN_FAILED'])
  expect(world.hsms.map((hsm) => hsm.account('admin').failures)).toEqual([1, 0])

  world.adminPassword = 'admin'
  expect((await world.A.run('start --retry')).outcome).toBe('completed')
})

test('a start reads 24 HSMs by CMU in 12 sessions, and tells the HSMs apart', async () => {
  const world = new World({ utility: 'cmu', clusters: [12, 12] })
  world.hsm('b4').accounts.delete('app')
  using open = jest.spyOn(Session, 'open')
  const { problems } = (await world.A.run('start')).summary
  expect(problems).toMatchObject([{ code: 'USER_MISSING', where: { hsmIds: ['hsm-b4'] } }])
  // The other 12 are prepared for the admin.
  expect(open).toHaveBeenCalledTimes(12 + 12)
})

test('a silent HSM in a shared session is waited for once, and hides no other', async () => {
  const world = new World({ utility: 'cmu', clusters: [12, 12] })
  world.hsm('b3').network = 'silent'
  world.hsm('b4').network = 'unreachable'
  const startedAt = world.time.now().getTime()
  const { problems } = (await world.A.run('start')).summary
  expect(problems).toMatchObject([
    { code: 'HSM_NOT_RESPONDING', where: { hsmIds: ['hsm-b3'] } },
    { code: 'HSM_UNREACHABLE', where: { hsmIds: ['hsm-b4'] } },
  ])
  expect(world.time.now().getTime() - startedAt).toBeLessThan(2 * RESPONSE_TIMEOUT_MS)
})

test('a start is refused with nothing stored if an HSM is silent, unless it is skipped', async () => {
  const world = new World()
  world.hsm('a2').network = 'unreachable'
  const refused = await world.A.run('start')
  expect([refused.outcome, world.stored().pending, world.passwords()]).toEqual([
    'refused',
    null,
    UNCHANGED,
  ])

  expect((await world.A.run('start --skip hsm-a2 --new-password env:new')).codes).toEqual([
    'HSMS_SKIPPED',
  ])
  expect(world.passwords()).toEqual({ a1: 'new', a2: 'old', b1: 'new' })
})

test('a dry run and a declined start change nothing and leave no journal', async () => {
  const world = new World()
  expect((await world.A.run('start --dry-run')).outcome).toBe('planned')
  world.answer = false
  expect((await world.A.run('start')).codes).toEqual(['DECLINED'])
  expect([await world.A.journals.list(), world.stored().pending, world.passwords()]).toEqual([
    [],
    null,
    UNCHANGED,
  ])
})

test('an HSM that AWS adds from an old backup during the rotation gets the new password', async () => {
  const world = new World()
  world.at('setPassword cluster-b', () => world.cluster('a').add('backup'))
  expect((await world.A.run('start')).codes).toEqual([])
  expect(world.passwords()).toEqual({ a1: 'new', a2: 'new', a3: 'new', b1: 'new' })
})

test('--pause-before rollout pauses before finalize if there is no rollout', async () => {
  const world = new World()
  const { summary } = await world.A.run('start --pause-before rollout')
  expect(summary.problems).toEqual([{ code: 'PAUSE_REQUESTED', before: 'finalize' }])
})

test('the rollout stops if applications lock the user during the bake time', async () => {
  const world = new World()
  world.at('journal.append wait', () => {
    world.hsm('a1').account().failures = 5
  })
  expect((await world.A.run('start --bake-time 60')).codes).toEqual(['USER_LOCKED'])
  expect(world.passwords().b1).toBe('old')
})

test('a bake time of 30 days passes in full, and the journal can be read afterward', async () => {
  const world = new World()
  const bakeMs = 30 * 86_400_000
  const { outcome, events } = await world.A.run('start --bake-time 30d')
  const [first, second] = events.filter(({ event }) => event.type === 'write')

  expect(outcome).toBe('completed')
  expect(Date.parse(second?.at ?? '') - Date.parse(first?.at ?? '')).toBeGreaterThanOrEqual(bakeMs)
  expect(events.filter((entry) => !entrySchema.safeParse(entry).success)).toEqual([])
})

test('--wait-for-drain waits for an application to log out, but no longer than it says', async () => {
  const world = new World()
  world.hsm('a1').logins.set('application', 'app')
  expect((await world.A.run('start --wait-for-drain 10')).codes).toEqual(['USER_LOGGED_IN'])

  world.at('setPassword', () => world.hsm('a1').logins.clear(), { nth: 4 })
  expect((await world.A.run('resume --wait-for-drain 60')).outcome).toBe('completed')
})

test('--wait-for-drain also outlasts a change that fails on only some HSMs', async () => {
  const world = new World()
  world.at('setPassword cluster-a', 'partial', { times: 5 })
  expect((await world.A.run('start --wait-for-drain 60')).outcome).toBe('completed')
})

test.each([
  ['overwrites', ['hsm-a1']],
  ['refuses', ['hsm-a1', 'hsm-b1', 'hsm-a2']],
  ['ignores', ['hsm-a1', 'hsm-b1', 'hsm-a2']],
] as const)('with CMU, if syncUser %s an existing user, changePswd is used on %j', async (syncUser, changed) => {
  const world = new World({ utility: 'cmu' })
  world.syncUser = syncUser
  const run = await world.A.run('start')
  expect(run.callsOf('setPassword').map(({ target }) => target?.id)).toEqual(changed)
  expect(world.passwords()).toEqual({ a1: 'new', a2: 'new', b1: 'new' })
})

test('no more than 24 sessions are open at once', async () => {
  const world = new World({ utility: 'cmu', clusters: [9, 9, 9] })
  const process = world.A.launch('start --rollout all-at-once')
  let most = 0
  const count = () => {
    most = Math.max(
      most,
      [...process.resources.keys()].filter((resource) => resource instanceof Session).length,
    )
  }
  world.at('login', count, { times: Number.POSITIVE_INFINITY })
  expect((await process.stopped()).outcome).toBe('completed')
  expect(most).toBeLessThanOrEqual(24)
})

test.each([
  ['a typed', null, 'start --current-password env:wrong'],
  ['a stored', 'outdated', 'start'],
])('%s old password that was refused is tried again only with --retry', async (_, stored, start) => {
  const world = new World({ stored })
  await world.A.run(start)
  const again = await world.A.run(start)
  expect(again.summary.problems).toMatchObject([
    { code: 'OLD_PASSWORD_REFUSED', at: expect.any(String) },
  ])
  expect(again.callsOf('login app')).toEqual([])
  expect((await world.A.run(`${start} --retry`)).callsOf('login app')).toHaveLength(1)
})

test("a stored password with a control character is never typed, and doesn't stop applications", async () => {
  const world = new World({ stored: 'old\rlogout' })
  const refused = await world.A.run('start --dry-run')
  expect([refused.codes, refused.callsOf('login')]).toEqual([['STORED_PASSWORD_INVALID'], []])

  await world.A.run('start --no-rollback --new-password env:new --pause-before source')
  const { pending } = world.labels()
  if (pending === null) throw new Error('nothing is pending')
  const forged = { ...pending, versionId: 'forged', password: secretOf('new\rlogout') }
  await world.store.put('CU:app' as UserKey, 'pending', forged, pending.versionId)
  const resumed = await world.A.run('resume')
  expect([resumed.codes, resumed.callsOf('before-change')]).toEqual([
    ['STORED_PASSWORD_INVALID'],
    [],
  ])
})

test('rotations begin only while the secret has room, and the last one can pause, resume and roll back', async () => {
  const world = new World()
  const codes: string[] = []
  while (codes.length === 0) {
    const start = await world.A.run('start --pause-before canary')
    if (start.outcome === 'refused') codes.push(...start.codes)
    else
      for (const command of ['resume --pause-before finalize', 'rollback'])
        await world.A.run(command)
    expect(world.fullUntil('CU:app' as UserKey, 1)).toBeNull()
  }
  expect(codes).toEqual(['STORE_FULL'])
  await world.time.pass(24 * 3_600_000)
  expect((await world.A.run('start')).outcome).toBe('completed')
})

test("one login that a cluster is too busy for doesn't pause a rotation", async () => {
  const world = new World({ clusters: [2] })
  world.at('login app new', 'busy')
  expect((await world.A.run('start')).outcome).toBe('completed')
})

test.each([
  ['--due', ['OLD_PASSWORD_UNKNOWN']],
  ['--due --no-rollback', []],
])('with an empty store, a dry run with %s finds what the job would: %j', async (flags, codes) => {
  const world = new World({ stored: null })
  expect((await world.A.run(`start --dry-run ${flags}`)).codes).toEqual(codes)
})
