import { appendFile } from 'node:fs/promises'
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
const NO_ADMIN = { ...ADMIN, absent: true }

/** What differs from `USERS` on each of `HSMS`, by its index. */
type Drift = Record<number, object[]>

let fleet: RunningFleet
const home = process.cwd()
jest.spyOn(TerminalOperator.prototype, 'askYesNo').mockResolvedValue(true)
const askSecret = jest.spyOn(TerminalOperator.prototype, 'askSecret').mockImplementation(answer)

afterAll(runUtilitiesInProcess())
afterEach(async () => {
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
    ['a user that one HSM has locked', CMU, { 1: [LOCKED] }],
  ])('without lockstep.yaml, its commands fix %s (%s)', async (_, hsmType, drift) => {
    await start(hsmType, drift)
    await paste(await lockstep(`users list ${CLUSTERS}`))
    expect(await wrongHsms()).toEqual([])
    expect(await lockstep(`users list ${CLUSTERS}`)).toContain('the same users')
  })

  test('a missing user is copied from its own cluster, whose password may differ', async () => {
    await start(CMU, { 0: [CHANGED], 1: [MISSING], 3: [MISSING] })
    await paste(await lockstep(`users list ${CLUSTERS}`))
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

  test("its commands fix a locked user that lockstep.yaml doesn't list", async () => {
    await start(CMU, { 1: [LOCKED] })
    await lockstep(`init main --user batch ${CLUSTERS}`)
    const [init = ''] = commandsOf(await lockstep('users list'))
    await lockstep(init)
    // Now that the user has its own file, a second init would fail.
    await paste(await lockstep('users list'))
    expect(await lockstep('users list')).toContain('the same users')
  })

  test('a user that every HSM has locked gets no tick', async () => {
    await start(CMU, { ...HSMS.map(() => [LOCKED]) })
    expect(await lockstep(`users list ${CLUSTERS}`)).toMatch(/! CU:app .*changePswd CU app/s)
  })

  test('a missing user is to be created by hand if no admin could copy it', async () => {
    await start(CMU, { 3: [MISSING, { ...ADMIN, failures: 5 }, { ...OFFICER, failures: 5 }] })
    expect(await lockstep(`users list ${CLUSTERS}`)).toContain('createUser CU app')
  })

  test('its command unlocks the alternating user that applications have switched away from', async () => {
    await start(CLI, {})
    await lockstep(`init main --user app,batch ${CLUSTERS}`)
    await appendFile('lockstep.yaml', '    alternate: true\n')
    await lockstep('rotate start --current-password prompt')
    await fleet.fault('failures', '--user=CU:app', '--count=5', `--region=${EU}`)
    await paste(await lockstep('users list'))
    const { hsms } = await fleet.state()
    expect(hsms.flatMap(({ users }) => users).filter(({ locked }) => locked)).toEqual([])
  })

  test.each([
    ['cmu', CMU],
    ['cloudhsm-cli', CLI],
  ])("what lockstep can't fix gets the commands of %s", async (utility, hsmType) => {
    const clone = [
      { ...ADMIN, failures: 5 },
      { ...OFFICER, twoFactor: true },
      MISSING,
      { ...APP, type: 'CO', id: 4 },
      { ...APP, name: 'kmsuser' },
    ]
    await start(hsmType, { 0: [{ ...BATCH, id: 9 }], 2: clone, 3: clone })
    expectScreen(`users-by-hand-${utility}.txt`, await lockstep(`users list ${CLUSTERS}`))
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

/** Runs all commands of a screen as they are printed. */
async function paste(screen: string): Promise<void> {
  for (const command of commandsOf(screen)) await lockstep(command)
}

/** Returns the commands of a screen, which must end with one. */
function commandsOf(screen: string): string[] {
  expect(screen).toMatch(/\n +lockstep .*$/)
  return screen.match(/(?<=^ +lockstep ).*/gm) ?? []
}

/** Asks the simulator which HSMs lack one of the passwords of `USERS`. */
async function wrongHsms(): Promise<string[]> {
  const checks = await Promise.all(
    USERS.map(({ type, name, password }) => fleet.check(`${type}:${name}`, password)),
  )
  const hsms = checks.flatMap((check) => check.hsms)
  return hsms.filter(({ match }) => !match).map(({ hsmId }) => hsmId)
}
