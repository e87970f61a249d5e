// The `users` commands as a person runs them, with their flags and without lockstep.yaml. Which
// step follows what is tested in memory, in steps.test.ts and the random scenarios.

import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, expect, jest, test } from '@jest/globals'
import { TerminalIo } from '../../src/cli/terminal/terminal-io.js'
import UsersSync from '../../src/commands/users/sync.js'
import { Secret } from '../../src/core/text/secret.js'
import { run } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { type RunningFleet, simulate } from '../harness/simulator.js'
import { A, B, EU, US } from '../world/layout.js'

const CMU = 'hsm1.medium'
const CLI = 'hsm2m.medium'
const HSMS = ['hsm-aaaaaaaaaa2', 'hsm-aaaaaaaaaa3', 'hsm-bbbbbbbbbb2', 'hsm-bbbbbbbbbb3']
const CLUSTERS = `--cluster ${US}/${A} --cluster ${EU}/${B}`

const APP = { type: 'CU', name: 'app', password: 'TEST-app-1' }
const ADMIN = { type: 'CO', name: 'admin', password: 'TEST-admin-1' }
const USERS = [ADMIN, APP]

const LOCKED = { ...APP, failures: 5 }
const CHANGED = { ...APP, password: 'TEST-other-1' }

/** What differs from `USERS` on each of `HSMS`, by its index. */
type Drift = Record<number, object[]>

let fleet: RunningFleet
const home = process.cwd()
const askYesNo = jest.spyOn(TerminalIo.prototype, 'askYesNo').mockResolvedValue(true)
const askSecret = jest.spyOn(TerminalIo.prototype, 'askSecret').mockImplementation(answer)

afterAll(runUtilitiesInProcess())
afterEach(async () => {
  jest.clearAllMocks()
  process.chdir(home)
  delete process.env['LOCKSTEP_CMU_CONFIG']
  await fleet.stop()
})

test('unlocking a user takes two commands and four answers, and leaves no file', async () => {
  await start(CLI, { 1: [LOCKED] })
  const files = await readdir('.')
  await paste(await lockstep(`users list ${CLUSTERS}`))
  const { hsms } = await fleet.state()
  expect(hsms.flatMap(({ users }) => users).filter(({ locked }) => locked)).toEqual([])
  expect(askYesNo).toHaveBeenCalledTimes(1)
  expect(askSecret.mock.calls.map(([, options]) => options?.twice)).toEqual([true, false])
  expect(await readdir('.')).toEqual(files)
})

test("a family's step for unknown server IDs writes the config that has them", async () => {
  await start(CMU, {})
  await lockstep(`init main --user app ${CLUSTERS}`)
  const sync = 'users:sync --user app --from 0 --to 2 --dry-run'
  const { remedy } = JSON.parse((await run(`${sync} --json`)).stdout).error
  await lockstep(remedy.alternative.command.replace('lockstep config ', 'config:'))
  // lockstep never guesses that the file is meant.
  expect((await run(sync)).exitCode).toBe(2)
  process.env['LOCKSTEP_CMU_CONFIG'] = 'merged.cfg'
  expect(await run(sync)).toMatchObject({ exitCode: 0 })
})

test.each([
  'UNINITIALIZED',
  'INITIALIZED',
])('nobody is told to wait for a cluster that is %s', async (state) => {
  await start(CLI, {})
  await fleet.fault('cluster-state', '--cluster', A, '--state', state)
  const { stderr } = await run(`config:generate ${CLUSTERS}`)
  expect(stderr).toMatch(/activate the cluster/i)
  expect(stderr).not.toMatch(/wait/i)
})

test("with --cluster, a family's user still gets the family's step", async () => {
  await start(CMU, {})
  await lockstep(`init main --user app ${CLUSTERS}`)
  await lockstep('repair --current-password prompt')
  await fleet.fault('missing-user', '--user', 'CU:app', '--region', EU)
  expect(onlyCommandOf(await lockstep(`users list ${CLUSTERS}`))).toBe('repair main')
  expect(await lockstep('repair --dry-run')).toContain('will copy app from a clone')
})

test("users verify exits with 6 at a refusal and with 3 if it couldn't tell, and shows no password", async () => {
  await start(CMU, { 0: [CHANGED] })
  const verify = `users:verify --user app --json ${CLUSTERS}`
  const { exitCode, stdout } = await run(verify)
  expect({ exitCode, showsPassword: stdout.includes('TEST-') }).toEqual({
    exitCode: 6,
    showsPassword: false,
  })
  await fleet.fault('unreachable', `--hsm=${HSMS[0]}`)
  expect((await run(verify)).exitCode).toBe(3)
})

test('an unlock that skips a Region exits with 6', async () => {
  await start(CMU, { 0: [LOCKED], 3: [LOCKED] })
  const { exitCode, stdout } = await run(`users:unlock --user app --skip ${EU} ${CLUSTERS}`)
  expect(exitCode).toBe(6)
  expect(stdout).toContain('lockstep users verify')
})

test.each(HSMS)('a repair keeps the ID of a user that %s has lost, or it fails', async (hsm) => {
  // With a later user, `createUser` would give another ID.
  const later = [{ ...APP, name: 'later' }]
  await start(CMU, { 0: later, 1: later, 2: later, 3: later })
  await lockstep(`init main --user app ${CLUSTERS}`)
  await lockstep('repair --current-password prompt')
  await fleet.fault('missing-user', '--user', 'CU:app', `--hsm=${hsm}`)
  expect(await lockstep('repair --dry-run')).toContain(`will copy app to ${hsm}`)
  const refusal = ['--operation', 'insert', `--hsm=${hsm}`]
  await fleet.fault('refuse', ...refusal)
  expect((await run('repair')).exitCode).toBe(4)
  await fleet.fault('refuse', ...refusal, '--off')
  await fleet.fault('drop', '--operation', 'change', '--nth', '1', `--hsm=${hsm}`)
  expect((await run('repair')).exitCode).toBe(0)
  expect(await wrongHsms()).toEqual([])
  const { hsms } = await fleet.state()
  const ids = hsms.map(({ users }) => users.find(({ name }) => name === 'app')?.id)
  expect(ids).toEqual([3, 3, 3, 3])
})

test('users unlock replaces no password where the user can log in', async () => {
  await start(CMU, { 0: [LOCKED], 3: [CHANGED] })
  expect((await run(`users:list ${CLUSTERS}`)).exitCode).toBe(6)
  await lockstep(`users unlock --user app ${CLUSTERS}`)
  expect((await run(`users:list ${CLUSTERS}`)).exitCode).toBe(0)
  expect((await run(`users:unlock --user app ${CLUSTERS}`)).exitCode).toBe(3)
  expect(await wrongHsms()).toEqual([HSMS[3]])
})

test.each([
  'unlock',
  'set-password',
])("the step of users %s skips an HSM that doesn't answer", async (name) => {
  await start(CMU, { 0: [{ ...CHANGED, failures: 5 }] })
  await fleet.fault('unreachable', `--hsm=${HSMS[3]}`)
  const { exitCode, stderr } = await run(`users:${name} --user app ${CLUSTERS}`)
  expect(exitCode).toBe(3)
  expect(onlyCommandOf(stderr)).toContain(`--skip ${HSMS[3]}`)
  await lockstep(onlyCommandOf(stderr))
  expect(await wrongHsms()).not.toContain(HSMS[0])
})

test.each([
  4, 5,
])("after %i failed logins, --yes doesn't answer the question before the admin's next one", async (failures) => {
  await start(CMU, { 0: [{ ...ADMIN, password: 'TEST-outdated-1', failures }] })
  askYesNo.mockResolvedValueOnce(false)
  const { exitCode } = await run(`users:set-password --user app --yes ${CLUSTERS}`)
  expect(askYesNo.mock.calls).toEqual([[expect.stringContaining('may lock admin')]])
  const { hsms } = await fleet.state()
  const admin = hsms[0]?.users.find(({ name }) => name === 'admin')
  expect(exitCode).toBe(3)
  expect(admin?.failures).toEqual(failures)
})

test('a wrong passphrase is asked for again, and after three it is reported once', async () => {
  await start(CMU, {})
  await lockstep(`init main --user app ${CLUSTERS} --state file:main.state`)
  await lockstep('repair --current-password prompt')
  askSecret.mockResolvedValueOnce(new Secret('TEST-mistyped'))
  expect((await run('check')).exitCode).toBe(0)
  for (let tries = 0; tries < 3; tries++)
    askSecret.mockResolvedValueOnce(new Secret('TEST-mistyped'))
  const { exitCode, stdout, stderr } = await run('status')
  expect({ exitCode, stdout }).toEqual({ exitCode: 3, stdout: '' })
  expect(stderr.match(/Code: /g)).toHaveLength(1)
})

test("users sync takes AWS's user ID and server IDs", async () => {
  await start(CMU, { 1: [CHANGED] })
  await lockstep(`config generate ${CLUSTERS} --out merged.cfg`)
  process.env['LOCKSTEP_CMU_CONFIG'] = join(fleet.dir, 'merged.cfg')
  await lockstep(`users sync ${CLUSTERS} --user 3 --from 0 --to 1`)
  expect(await wrongHsms()).toEqual([])
})

test.each([
  CMU,
  CLI,
])('the first example of users sync creates a missing user on %s', async (hsmType) => {
  await start(hsmType, {})
  await fleet.fault('missing-user', '--user', 'CU:app', '--region', EU)
  const [example = ''] = UsersSync.examples
  await lockstep(example.replace('lockstep ', '').replace('app_batch', 'app'))
  expect(await wrongHsms()).toEqual([])
})

test("the step after a stopped sync finishes it, although its copies have changed --from's Region", async () => {
  await start(CMU, { 2: [CHANGED], 3: [CHANGED] })
  await fleet.fault('missing-user', '--user', 'CU:app', `--hsm=${HSMS[1]}`)
  const refusal = ['--operation', 'insert', '--region', EU]
  await fleet.fault('refuse', ...refusal)
  const { stdout, stderr } = await run(`users:sync --user app --from ${US} ${CLUSTERS}`)
  await fleet.fault('refuse', ...refusal, '--off')
  await lockstep(onlyCommandOf(stdout + stderr))
  expect(await wrongHsms()).toEqual([])
})

test('clusters list suggests no init for the clusters of lockstep.yaml', async () => {
  await start(CMU, {})
  await lockstep(`init main --user app ${CLUSTERS}`)
  expect(await lockstep(`clusters list --region ${US}`)).not.toContain('lockstep init')
})

/** Starts two clones with two HSMs each, and moves to a folder without lockstep.yaml. */
async function start(hsmType: string, drift: Drift): Promise<void> {
  const hsms = HSMS.map((hsmId, index) => ({ hsmId, users: drift[index] }))
  const clusters = [
    { clusterId: A, region: US, hsmType, hsms: hsms.slice(0, 2) },
    { clusterId: B, region: EU, hsmType, hsms: hsms.slice(2), clonedFrom: A },
  ]
  fleet = await simulate({ version: 1, families: [{ name: 'main', users: USERS, clusters }] })
  Object.assign(process.env, fleet.env, { LC_ALL: 'C.UTF-8' })
  process.chdir(fleet.dir)
}

/** Answers a prompt as a person who knows the passwords. */
async function answer(question: string): Promise<Secret> {
  const user = USERS.find(({ name }) => question.includes(name))
  return new Secret(user?.password ?? 'TEST-passphrase-1')
}

/** Runs a command, and returns its screen. It throws unless the command did its work. */
async function lockstep(line: string): Promise<string> {
  const { exitCode, stdout, stderr } = await run(
    line.replace(/^(users|rotate|clusters|config) /, '$1:'),
  )
  if (exitCode !== 0 && exitCode !== 6) throw new Error(stdout + stderr)
  return stdout.trimEnd()
}

/** Runs the next step of a screen as it's printed. The screen must end with it. */
async function paste(screen: string): Promise<void> {
  const command = onlyCommandOf(screen)
  expect(screen.endsWith(command)).toBe(true)
  await lockstep(command)
}

function onlyCommandOf(screen: string): string {
  const commands = screen.match(/(?<=^ +lockstep ).*/gm) ?? []
  expect({ screen, commands }).toMatchObject({ commands: [expect.any(String)] })
  return commands[0] ?? ''
}

/** Asks the simulator which HSMs lack one of the passwords of `USERS`. */
async function wrongHsms(): Promise<string[]> {
  const checks = await Promise.all(
    USERS.map(({ type, name, password }) => fleet.check(`${type}:${name}`, password)),
  )
  const hsms = checks.flatMap((check) => check.hsms)
  return hsms.filter(({ match }) => !match).map(({ hsmId }) => hsmId)
}
