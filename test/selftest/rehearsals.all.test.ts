import { afterAll, describe, expect, jest, test } from '@jest/globals'
import { TerminalIo } from '../../src/cli/terminal/terminal-io.js'
import { UTILITIES } from '../../src/core/model/utility.js'
import { FamilyFailover } from '../../src/dr/failover/family-failover.js'
import { LoginGuard } from '../../src/family/logins/login-guard.js'
import type { UtilityResult } from '../../src/hsm/api/hsm-client.js'
import { CliSession } from '../../src/hsm/cloudhsm-cli/session.js'
import { CmuSession } from '../../src/hsm/cmu/session.js'
import { TerminalDriver } from '../../src/hsm/pty/terminal-driver.js'
import { SecretsWaiter } from '../../src/selftest/secret-testbed.js'
import { inFakeTime } from '../harness/fake-time.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { onHsmRequest, type RunningFleet } from '../harness/simulator.js'
import { BOTH, listSecrets, openSelftestWorkspace, SELFTEST } from './selftest-workspace.js'

afterAll(runUtilitiesInProcess())

const SESSIONS = { cmu: CmuSession, 'cloudhsm-cli': CliSession }
const DONE = { kind: 'done' } as const

describe.each(UTILITIES)('with %s', (utility) => {
  // Only a real kill keeps a login for `killedSessionMs`. A utility that quits would end it.
  test.each([
    'known',
    'nonsense',
  ])('a killed session is measured if the refusal is in %s words', async (errorTexts) => {
    const workspace = await openSelftestWorkspace(utility, { errorTexts, killedSessionMs: 38_000 })
    const { exitCode, stdout } = await inFakeTime(() => workspace.run(`${BOTH} --only logged-in`))
    expect(stdout).toMatch(/session for about (38|39|4\d)s. Set wait-for-logout to at least 90s/)
    expect(exitCode).toBe(0)
    await workspace.expectNothingLeft()
  })

  test('a session that outlasts ten minutes fails the rotation, and its user is named', async () => {
    const { sim, run } = await openSelftestWorkspace(utility, { killedSessionMs: 11 * 60_000 })
    const { exitCode, stdout } = await inFakeTime(() => run(`${BOTH} --only logged-in`))
    expect(exitCode).toBe(6)
    expect(stdout).toMatch(/^rotate, repair.* not safe$/m)
    expect(stdout).toContain('over 10m after a session was killed')
    expect(stdout).toContain(`delete ${await findTestUser(sim)} `)
    expect(await listSecrets(sim)).toEqual([])
  })

  test("after a signal, the cleanup waits until it can delete the killed session's user", async () => {
    const workspace = await openSelftestWorkspace(utility, { killedSessionMs: 120_000 })
    using _ = onHsmRequest((operation) => {
      if (operation === 'change') process.emit('SIGTERM', 'SIGTERM')
    })
    const { exitCode, stdout } = await inFakeTime(() => workspace.run(`${BOTH} --only logged-in`))
    expect(exitCode).toBe(3)
    expect(stdout).not.toContain('wait-for-logout')
    await workspace.expectNothingLeft()
  })

  test('the plan says how many logins fail, and none of them is of an existing user', async () => {
    const workspace = await openSelftestWorkspace(utility)
    using login = jest.spyOn(SESSIONS[utility].prototype, 'login')
    const { stderr } = await workspace.run(BOTH)
    const answers = await Promise.all(
      login.mock.results.map(({ value }) => value as Promise<UtilityResult>),
    )
    const refused = login.mock.calls.filter((_, index) => answers[index]?.kind !== 'done')
    expect(stderr).toContain(`up to ${refused.length} logins`)
    for (const [, user] of refused) expect(user.name).toMatch(/^selftest_/)
  })

  test('reads that lag behind writes by less than five seconds fail no rehearsal', () =>
    inFakeTime(async () => {
      const workspace = await openSelftestWorkspace(utility)
      await workspace.sim.fault('stale-reads', '--ms', '4000')
      expect(await workspace.lastOutcome(`${BOTH} --only failover`)).toBe('passed')
    }))

  test('a fresh login exposes a rotation that only claims to have set the password', async () => {
    const workspace = await openSelftestWorkspace(utility)
    using _write = jest.spyOn(SESSIONS[utility].prototype, 'setPassword').mockResolvedValue(DONE)
    using _login = jest.spyOn(LoginGuard.prototype, 'verifyLogin').mockResolvedValue(null)
    expect(await workspace.lastOutcome(`${BOTH} --only rollback`)).toBe('failed')
    expect(workspace.readReport()).toContain('refuses the password')
    await workspace.expectNothingLeft()
  })
})

test("a failover that doesn't repair the standby fails its rehearsal", async () => {
  const workspace = await openSelftestWorkspace('cloudhsm-cli')
  using _ = jest.spyOn(FamilyFailover.prototype, 'repair').mockResolvedValue()
  expect(await workspace.lastOutcome(`${BOTH} --only failover`)).toBe('failed')
  await workspace.expectNothingLeft()
})

test.each([
  ['cloudhsm-cli', 'passed'],
  ['cmu', 'failed'],
] as const)("if a copy can't overwrite a password, the test of %s has %s", async (utility, outcome) => {
  const workspace = await openSelftestWorkspace(utility)
  await workspace.sim.fault('sync-refuse', '--region', 'eu-west-1')
  expect(await workspace.lastOutcome(`${BOTH} --only copy-user`)).toBe(outcome)
})

test('a permission that a command lacks proves nothing, and no step names the throwaway family', async () => {
  const workspace = await openSelftestWorkspace('cloudhsm-cli')
  await workspace.sim.fault('action-denied', '--action', 'PutSecretValue', '--region', 'eu-west-1')
  const { exitCode, stdout } = await workspace.run(`${BOTH} --only rollback`)
  expect(exitCode).toBe(3)
  expect(stdout).not.toMatch(/lockstep [a-z ]+ selftest/)
  await workspace.expectNothingLeft()
})

test("list-keys fails if a page doesn't begin at its --starting-token", async () => {
  const workspace = await openSelftestWorkspace('cloudhsm-cli')
  using _ = rewriteInput(/(?<=--starting-token )\d+/, '0')
  expect(await workspace.lastOutcome(`${BOTH} --only list-keys`)).toBe('failed')
  await workspace.expectNothingLeft()
})

test('a failure of a command that only the selftest sends proves nothing', async () => {
  const workspace = await openSelftestWorkspace('cloudhsm-cli')
  using _ = rewriteInput(/--private-attributes/, '--unknown')
  expect(await workspace.lastOutcome(`${BOTH} --only alternate`)).toBe('inconclusive')
  await workspace.expectNothingLeft()
})

test("a syncUser that can't restore a lost user makes repair unsafe", async () => {
  const { sim, run } = await openSelftestWorkspace('cmu')
  await sim.fault('refuse', '--operation', 'insert')
  expect((await run(`${BOTH} --only repair`)).stdout).toMatch(/^rotate, repair.* not safe$/m)
})

test('a connection that is lost during a read ends only its own test', async () => {
  const workspace = await openSelftestWorkspace('cloudhsm-cli')
  await workspace.sim.fault('drop', '--operation', 'list-keys', '--nth', '1')
  expect(await workspace.lastOutcome(`${BOTH} --only list-keys,check`)).toBe('passed')
  expect(workspace.readReport()).toContain('inconclusive: list-keys')
  await workspace.expectNothingLeft()
})

test('after a signal, a user whose creation has got no answer is named', async () => {
  const { sim, run } = await openSelftestWorkspace('cloudhsm-cli')
  await sim.fault('late', '--operation', 'create', '--ms', '600000')
  using _ = onHsmRequest((operation) => {
    if (operation === 'create') process.emit('SIGTERM', 'SIGTERM')
  })
  const { stdout } = await inFakeTime(() => run(`${BOTH} --only admin`))
  expect(stdout).toMatch(/may still arrive.*delete selftest_/s)
})

test("if AWS can't list an HSM that a person has added, the users on it are named", async () => {
  const { sim, host } = await openSelftestWorkspace('cloudhsm-cli')
  using _ = jest
    .spyOn(TerminalIo.prototype, 'askYesNo')
    .mockResolvedValueOnce(true)
    .mockImplementation(async () => {
      await sim.fault('joining', '--cluster', 'cluster-aaaaaaaaaaa')
      await sim.fault('expired-credentials')
      return true
    })
  const { stdout } = await runOnFleet(host(), `${SELFTEST} ${BOTH} --only partial-login --json`)
  expect(JSON.parse(stdout)).toMatchObject({
    cleanUpErrors: [{ remedy: { instruction: expect.stringContaining('selftest_') } }],
    chores: [{ instruction: expect.stringContaining('added an HSM') }],
  })
})

test('a replica that AWS has failed to fill proves nothing', async () => {
  const { sim, lastOutcome } = await openSelftestWorkspace('cloudhsm-cli')
  using _ = jest.spyOn(SecretsWaiter.prototype, 'wait').mockImplementation(async (ms) => {
    if (ms === 60_000) await sim.fault('replica-failed')
  })
  expect(await lastOutcome(`${BOTH} --only replica`)).toBe('skipped')
})

/** Changes what lockstep types, so that the utility seems to understand it differently. */
function rewriteInput(pattern: RegExp, replacement: string): Disposable {
  const { send } = TerminalDriver.prototype
  return jest.spyOn(TerminalDriver.prototype, 'send').mockImplementation(function (
    this: TerminalDriver<string>,
    input,
  ) {
    send.call(this, { ...input, line: input.line.replace(pattern, replacement) })
  })
}

async function findTestUser(sim: RunningFleet): Promise<string | undefined> {
  return /selftest_\w+/.exec(JSON.stringify(await sim.state()))?.[0]
}
