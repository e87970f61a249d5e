import { afterEach, expect, test } from '@jest/globals'
import type { PendingRecord } from '../../src/rotation/record/pending-record.js'
import type { Version } from '../../src/store/store.js'
import { CHANGES, CLAIMED } from '../property/changes.js'
import { readAdvice } from '../property/operator.js'
import { Witness } from '../property/witness.js'
import { EVERY_MS } from '../world/command.js'
import { type Setup, World } from '../world/world.js'

// Each test reproduces a bug that a random story or a review found.

let witness: Witness
const watched = (setup: Setup = {}): World => {
  witness = new Witness(new World({ clusters: [1, 1], ...setup }))
  return witness.world
}
afterEach(() => expect(witness.violations).toEqual([]))

test('a rotation of two users to their current passwords ends', async () => {
  const world = watched({ users: ['app', 'batch'] })
  expect((await world.A.run('repair')).outcome).toBe('completed')
  expect(world.stored('batch')).toEqual({ pending: null, current: 'old', previous: null })
})

test("a start continues if only the store's answer to its record is lost", async () => {
  const world = watched()
  world.at('store.put pending', 'no-answer')
  expect((await world.A.run('start')).outcome).toBe('completed')
})

test('status during a frozen run shows that another machine has rolled back', async () => {
  const world = watched()
  world.at('setPassword cluster-b', 'sleep')
  await world.A.run('start')
  await world.B.run('rollback')
  expect((await world.A.status()).outcome).toBe('rolled-back')
})

test('a frozen run that was about to pause claims nothing after a takeover', async () => {
  const world = watched()
  world.at('logout', 'sleep', { nth: 3 })
  const frozen = await world.A.run('start --pause-before canary')
  await world.B.run('rollback')
  await frozen.wake().stopped()
  expect(frozen.codes).toEqual(['TAKEN_OVER'])
  expect(frozen.summary.hsmUsers.map(({ state }) => state)).toEqual(['unknown', 'unknown'])
  expect(frozen.summary.rollback.possible).toBeNull()
})

test('a rotation keeps the outcome that a killed run has written to the store', async () => {
  const world = watched()
  world.at('store.state', 'kill-after')
  await world.A.run('repair')
  expect((await world.B.run('rollback')).outcome).toBe('completed')
  expect((await world.A.status()).outcome).toBe('completed')
})

test("an admin login without an answer isn't repeated before any HSM has accepted the password", async () => {
  const world = watched({ clusters: [1] })
  world.adminPassword = 'wrong'
  world.at('login admin', 'no-answer')
  await world.A.run('start')
  expect(world.hsm('a1').account('admin').failures).toBe(1)
})

test('an HSM that drops a session and then is silent is waited for once', async () => {
  const world = watched({ utility: 'cmu' })
  world.at('listUsers hsm-b1', 'fail')
  world.at('listUsers hsm-b1', () => {
    world.hsm('b1').network = 'silent'
  })
  const began = world.time.ms
  expect((await world.A.run('start')).codes).toEqual(['HSM_NOT_RESPONDING'])
  expect(world.time.ms - began).toBeLessThan(70_000)
})

test("a rollback that can't read the store isn't reported as possible, and advises rollback again", async () => {
  const world = watched()
  await world.A.run('start --pause-before canary')
  world.at('store.read', 'fail')
  const rollback = await world.B.run('rollback')
  expect(rollback.summary.rollback.possible).toBeNull()
  expect((await readAdvice(rollback))?.commands).toEqual(['rollback'])
})

test("the advice ends a rotation that can't roll back, if its last cluster is lost permanently", async () => {
  const world = watched({ clusters: [1], stored: null })
  await world.A.run('start --no-rollback --pause-before finalize')
  world.cluster('a').loseRegion()
  const advice = await readAdvice(await world.A.run('resume'))
  expect((await world.A.run(advice?.commands.at(-1) ?? '')).codes).toEqual(['HSMS_SKIPPED'])
})

test("AWS's list is read again after the last write, also if it was read when an HSM was deleted", async () => {
  const world = watched()
  world.at('setPassword cluster-a', () => {
    world.hsm('a1').state = 'DELETED'
  })
  world.at('setPassword cluster-b', () => world.cluster('a').add('backup'))
  await world.A.run('start')
  expect(world.passwords()).toEqual({ a2: 'new', b1: 'new' })
})

/** Delays one write to the store. */
const slowPut = (
  world: World,
  ms: number,
  canBeSameCluster: (version: Version) => boolean,
): void => {
  const put = world.store.put.bind(world.store)
  world.store.put = async (...change) => {
    if (canBeSameCluster(change[2])) {
      world.store.put = put
      await world.time.wait(ms)
    }
    return put(...change)
  }
}

const recordOf = (version: Version) => version.record as Partial<PendingRecord> | undefined

const passwordsLater = async (world: World, user = 'app') => {
  let isLater = false
  world.time.after(600_000, () => {
    isLater = true
  })
  await world.time.passUntil(() => isLater)
  return world.passwords(user)
}

test('a rollback waits for a late command that a slow store delayed', async () => {
  const world = watched({ clusters: [1] })
  slowPut(world, 8_000, (version) => recordOf(version)?.written?.length === 1)
  world.at('setPassword', 'kill-late')
  // With a bake time, the record is written between a command's intent and its sending.
  await world.A.run('start --bake-time 1s')
  expect((await world.A.run('rollback')).outcome).toBe('rolled-back')
  expect(await passwordsLater(world)).toEqual({ a1: 'old' })
})

test('a rollback waits for a command that was sent while it took over', async () => {
  const world = watched({ clusters: [1], users: ['app', 'batch'] })
  world.latency = () => 3_000
  slowPut(world, 15_000, (version) => recordOf(version)?.owner?.host === 'B')
  world.at('setPassword batch new', 'kill-late')
  const start = world.A.launch('start')
  await world.time.passUntil(() => start.callsOf('setPassword').length > 0)
  world.at('setPassword batch new', () => {
    world.latency = () => 100
  })
  expect((await world.B.run('rollback')).outcome).toBe('rolled-back')
  expect(await passwordsLater(world, 'batch')).toEqual({ a1: 'old' })
})

test("a rotation whose only HSM is deleted doesn't make its password current", async () => {
  const world = watched({ clusters: [1] })
  world.at('setPassword', () => {
    world.hsm('a1').state = 'DELETED'
  })
  expect((await world.A.run('start')).codes).toContain('CLUSTER_NOT_ACTIVE')
  expect(world.stored().current).toBe('old')
})

test("a rotation is completed if only the store's answer to its last step is lost", async () => {
  const world = watched()
  world.at('store.discard', 'no-answer')
  expect((await world.A.run('start')).codes).toEqual([])
})

test('repeated resumes without signatures cause one failed login', async () => {
  const world = watched({ clusters: [1], quorum: 2 })
  world.at('sign', 'fail', { times: Number.POSITIVE_INFINITY })
  for (const command of ['start', 'resume', 'resume', 'resume']) await world.A.run(command)
  expect(world.hsm('a1').account().failures).toBe(1)
})

test('with CMU, a resume after --pause-before rollout still bakes', async () => {
  const world = watched({ utility: 'cmu', clusters: [2, 2] })
  await world.A.run('start --pause-before rollout')
  const { events } = await world.A.run('resume --bake-time 60')
  expect(events.filter(({ event }) => event.type === 'wait')).toHaveLength(2)
})

test("a password that was to be replaced doesn't become current on another machine", async () => {
  const world = watched({ users: ['app', 'batch'] })
  await world.A.run('start --pause-before canary')
  world.at('store.put pending batch', 'fail')
  await world.A.run('resume --new-password env:other')
  expect((await world.B.run('resume')).codes).toEqual(['NEW_PASSWORD_MISSING'])
})

test('a user that is created gets MFA although no target that has it answers', async () => {
  const world = watched({ mfa: ['app'] })
  await world.A.run('start --pause-before source')
  world.hsm('a1').accounts.delete('app')
  world.hsm('b1').network = 'silent'
  await world.A.run('resume --create-missing')
  expect(world.hsm('a1').account().mfa).toBe(true)
})

test('a user that is created at the third attempt is rotated', async () => {
  const world = watched()
  world.hsm('b1').accounts.delete('app')
  world.at('createUser', 'fail', { times: 2 })
  expect((await world.A.run('start --create-missing')).codes).toEqual([])
})

test('a run that was frozen while it read the record runs no hook after a takeover', async () => {
  const world = watched()
  world.at('journal.append plan', () => world.at('store.read', 'sleep', { nth: 3 }))
  const frozen = await world.A.run('start')
  await world.B.run('rollback')
  await frozen.wake().stopped()
  expect(frozen.callsOf('before-change')).toEqual([])
})

test("a silent cluster isn't waited for again because AWS has added an HSM to it", async () => {
  const world = watched({ clusters: [2] })
  world.at('setPassword', () => {
    world.cluster('a').add()
    world.hsm('a1').network = 'silent'
  })
  const began = world.time.ms
  expect((await world.A.run('start')).codes).toEqual(['HSM_NOT_RESPONDING'])
  expect(world.time.ms - began).toBeLessThan(70_000)
})

test("a user's unanswered logins count as failed, although a clone accepts the password", async () => {
  const world = watched()
  world.hsm('b1').setByHand('other')
  world.at('login cluster-b app', 'kill-after', { times: 3 })
  for (let runs = 1; runs <= 3; runs += 1) {
    await world.A.run('start')
    await world.time.pass(1000)
  }
  expect((await world.A.run('start')).codes).toEqual(['LOCKOUT_RISK'])
})

test('a rollback waits for a command that was sent just before it got the lock', async () => {
  const world = watched()
  world.at('before-change', 'sleep')
  const start = await world.A.run('start')
  world.at('lock.acquire', 'sleep')
  const rollback = await world.A.run('rollback')
  world.at('setPassword', 'kill-late')
  await start.wake().stopped()
  await rollback.wake().stopped()
  await world.time.pass(120_000)
  expect(world.passwords()).toEqual({ a1: 'old', b1: 'old' })
})

test('an HSM that syncUser reads from is waited for once, if it goes silent', async () => {
  const world = watched({ utility: 'cmu', clusters: [1, 3] })
  world.at('login hsm-a1 admin', () => Object.assign(world.hsm('a1'), { network: 'silent' }), {
    nth: 2,
  })
  const began = world.time.ms
  expect((await world.A.run('start')).outcome).toBe('completed')
  expect(world.time.ms - began).toBeLessThan(75_000)
})

test('status during a frozen run offers no rollback that the record rules out', async () => {
  const world = watched()
  world.at('after-change', () => world.at('store.put', 'sleep'))
  await world.A.run('repair')
  expect((await world.A.status()).rollback.possible).toBe(false)
})

test("a password that only one cluster accepts isn't called the old one", async () => {
  const world = watched()
  world.hsm('a1').setByHand('by-hand')
  const { summary } = await world.A.run(
    'start --no-rollback --current-password env:by-hand --pause-before source',
  )
  expect(summary.hsmUsers.map(({ state }) => state)).toEqual(['unchanged', 'unchanged'])
})

test("a killed run's unanswered write stays unknown after a later write is refused", async () => {
  const world = watched({ clusters: [1] })
  world.at('setPassword', 'kill-after')
  await world.A.run('start')
  world.at('setPassword', 'busy')
  expect((await world.A.run('rollback')).summary.hsmUsers).toMatchObject([{ state: 'unknown' }])
})

test("syncUser doesn't replicate a user whose MFA wasn't registered", async () => {
  const world = watched({ utility: 'cmu', mfa: ['app'] })
  world.hsm('a1').accounts.delete('app')
  world.hsm('a1').ignoresChanges = true
  await world.A.run('start --create-missing')
  expect(world.hsm('b1').account().mfa).toBe(true)
})

test("a login doesn't replace the write that gives a created user its MFA", async () => {
  const world = watched({ mfa: ['app'], quorum: 2 })
  world.hsm('b1').accounts.delete('app')
  world.at('createUser', 'kill-after')
  await world.A.run('repair')
  expect((await world.A.run('resume')).outcome).toBe('completed')
  expect(world.hsm('b1').account().mfa).toBe(true)
})

test.each([
  0, 2,
])("a refusal that one host remembers ends with another host's repair, with a quorum of %i", async (quorum) => {
  const world = watched({ quorum })
  world.hsm('b1').setByHand('other')
  await world.A.run('check')
  world.hsm('b1').setByHand('old')
  await world.B.run('repair')
  expect((await world.A.run('start')).outcome).toBe('completed')
})

test('a first switch whose typed password a cluster refuses is advised to repair', async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true, stored: null })
  world.hsm('b1').setByHand('other')
  const refused = await world.A.run('start --current-password prompt')
  expect((await readAdvice(refused))?.commands).toContain('repair --current-password prompt')
})

test("a claim's failed login counts before the store's own password is tried", async () => {
  const world = watched({ utility: 'cmu' })
  world.overwrite('claimed')
  world.hsm('b1').setByHand('other')
  world.hsm('b1').account().failures = 2
  expect((await world.A.run('start')).codes).toEqual(['LOCKOUT_RISK'])
  expect(world.hsm('b1').account().failures).toBe(3)
})

test("a check that can't note a login doesn't use that session for the next user", async () => {
  const world = watched({ users: ['app', 'batch'] })
  world.at('failedLogins.update', 'fail')
  expect((await world.A.run('check')).check?.state).toBe('unknown')
})

test('--retry tries a claim once, although the comparison of keys needs it too', async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  world.overwrite('claimed')
  world.hsm('a1').setByHand('claimed')
  const start = await world.A.run('start --retry')
  expect(start.outcome).toBe('completed')
  expect(start.callsOf('login cluster-b claimed')).toHaveLength(1)
})

test("--retry doesn't spend a switch's last login on a claim again", async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  world.overwrite('claimed')
  world.hsm('a1').setByHand('claimed')
  for (const _ of [1, 2, 3]) await world.A.run('repair --retry')
  expect((await world.A.run('start')).codes).toEqual(['LOCKOUT_RISK'])
  expect((await world.A.run('resume --retry --lockout-limit 6')).outcome).toBe('completed')
})

test("--retry doesn't spend a preflight's last login on a claim again", async () => {
  const world = watched({})
  world.overwrite('claimed')
  world.hsm('a1').setByHand('third')
  await world.A.run('start')
  expect((await world.A.run('start --retry')).codes).toEqual(['LOCKOUT_RISK'])
  world.hsm('a1').setByHand('old')
  expect((await world.A.run('start --retry --lockout-limit 6')).outcome).toBe('completed')
})

test('the rollback of a switch starts applications on a cluster that was skipped late', async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  await world.A.run('start --pause-before finalize')
  await world.A.run('resume --skip cluster-b --pause-before finalize')
  expect((await world.A.run('rollback')).outcome).toBe('rolled-back')
  expect(world.cluster('b').isStopped).toBe(false)
})

test.each([
  ['starts', [], false],
  ['leaves stopped, if it is behind,', ['start --pause-before finalize', 'rollback'], true],
])('a switch back %s a cluster that it skips', async (_, between, isStopped) => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  await world.A.run('start')
  const { rotationId } = world
  for (const command of between) await world.A.run(command)
  world.cluster('b').isStopped = true
  await world.A.run(`rollback --rotation ${rotationId} --skip cluster-b`)
  expect(world.inUse).toEqual(['app'])
  expect(world.cluster('b').isStopped).toBe(isStopped)
  await world.A.run('repair')
  expect(world.cluster('b').isStopped).toBe(false)
})

test('a switch back starts what it has stopped on a cluster that the switch had skipped', async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  await world.A.run('start --skip cluster-b')
  world.hsm('a1').setByHand('other')
  world.hsm('b1').network = 'silent'
  await world.A.run('rollback')
  expect(world.cluster('b').isStopped).toBe(true)
  await world.B.run('rollback --skip cluster-b')
  expect(world.cluster('b').isStopped).toBe(false)
})

test("a job that was frozen in preflight doesn't repeat what a person has undone since", async () => {
  const world = watched()
  await world.time.pass(EVERY_MS)
  world.at('login cluster-b app', 'sleep')
  const job = await world.B.run('start --due')
  await world.A.run('start --pause-before source')
  await world.A.run('rollback')
  await job.wake().stopped()
  expect(job.codes).toEqual(['LAST_ROLLED_BACK'])
})

test("a switch back that can't read the store says that it has paused", async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  await world.A.run('start')
  world.at('lock.acquire', () => world.at('store.read', 'fail'))
  expect((await world.A.run('rollback')).outcome).toBe('paused')
  expect((await world.A.status()).problems).toEqual([{ code: 'INTERRUPTED' }])
})

test("a frozen run of a switch doesn't own the record that a switch back writes", async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  world.at('store.promote', 'sleep')
  const frozen = await world.A.run('start')
  await world.B.run('resume')
  world.at('lock.acquire', 'kill-before')
  await world.B.run('rollback')
  await frozen.wake().stopped()
  expect(frozen.codes).toEqual(['TAKEN_OVER'])
})

test.each([
  ['skipped an HSM', ['repair --skip hsm-b2']],
  ['was followed by a rollback', ['repair', 'start --pause-before source', 'rollback']],
])("a check forgets a refusal after another host's repair that %s", async (_, commands) => {
  const world = watched({ clusters: [1, 2] })
  world.hsm('b1').setByHand('other')
  expect((await world.B.run('check')).check?.state).toBe('not-ready')
  for (const command of commands) await world.A.run(command)
  expect((await world.B.run('check')).check?.state).toBe('ready')
})

test("a switch back continues if only the store's answer to its record is lost", async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  await world.A.run('start')
  world.at('store.put pending', 'no-answer')
  expect((await world.A.run('rollback')).outcome).toBe('rolled-back')
})

test('a first repair of alternating users that can make no login gets a next command', async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true, stored: null })
  for (const hsm of world.hsms) hsm.accounts.delete('app')
  const refused = await world.A.run('repair --current-password env:old')
  expect(refused.codes).toEqual(['PASSWORD_NOT_ACCEPTED'])
  expect((await readAdvice(refused))?.commands).toHaveLength(1)
})

test('a check remembers a refusal although a run has removed a record since', async () => {
  const world = watched()
  world.at('store.discard', 'kill-before')
  await world.A.run('start')
  world.hsm('b1').setByHand('other')
  await world.A.run('check')
  await world.time.pass(1000)
  await world.A.run('resume')
  expect((await world.A.run('check')).callsOf('login cluster-b')).toEqual([])
})

test('a check by CMU names a user that is deleted while it waits for the lock', async () => {
  const world = watched({ utility: 'cmu' })
  world.at('lock.acquire', () => world.hsm('b1').accounts.delete('app'))
  const { check } = await world.A.run('check')
  expect(check?.findings.map(({ code }) => code)).toEqual(['USER_MISSING'])
})

test("a job doesn't go on with a switch back that a person has interrupted at once", async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  await world.A.run('start')
  world.at('store.put pending', 'ctrl-c')
  await world.A.run('rollback')
  expect((await world.B.run('start --due')).codes).toEqual(['INTERRUPTED'])
})

test('no rollback returns to the password of a switch that was rolled back', async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  const { rotationId } = await world.A.run('start')
  await world.A.run('start')
  await world.A.run('rollback')
  await world.A.run('repair')

  const advice = await readAdvice(await world.A.run('rollback'))
  expect(advice?.commands.filter((command) => command.startsWith('rollback'))).toEqual([])
  const { codes } = await world.A.run(`rollback --rotation ${rotationId}`)
  expect([codes, world.inUse]).toEqual([['ROLLBACK_TOO_LATE'], ['batch']])
})

test('the advice ends a claim that only some accept, if another cluster lacks the user in use', async () => {
  const world = watched({ clusters: [1, 1, 1], users: ['app', 'batch'], alternate: true })
  world.overwrite(CLAIMED, 'app')
  world.hsm('a1').setByHand(CLAIMED)
  world.hsm('b1').accounts.delete('app')

  const advice = await readAdvice(await world.A.run('repair'))
  for (const command of advice?.commands ?? []) await world.A.run(command)
  expect((await world.A.run('check')).check?.state).toBe('ready')
})

test("a repair doesn't undo a rotation by hand that came after its logins", async () => {
  const world = watched()
  world.at('login cluster-b app', 'sleep')
  const repair = await world.A.run('repair')
  CHANGES['rotated-by-hand'](world.hsm('a1'), world, 'app')

  expect((await repair.wake().stopped()).codes).toEqual(['TAKEN_OVER'])
  await world.A.run('repair')
  expect(world.stored().current).toBe(CLAIMED)
})

test("a login of the user in use that got no answer isn't repeated to compare keys", async () => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  await world.A.run('start --pause-before canary')
  world.at('login cluster-a app', 'no-answer')
  expect((await world.A.run('resume')).callsOf('login cluster-a app')).toHaveLength(1)
  expect((await world.A.run('resume')).outcome).toBe('completed')
})

test("status leads on after a takeover has lost to a killed run's late write", async () => {
  const world = watched()
  world.at('store.put', 'kill-late', { nth: 2 })
  await world.A.run('start')
  world.at('journal.open', 'sleep')
  const resume = await world.A.run('resume')
  await world.time.pass(world.lateness() + 1)
  expect((await resume.wake().stopped()).codes).toEqual(['TAKEN_OVER'])
  expect((await readAdvice(resume))?.commands).toContain('resume')
})

test("a replica that catches up while the primary is slow isn't called outdated", async () => {
  const world = watched({ replicas: true })
  world.at('store.promote', () => {
    const catchUp = world.replicas?.stop('eu-west-1', world.secrets, false)
    world.time.after(20_000, () => world.at('store.read', 'sleep'))
    world.time.after(30_000, () => catchUp?.())
  })
  const start = await world.A.run('start')
  await world.time.pass(45_000)
  expect((await start.wake().stopped()).codes).toEqual([])
})

test.each([
  '',
  ' --retry',
])('a failover%s remembers its refusal past a canceled switch', async (flag) => {
  const world = watched({ users: ['app', 'batch'], alternate: true })
  world.at('setPassword cluster-b', 'kill-after')
  await world.A.run('start')
  world.hsm('b1').setByHand('other')
  const run = await world.B.run(`failover --lost us-east-1${flag}`)
  const logins = run.callsOf('login cluster-b app')
  expect(logins.filter(({ result }) => result === 'login-refused')).toHaveLength(1)
})
