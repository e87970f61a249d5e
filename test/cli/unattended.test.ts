// What a run tells people who aren't at its terminal, and what it says about its role.
import { afterAll, afterEach, expect, jest, test } from '@jest/globals'
import { TerminalIo } from '../../src/cli/terminal/terminal-io.js'
import { nonBlankLines } from '../../src/core/text/format.js'
import { ConcurrentRunError } from '../../src/family/state/stored-state.js'
import { Leases } from '../../src/rotation/apply/leases.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { sample } from '../harness/test-all.js'
import { PASSWORDS, Workspace } from '../harness/workspace.js'
import { B, EU, US } from '../world/layout.js'

const NOTIFY = { every: '90d', notify: ['command:cat >> messages'] }
const { stdin, stderr } = process
const wasTerminal = [stdin.isTTY, stderr.isTTY] as const

afterAll(runUtilitiesInProcess())
afterEach(() => {
  jest.useRealTimers()
  ;[stdin.isTTY, stderr.isTTY] = wasTerminal
})

test.each(
  sample(
    [
      ['--yes', {}, 'info'],
      ['--yes', { CI: 'true' }, 'critical'],
      ['--yes --due', {}, 'critical'],
      ['--yes --due --all', {}, 'critical'],
      ['--due', {}, 'critical'],
      ['--yes --due --admin-password prompt', {}, 'critical'],
    ] as const,
    2,
  ),
)('at a terminal, the failure of "rotate start %s" with %j is %s', async (flags, env, severity) => {
  await using workspace = await Workspace.open('cloudhsm-cli', NOTIFY)
  ;[stdin.isTTY, stderr.isTTY] = [true, true]
  await runOnFleet(workspace.host({ ...env, ADMIN: '' }), `rotate:start ${flags}`)
  expect(JSON.parse(await workspace.read('messages'))).toMatchObject({
    outcome: 'failed',
    severity,
  })
})

test.each([
  ['status', 1],
  ['status --json', 0],
  ['check --format emf', 0],
  ['check --format json --out check.json', 1],
])('"%s" prepares "Working..." %d times, since ssh -t would merge it into a document', async (line, times) => {
  await using workspace = await Workspace.open('cloudhsm-cli')
  using expectOutput = jest.spyOn(TerminalIo.prototype, 'expectOutput')
  await runOnFleet(workspace.host(), line)
  expect(expectOutput).toHaveBeenCalledTimes(times)
})

test("a drill's notifications show its reason in their first line", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', NOTIFY)
  await runOnFleet(workspace.host(), `dr:failover --lost ${US} --reason drill-Q1`)
  const { text } = JSON.parse(await workspace.read('messages'))
  expect(text).toMatch(/^.*dr failover payments: done \(drill-Q1\)\n/)
})

test.each([
  ['--due', []],
  ['--due --all', []],
  ['', ['IN_USE']],
  ['--all', ['IN_USE']],
])('"rotate start %s" that loses a race sends %j', async (flags, codes) => {
  await using workspace = await Workspace.open('cloudhsm-cli', NOTIFY)
  using _ = jest
    .spyOn(Leases.prototype, 'take')
    .mockRejectedValue(new ConcurrentRunError('IN_USE', 'another run has just written the state'))
  const { exitCode } = await runOnFleet(workspace.host(), `rotate:start --yes ${flags}`.trim())
  expect(exitCode).toBe(5)
  const messages = await workspace.read('messages').catch(() => '')
  expect(nonBlankLines(messages).map((line) => JSON.parse(line).code)).toEqual(codes)
})

test.each([
  'users:set-password --password file:../new.input',
  `users:sync --from ${US}`,
])('%s notifies of the user and the caller, but not in a dry run', async (command) => {
  await using workspace = await Workspace.open('cmu', { ...NOTIFY, users: ['other'] })
  for (const flag of ['--dry-run', '--yes'])
    await runOnFleet(workspace.host(), `${command} --user app_crypto ${flag}`)
  const { text } = JSON.parse(await workspace.read('messages'))
  expect(text).toMatch(/payments: done\n.*user\/simulated\n.*app_crypto/)
  expect(text.includes(PASSWORDS.new)).toBe(false)
})

test.each([
  null,
  'payments',
])('a log repeats a wait every minute, until it ends (family: %s)', async (family) => {
  jest.useFakeTimers()
  stderr.isTTY = false
  const terminal = new TerminalIo(new AbortController().signal)
  const note = jest.spyOn(terminal, 'note').mockReturnValue()
  const io = family ? terminal.forFamily(family) : terminal
  function nextMinute(): string {
    note.mockClear()
    jest.advanceTimersByTime(60_000)
    return note.mock.calls.join()
  }

  const what = 'the bake time'
  io.report({ type: 'wait-started', what, until: new Date(Date.now() + 600_000).toJSON() })
  for (let minute = 0; minute < 9; minute++)
    expect(nextMinute()).toContain(`${family ? 'payments:' : 'Z'} Waiting for ${what}`)
  io.report({ type: 'wait-ended', what })
  expect(nextMinute()).toBe('')
  await terminal.endProgress()
})

test("a plan names the Regions in which --role-name has no effect, and check's steps lack it", async () => {
  const destinations = [{ cluster: `${EU}/${B}`, 'role-arn': 'arn:aws:iam::111122223333:role/a' }]
  await using workspace = await Workspace.open('cloudhsm-cli', { destinations })
  const run = async (line: string) =>
    (await runOnFleet(workspace.host(), `${line} --role-name b`)).stdout
  expect(await run('rotate:start --dry-run')).toContain(`--role-name has no effect in ${US}.`)
  expect(await run(`rotate:start --dry-run --skip ${US}`)).not.toContain('no effect')
  expect(await run('status')).toMatch(/rotate start payments --role-name b\n$/)
  expect(await run('check')).toMatch(/rotate start payments\n$/)
  await workspace.fleet.fault('action-denied', '--action', 'GetSecretValue', '--region', US)
  expect(await run('check')).toMatch(/lockstep check\n$/)
})

test("the log of users sync has each HSM's syncUser, and claims no login", async () => {
  await using workspace = await Workspace.open('cmu', { users: ['other'] })
  const line = `users:sync --from ${US} --user app_crypto --yes`
  const { stderr: log } = await runOnFleet(workspace.host(), line)
  expect(log).toMatch(/\(eu-west-1\): syncUser \d \S+, success reported$/m)
  expect(log).not.toContain('verified')
})
