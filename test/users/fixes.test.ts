import { appendFile, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, describe, expect, jest, test } from '@jest/globals'
import { Secret } from '../../src/common/secret.js'
import { TerminalOperator } from '../../src/ui/terminal-operator.js'
import { run } from '../helpers/in-process-command.js'
import { runUtilitiesInProcess } from '../helpers/in-process-utilities.js'
import { expectScreen } from '../helpers/screens.js'
import { type RunningFleet, simulate } from '../helpers/simulator.js'
import { A, B, EU, US } from '../world/layout.js'

const CMU = 'hsm1.medium'
const CLI = 'hsm2m.medium'
const HSMS = ['hsm-aaaaaaaaaa2', 'hsm-aaaaaaaaaa3', 'hsm-bbbbbbbbbb2', 'hsm-bbbbbbbbbb3']
const CLUSTERS = `--cluster ${US}/${A} --cluster ${EU}/${B}`

const APP = { type: 'CU', name: 'app', password: 'TEST-app-1' }
const BATCH = { type: 'CU', name: 'batch', password: 'TEST-batch-1' }
const ADMIN = { type: 'CO', name: 'admin', password: 'TEST-admin-1' }
const OFFICER = { type: 'CO', name: 'officer', password: 'TEST-officer-1' }
const USERS = [ADMIN, OFFICER, APP, BATCH]

const MISSING = { ...APP, absent: true }
const LOCKED = { ...APP, failures: 5 }
const CHANGED = { ...APP, password: 'TEST-other-1' }
const OUTDATED_ADMIN = { ...ADMIN, password: 'TEST-outdated-1' }
const NO_ADMIN = { ...ADMIN, absent: true }

/** What differs from `USERS` on each of `HSMS`, by its index. */
type Drift = Record<number, object[]>

let fleet: RunningFleet
const home = process.cwd()
const askYesNo = jest.spyOn(TerminalOperator.prototype, 'askYesNo').mockResolvedValue(true)
const askSecret = jest.spyOn(TerminalOperator.prototype, 'askSecret').mockImplementation(answer)

afterAll(runUtilitiesInProcess())
afterEach(async () => {
  jest.clearAllMocks()
  process.chdir(home)
  delete process.env['LOCKSTEP_CMU_CONFIG']
  delete process.env['WRONG']
  await fleet.stop()
})

describe('users list', () => {
  test.each<[string, string, Drift]>([
    ['a user that the first HSM lacks', CMU, { 0: [MISSING] }],
    ['a user that one HSM lacks', CLI, { 3: [MISSING] }],
    ['a user that only the clone has', CLI, { 0: [MISSING], 1: [MISSING] }],
    ['a user and the admin that a clone lacks', CMU, { 2: [MISSING, NO_ADMIN], 3: [MISSING] }],
    ['a user that every HSM has locked', CMU, { ...HSMS.map(() => [LOCKED]) }],
    ['a locked admin', CLI, { 3: [{ ...ADMIN, failures: 5 }] }],
  ])('without lockstep.yaml, its commands fix %s (%s)', async (_, hsmType, drift) => {
    await start(hsmType, drift)
    await follow(`users list ${CLUSTERS}`, 'the same users')
    expect(await wrongHsms()).toEqual([])
  })

  test('a missing user is copied from its own cluster, whose password may differ', async () => {
    await start(CMU, { 0: [CHANGED], 1: [MISSING], 3: [MISSING] })
    await follow(`users list ${CLUSTERS}`, 'the same users')
    expect(await wrongHsms()).toEqual(HSMS.slice(0, 2))
  })

  test("a missing user isn't copied from an HSM that has counted failed logins", async () => {
    await start(CMU, { 0: [{ ...CHANGED, failures: 2 }], 2: [MISSING], 3: [MISSING] })
    await paste(await lockstep(`users list ${CLUSTERS}`))
    expect(await wrongHsms()).toEqual(HSMS.slice(0, 1))
  })

  test('if a state has the password, the printed command works, also with --cluster', async () => {
    await start(CMU, {})
    await lockstep(`init main --user app ${CLUSTERS}`)
    await lockstep('repair --current-password prompt')
    await fleet.fault('missing-user', '--user', 'CU:app', '--region', EU)
    await paste(await lockstep(`users list ${CLUSTERS}`))
    expect(await wrongHsms()).toEqual([])
  })

  test.each([
    CMU,
    CLI,
  ])('unlocking a user takes two commands and four answers, and leaves no file (%s)', async (hsmType) => {
    await start(hsmType, { 1: [LOCKED] })
    const files = await readdir('.')
    await paste(await lockstep(`users list ${CLUSTERS}`))
    expect(await wrongHsms()).toEqual([])
    expect(
      (await fleet.state()).hsms.flatMap(({ users }) => users).filter(({ locked }) => locked),
    ).toEqual([])
    expect(askYesNo).toHaveBeenCalledTimes(1)
    expect(askSecret.mock.calls.map(([, options]) => options?.twice)).toEqual([true, false])
    expect(await readdir('.')).toEqual(files)
  })

  test('a missing user is to be created by hand if another user has its ID', async () => {
    await start(CMU, { 3: [MISSING, { ...APP, name: 'other', id: 4 }] })
    expect(await lockstep(`users list ${CLUSTERS}`)).toContain('createUser CU app')
  })

  test('a locked user comes before an admin who only has failed logins', async () => {
    await start(CMU, { 0: [{ ...ADMIN, failures: 2 }], 1: [LOCKED] })
    expect(onlyCommandOf(await lockstep(`users list ${CLUSTERS}`))).toContain('unlock --user app')
  })

  test('only a rotation unlocks the alternating user that applications have switched away from', async () => {
    await start(CLI, {})
    await lockstep(`init main --user app,batch ${CLUSTERS}`)
    await appendFile('lockstep.yaml', '    alternate: true\n')
    await lockstep('rotate start --current-password prompt')
    await fleet.fault('failures', '--user=CU:app', '--count=5', `--region=${EU}`)
    expect(await lockstep('users list')).toMatch(/only a rotation unlocks.*$/)
    await lockstep('rotate start')
    const { hsms } = await fleet.state()
    expect(hsms.flatMap(({ users }) => users).filter(({ locked }) => locked)).toEqual([])
  })

  test.each([
    ['cmu', CMU],
    ['cloudhsm-cli', CLI],
  ])("what lockstep can't fix gets the commands of %s", async (utility, hsmType) => {
    const clone = [
      { ...OFFICER, twoFactor: true },
      MISSING,
      { ...APP, type: 'CO', id: 4 },
      { ...APP, name: 'kmsuser' },
    ]
    await start(hsmType, { 0: [{ ...BATCH, id: 9 }], 2: clone, 3: clone })
    expectScreen(`users-by-hand-${utility}.txt`, await lockstep(`users list ${CLUSTERS}`))
  })
})

describe('users verify', () => {
  test.each<[string, string, Drift]>([
    ["the first HSM's password", CMU, { 0: [CHANGED] }],
    ['a password under another ID', CMU, { 2: [{ ...CHANGED, id: 9 }] }],
    ['a user who is missing on one HSM, and locked on another', CMU, { 1: [MISSING], 2: [LOCKED] }],
    ["one HSM's password", CLI, { 0: [CHANGED] }],
  ])('its steps fix %s (%s)', async (_, hsmType, drift) => {
    await start(hsmType, drift)
    const verify = `users:verify --user app ${CLUSTERS}`
    expect((await run(verify)).exitCode).toBe(6)
    await follow(verify, /(\d) of \1 /)
    expect(await wrongHsms()).toEqual([])
  })

  test('after a typo, the last command only verifies again, and no password is shown', async () => {
    await start(CMU, {})
    askSecret.mockResolvedValueOnce(new Secret('TEST-mistyped'))
    const { stdout } = await run(`users:verify --user app --json ${CLUSTERS}`)
    expect(stdout).not.toContain('TEST-')
    expect(JSON.parse(stdout).next.at(-1)).toBe(`lockstep users verify --user app ${CLUSTERS}`)
  })

  test("it couldn't tell if an HSM doesn't answer", async () => {
    await start(CMU, {})
    await fleet.fault('unreachable', `--hsm=${HSMS[1]}`)
    expect((await run(`users:verify --user app ${CLUSTERS}`)).exitCode).toBe(3)
  })
})

describe('users set-password', () => {
  test('its last step creates the user where it was missing', async () => {
    await start(CMU, { 0: [CHANGED], 3: [MISSING] })
    await paste(await lockstep(`users set-password --user app ${CLUSTERS}`))
    expect(await wrongHsms()).toEqual([])
  })

  test("its step skips an HSM that doesn't answer", async () => {
    await start(CMU, { 0: [CHANGED] })
    await fleet.fault('unreachable', `--hsm=${HSMS[3]}`)
    await lockstep(onlyCommandOf((await run(`users:unlock --user app ${CLUSTERS}`)).stderr))
    expect(await wrongHsms()).not.toContain(HSMS[0])
  })

  test("for a family's admin, the plan names the source of admin-password", async () => {
    await start(CMU, { 1: [OUTDATED_ADMIN] })
    await lockstep(`init main --user app ${CLUSTERS}`)
    const settings = await readFile('lockstep.yaml', 'utf8')
    await writeFile('lockstep.yaml', settings.replace('password: prompt', 'password: env:ADMIN'))
    const line = 'users:set-password --user CO:admin --admin'
    expect((await run(`${line} oficer`)).stderr).toMatch(/Did you mean officer\?\n$/)
    expect((await run(`${line} officer`)).stderr).toContain('admin-password (env:ADMIN) must have')
    expect(await wrongHsms()).toEqual([])
  })
})

describe("an admin's password that is outdated on one HSM", () => {
  const ROTATE = 'rotate:start --current-password prompt'

  test.each([
    [ROTATE, CMU],
    [ROTATE, CLI],
    ['users:unlock --user batch', CMU],
  ])('%s costs one failed login, and its step repairs the admin (%s)', async (line, hsmType) => {
    await start(hsmType, { 3: [OUTDATED_ADMIN] })
    await lockstep(`init main --user app ${CLUSTERS}`)
    const { stderr } = await run(line)
    expect(await failedLogins()).toEqual([0, 0, 0, 1])
    expect(askSecret.mock.calls.filter(([question]) => question.includes('admin'))).toHaveLength(1)
    await lockstep(onlyCommandOf(stderr))
    expect(await wrongHsms()).toEqual([])
    expect((await run(line)).exitCode).toBe(0)
  })

  test("on the first HSM, the same password isn't tried twice, and the steps repair the admin", async () => {
    await start(CMU, { 0: [OUTDATED_ADMIN] })
    const { stderr } = await run(`users:unlock --user batch ${CLUSTERS}`)
    expect(await failedLogins()).toEqual([1, 0, 0, 0])
    await paste(await lockstep(onlyCommandOf(stderr)))
    expect(await wrongHsms()).toEqual([])
  })

  test('after the step, a stored password needs no --retry, even while a Region is lost', async () => {
    await start(CMU, { 1: [OUTDATED_ADMIN] })
    const main = {
      source: `${US}/${A}`,
      destinations: [`${EU}/${B}`],
      users: ['app'],
      state: 'file:state',
      'admin-password': `command:echo ${ADMIN.password}`,
    }
    await writeFile('lockstep.yaml', JSON.stringify({ version: 2, families: { main } }))
    await fleet.fault('region-lost', `--region=${EU}`)
    const repair = `repair --current-password prompt --skip ${EU}`
    await lockstep(onlyCommandOf((await run(repair)).stderr))
    await lockstep(repair)
    expect(await wrongHsms()).toEqual([])
  })

  test("without another admin, the step is AWS's own command", async () => {
    await start(CMU, { 1: [OUTDATED_ADMIN, { ...OFFICER, absent: true }] })
    const { stderr } = await run(`users:unlock --user batch ${CLUSTERS}`)
    expect(stderr).toContain('\n  changePswd CO admin -hpswd\n')
  })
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
  expect([exitCode, stdout, stderr.match(/Error/g)?.length]).toEqual([3, '', 1])
})

test("users sync takes AWS's user ID and server IDs", async () => {
  await start(CMU, { 1: [CHANGED] })
  await lockstep(`config generate ${CLUSTERS} --out merged.cfg`)
  process.env['LOCKSTEP_CMU_CONFIG'] = join(fleet.dir, 'merged.cfg')
  await lockstep(`users sync ${CLUSTERS} --user 4 --from 0 --to 1`)
  expect(await wrongHsms()).toEqual([])
})

test("without lockstep.yaml, a wrong admin's password stops a sync", async () => {
  await start(CMU, { 1: [MISSING] })
  process.env['WRONG'] = 'TEST-wrong'
  const sync = `users sync ${CLUSTERS} --user app --from ${HSMS[0]} --admin-password env:WRONG`
  await expect(lockstep(sync)).rejects.toThrow('ADMIN_REFUSED')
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

/** Runs a command and its next step in turn, until its screen says that all is well. */
async function follow(line: string, allIsWell: string | RegExp): Promise<void> {
  for (let steps = 0; steps <= 3; steps++) {
    const screen = await lockstep(line)
    if (screen.match(allIsWell)) return
    await paste(screen)
  }
  throw new Error("the steps haven't fixed it")
}

function onlyCommandOf(screen: string): string {
  const commands = screen.match(/(?<=^ +lockstep ).*/gm) ?? []
  expect({ screen, commands }).toMatchObject({ commands: [expect.any(String)] })
  return commands[0] ?? ''
}

/** Asks the simulator how many failed logins of the admin each of `HSMS` has counted. */
async function failedLogins(): Promise<(number | undefined)[]> {
  const { hsms } = await fleet.state()
  return hsms.map(({ users }) => users.find(({ name }) => name === ADMIN.name)?.failures)
}

/** Asks the simulator which HSMs lack one of the passwords of `USERS`. */
async function wrongHsms(): Promise<string[]> {
  const checks = await Promise.all(
    USERS.map(({ type, name, password }) => fleet.check(`${type}:${name}`, password)),
  )
  const hsms = checks.flatMap((check) => check.hsms)
  return hsms.filter(({ match }) => !match).map(({ hsmId }) => hsmId)
}
