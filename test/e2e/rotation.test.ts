import { expect, test } from '@jest/globals'
import { ADMIN_PASSWORD, OLD_PASSWORD } from '../helpers/families.js'
import { BATCH_USER, EU, EU_1, endOf, openSite, US, US_1, US_2, USER } from '../helpers/site.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'
import { expectCompleted, expectRolledBack } from './expectations.js'

const TWO_USERS = [`--user=${USER}`, `--user=${BATCH_USER}`]

test('a rotation changes one user on every HSM, stores the password and prints the documented JSON', async () => {
  await using site = await openSite({ source: 2 })
  const started = await site.start()

  await expectCompleted(site, started)
  const time = expect.stringMatching(/^\d{4}-.*Z$/)
  const verified = {
    user: USER,
    state: 'new',
    answers: true,
    locked: false,
    verifiedAt: time,
    clusterOnly: false,
  }
  expect(started.json).toEqual({
    schemaVersion: 1,
    repair: false,
    unconfirmed: null,
    cold: [],
    downtime: [expect.any(String), expect.any(String)],
    alternate: null,
    rotationId: expect.stringMatching(/^r-\d{8}-\d{6}-\w{4}$/),
    family: null,
    users: [USER],
    direction: 'forward',
    outcome: 'completed',
    step: 'finalize',
    startedAt: time,
    endedAt: time,
    clusters: [
      { clusterId: US, region: 'us-east-1', account: '111122223333', hsms: 2, new: 2 },
      { clusterId: EU, region: 'eu-west-1', account: '111122223333', hsms: 1, new: 1 },
    ],
    hsmUsers: [
      { ...verified, clusterId: US, region: 'us-east-1', hsmIds: [US_1, US_2] },
      { ...verified, clusterId: EU, region: 'eu-west-1', hsmIds: [EU_1] },
    ],
    skipped: [],
    behind: [],
    rollback: { possible: false, reason: 'too-late' },
    error: null,
  })
  expect((await site.status(site.storeFlags)).json).toEqual({
    ...started.json,
    journalCheck: 'intact',
    journalWarning: null,
    uncoveredLines: 1,
    holdsLocks: false,
  })
  expect(await site.passwords(BATCH_USER)).toBe('old old old')
  expect(await site.failedLogins()).toBe(0)
  expect((await site.stored('current'))?.password?.reveal()).toBe(NEW_PASSWORD)
  expect((await site.stored('previous'))?.password?.reveal()).toBe(OLD_PASSWORD)
  expect((await site.kept()).locks).toEqual([])
})

test('a rotation of two users pauses group by group, and resume completes it', async () => {
  await using site = await openSite({ third: 1 })
  const old = ['--current-password=env:OLD', `--current-password=${BATCH_USER}=env:OLD_BATCH`]
  expect(endOf(await site.start([...TWO_USERS, ...old, '--pause-before=canary']))).toBe(
    '4 paused PAUSE_REQUESTED',
  )
  expect(await site.passwords(BATCH_USER)).toBe('new old old')
  await site.resume(['--pause-before=rollout'])
  expect(await site.passwords(BATCH_USER)).toBe('new new old')
  await expectCompleted(site, await site.resume())
})

test('a rollback restores the old password, and a later resume changes nothing', async () => {
  await using site = await openSite({ destination: 2 })
  await site.start(['--pause-before=finalize'])
  expect(await site.passwords()).toBe('new new new')
  await expectRolledBack(site, await site.rollback())
  await expectRolledBack(site, await site.resume())
})

test.each([
  ['source', US, 'old old old'],
  ['canary', EU, 'new old old'],
])('if the %s refuses the change, no further cluster is written', async (_group, cluster, passwords) => {
  await using site = await openSite({ third: 1 })
  await site.fault(`refuse --operation change --cluster ${cluster}`)
  expect(endOf(await site.start(['--rollout=all-at-once']))).toBe('4 paused CHANGE_FAILED')
  expect(await site.passwords()).toBe(passwords)
})

test('generated passwords differ by user, and the next rotation finds them in the store', async () => {
  await using site = await openSite()
  const generate = [...TWO_USERS, '--new-password=generate']
  expect(endOf(await site.startWithoutOld([...generate, '--no-rollback']))).toBe('0 completed')
  const generated = (await site.stored('current'))?.password?.reveal() ?? ''
  expect(await site.holds(BATCH_USER, generated)).toEqual([false, false])

  await site.startWithoutOld([...generate, '--pause-before=finalize'])
  expect(endOf(await site.rollback())).toBe('0 rolled-back')
  expect(await site.holds(USER, generated)).toEqual([true, true])
})

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('--create-missing creates the user by %s', async (utility) => {
  await using site = await openSite({ utility, destination: 2 })
  await site.fault(`missing-user --user ${USER} --hsm ${EU_1}`)
  await expectCompleted(site, await site.start(['--create-missing']))
})

test('each cluster can have its own admin', async () => {
  const users = [
    { type: 'CO', name: 'admin', absent: true },
    { type: 'CO', name: 'eu_admin', password: 'TEST-eu-admin' },
  ]
  await using site = await openSite({ destinationFields: { users } })
  const admins = ['--admin=admin', `--admin=${EU}=eu_admin`]
  const passwords = ['--admin-password=env:ADMIN', `--admin-password=${EU}=env:EU_ADMIN`]
  await expectCompleted(
    site,
    await site.start([...admins, ...passwords], { env: { EU_ADMIN: 'TEST-eu-admin' } }),
  )
})

test('a scheduler that repeats a wrong admin password causes one failed login in all', async () => {
  await using site = await openSite()
  for (const _run of [1, 2]) {
    expect(endOf(await site.start([], { env: { ADMIN: `not-${ADMIN_PASSWORD}` } }))).toBe(
      '3 refused ADMIN_LOGIN_FAILED',
    )
  }
  const failures = (await site.hsmStates()).flatMap(({ users }) =>
    users.filter(({ failures }) => failures > 0),
  )
  expect(failures).toMatchObject([{ name: 'admin', failures: 1 }])
})

test.each([
  ['busy HSMs', 'busy --times 2'],
  ['a connection that is lost after a write', 'drop --nth 1 --executes'],
  ['a write that fails on one HSM', `partial --cluster ${US} --operation change --count 1 --nth 1`],
])('a rotation completes despite %s, without a resume', async (_name, fault) => {
  await using site = await openSite({ source: 2 })
  await site.fault(fault)
  await expectCompleted(site, await site.start())
})
