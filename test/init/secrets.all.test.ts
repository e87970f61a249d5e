// What `init` does in Secrets Manager, as a whole command on the simulator.
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { SecretsManager } from '@aws-sdk/client-secrets-manager'
import { afterAll, afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals'
import { parse, stringify } from 'yaml'
import { TerminalIo } from '../../src/cli/terminal/terminal-io.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import { Secret } from '../../src/core/text/secret.js'
import { expectScreen } from '../assertions/screens.js'
import { run } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { accessTo, fleetFixture, type RunningFleet, simulate } from '../harness/simulator.js'
import { EU, US } from '../world/layout.js'

const INIT = 'init payments --user app_crypto --secret hsm/payments'
const EMPTY_SECRETS = { 'lockstep/payments': null, 'hsm/payments': null }
const ADMIN_PASSWORD = 'TEST-officer-1'

let fleet: RunningFleet
const home = process.cwd()

afterAll(runUtilitiesInProcess())
beforeEach(async () => {
  fleet = await simulate(fleetFixture('two-regions.yaml'))
  Object.assign(process.env, fleet.env, { LC_ALL: 'C.UTF-8' })
  process.chdir(fleet.dir)
})
afterEach(async () => {
  jest.restoreAllMocks()
  process.chdir(home)
  await fleet.stop()
})

test('without --user, init writes no new family, and its step lists the users', async () => {
  const { exitCode, stdout } = await run('init payments --yes --json --file new.yaml')
  expect(exitCode).toBe(2)
  expect(existsSync('new.yaml')).toBe(false)
  const step = JSON.parse(stdout).error.remedy.command.replace('lockstep users ', 'users:')
  expect((await run(step)).stdout).toContain('app_crypto')
})

test('init writes nothing if defaults would override a --secret that exists', async () => {
  await run(`${INIT} --yes`)
  const { source, destinations } = parse(await readFile('lockstep.yaml', 'utf8')).families.payments
  const defaults = { source, destinations: [{ cluster: destinations[0], secret: 'eu/{family}' }] }
  const old = { users: ['old'], secret: 'hsm/old', state: 'secretsmanager:old' }
  const text = stringify({ defaults, families: { old } })
  await writeFile('lockstep.yaml', text)
  expect((await run(`${INIT} --yes`)).stderr).toContain(`would miss hsm/payments in ${EU}`)
  expect(await readFile('lockstep.yaml', 'utf8')).toBe(text)
})

test("a mistyped family's name leaves the file as it was", async () => {
  await run(`${INIT} --yes`)
  const before = await readFile('lockstep.yaml', 'utf8')
  expect((await run('init paymnets --yes')).exitCode).toBe(2)
  expect(await readFile('lockstep.yaml', 'utf8')).toBe(before)
})

test.each([
  ['no secret', true, '', ''],
  ['a secret', false, '--secret hsm/payments', ''],
  ['alternating users', false, '--user app_b --alternate', ''],
  ['one Region', false, `--region ${US}`, ''],
  ['a secret in the defaults', false, '', 'secret: hsm/payments'],
  ['stages in the defaults', false, '', `stages: [[${EU}]]`],
])('with %s, init warns that all Regions stop together: %s', async (_, warns, flags, defaults) => {
  const other = `  other: {source: ${US}/cluster-zzzzzzzzzzz, users: [a], state: "file:a", secret: a, stages: [[${US}]]}`
  await writeFile('lockstep.yaml', `defaults: {${defaults}}\nfamilies:\n${other}\n`, {
    mode: 0o600,
  })
  const { exitCode, stdout } = await run(`init payments --user app_crypto ${flags} --yes`)
  expect({ exitCode, warns: stdout.includes('together') }).toEqual({ exitCode: 0, warns })
})

describe('missing secrets', () => {
  test('init creates them empty after one question, and asks nothing the next time', async () => {
    const question = onQuestion(async () => true)
    const { stdout, stderr } = await run(INIT)
    expectScreen('init.txt', stdout.replace('\n\n', `\n\n${stderr}`).trimEnd())
    expect(await secretsByRegion()).toEqual([EMPTY_SECRETS, EMPTY_SECRETS])
    expect(await run(INIT)).toMatchObject({ exitCode: 0 })
    expect(question).toHaveBeenCalledTimes(1)
  })

  test.each([
    ['a no', async () => false],
    ['Ctrl-C', () => Promise.reject(new LockstepError('INTERRUPTED', 'interrupted'))],
    ['no terminal', null],
  ])('after %s, init has created none, and its next step does', async (_, answer) => {
    if (answer) onQuestion(answer).mockResolvedValue(true)
    const { exitCode, stdout } = await run(INIT)
    expect(exitCode).toBe(6)
    expect(await secretsByRegion()).toEqual([{}, {}])
    expect(stdout.includes('correct lockstep.yaml')).toBe(answer !== null)
    await run(`${lastCommand(stdout)}${answer ? '' : ' --yes'}`)
    expect(await secretsByRegion()).toEqual([EMPTY_SECRETS, EMPTY_SECRETS])
  })

  test("a Region that denies CreateSecret doesn't stop the other", async () => {
    await fleet.fault('action-denied', '--action', 'CreateSecret', '--region', US)
    const { exitCode, stdout } = await run(`${INIT} --yes`)
    expect(exitCode).toBe(6)
    expect(await secretsByRegion()).toEqual([{}, EMPTY_SECRETS])
    expect(stdout).toContain('AccessDeniedException')
    expect((await run('init payments --yes')).exitCode).toBe(3)
  })

  test('a secret that is scheduled for deletion is to be restored', async () => {
    await clientIn(EU).createSecret({ Name: 'hsm/payments' })
    await clientIn(EU).deleteSecret({ SecretId: 'hsm/payments' })
    const { exitCode, stdout } = await run(`${INIT} --yes`)
    expect(exitCode).toBe(6)
    expect(await secretsByRegion()).toEqual([EMPTY_SECRETS, { 'lockstep/payments': null }])
    expect(stdout).toMatch(/restore-secret --region eu-west-1 --secret-id hsm\/payments\n$/)
  })

  test('a secret that another run creates during the question is left alone', async () => {
    onQuestion(async () => {
      await clientIn(EU).createSecret({ Name: 'hsm/payments', SecretString: 'theirs' })
      return true
    })
    expect((await run(INIT)).exitCode).toBe(0)
    expect(await secretsByRegion()).toEqual([
      EMPTY_SECRETS,
      { ...EMPTY_SECRETS, 'hsm/payments': 'theirs' },
    ])
  })

  test.each([
    ['lockstep/payments', 'rotate:start --yes'],
    ['hsm/payments', 'rotate:start --yes'],
    ['admins', 'rotate:admin --yes'],
    ['admins', 'check'],
    ['admin', 'rotate:start --yes'],
    ['admin', 'check'],
  ])('without the secret %s, "%s" names init', async (SecretId, command) => {
    await run(`${INIT} --yes`)
    await setAdminPassword(
      'secretsmanager:admin\n    second-admin: two\n    admin-state: secretsmanager:admins',
    )
    await run('init payments --yes')
    for (const region of [US, EU]) {
      await clientIn(region).putSecretValue({ SecretId: 'admin', SecretString: ADMIN_PASSWORD })
      await clientIn(region).deleteSecret({ SecretId, ForceDeleteWithoutRecovery: true })
    }
    const { stdout } = await run(`${command} --json --file lockstep.yaml`)
    expect(stdout).toContain('"lockstep init payments --file lockstep.yaml"')
  })
})

test.each([
  'eu-north-1',
  'eu-north-1/cluster-zzzzzzzzzzz',
])('init creates nothing for the cold %s, of which AWS lists nothing', async (cold) => {
  await run(`${INIT} --yes`)
  await setAdminPassword(`prompt\n    cold: [${cold}]`)
  const { exitCode } = await run('init payments --yes')
  expect(exitCode).toBe(3)
  expect(await secretsIn('eu-north-1')).toEqual({})
})

test('init creates the secrets of a Region that has a backup', async () => {
  await run(`${INIT} --yes`)
  await setAdminPassword('prompt\n    cold: [eu-north-1]')
  await fleet.fault('backed-up', '--cluster', 'cluster-aaaaaaaaaaa', '--copy-to', 'eu-north-1')
  await run('init payments --yes')
  expect(await secretsIn('eu-north-1')).toEqual(EMPTY_SECRETS)
})

test.each([
  ['app_crypto,absent', false],
  ['absent,app_crypto --alternate', false],
  ['app_crypto,absent --alternate', true],
])('init with --user %s writes the family: %s', async (users, isWritten) => {
  const { exitCode } = await run(`init payments --yes --user ${users}`)
  expect(exitCode).toEqual(isWritten ? 0 : 3)
  expect(existsSync('lockstep.yaml')).toEqual(isWritten)
})

test("init accepts any user if it can't reach the HSMs", async () => {
  await fleet.fault('unreachable', '--region', EU)
  expect((await run('init payments --yes --user absent')).exitCode).toBe(0)
})

test('after an incomplete search, init writes nothing until the clusters are named', async () => {
  await fleet.fault('region-denied', '--region', EU)
  const { exitCode, stderr } = await run(`${INIT} --yes`)
  expect(exitCode).toBe(3)
  expect(existsSync('lockstep.yaml')).toBe(false)
  expect(await secretsIn(US)).toEqual({})
  expect((await run(`${lastCommand(stderr)} --yes`)).exitCode).toBe(0)
  expect((await run(`init other --user app_batch --yes --region ${US}`)).exitCode).toBe(0)
})

describe("the admin's empty secret", () => {
  const { stdin, stderr } = process
  const wasTerminal = [stdin.isTTY, stderr.isTTY] as const

  beforeEach(async () => {
    await run(`${INIT} --yes`)
    await setAdminPassword('secretsmanager:admin')
    onQuestion(async () => true)
    ;[stdin.isTTY, stderr.isTTY] = [true, true]
  })
  afterEach(() => {
    ;[stdin.isTTY, stderr.isTTY] = wasTerminal
  })

  test('it gets the typed password that the source accepts, and a filled one stays', async () => {
    await clientIn(EU).createSecret({ Name: 'admin', SecretString: 'theirs' })
    typeInTurn('TEST-typo-1', ADMIN_PASSWORD)
    const { exitCode, stdout, stderr } = await run('init payments')
    expect(exitCode).toBe(0)
    expect(await adminSecrets()).toEqual([ADMIN_PASSWORD, 'theirs'])
    expect(stdout + stderr).not.toContain('TEST-')
  })

  test('with #KEY, it gets JSON that a rotation can use', async () => {
    await setAdminPassword('secretsmanager:admin#officer')
    typeInTurn(ADMIN_PASSWORD)
    await run('init payments')
    expect(await adminSecrets()).toEqual(Array(2).fill(JSON.stringify({ officer: ADMIN_PASSWORD })))
  })

  test.each([
    ['two typos', '', ['TEST-typo-1', 'TEST-typo-2', ADMIN_PASSWORD]],
    ['an empty answer', '', ['', ADMIN_PASSWORD]],
    ['--yes', ' --yes', [ADMIN_PASSWORD]],
  ])('it stays empty after %s', async (_, flag, typed) => {
    typeInTurn(...typed)
    const { exitCode } = await run(`init payments${flag}`)
    expect(exitCode).toBe(6)
    expect(await adminSecrets()).toEqual([null, null])
  })
})

/** Answers the first yes-or-no question. */
function onQuestion(answer: () => Promise<boolean>) {
  return jest.spyOn(TerminalIo.prototype, 'askYesNo').mockImplementationOnce(answer)
}

function typeInTurn(...answers: string[]): void {
  const prompt = jest.spyOn(TerminalIo.prototype, 'askSecret')
  for (const answer of answers) prompt.mockResolvedValueOnce(new Secret(answer))
}

async function setAdminPassword(source: string): Promise<void> {
  const text = await readFile('lockstep.yaml', 'utf8')
  await writeFile(
    'lockstep.yaml',
    text.replace(/(# )?admin-password: .*/, `admin-password: ${source}`),
  )
}

function lastCommand(screen: string): string {
  return screen.match(/(?<=^ +lockstep ).*/gm)?.at(-1) ?? ''
}

function clientIn(region: string): SecretsManager {
  return new SecretsManager(accessTo(fleet, region))
}

/** Asks the simulator for a Region's secrets, by name. An empty one has the value null. */
async function secretsIn(region: string): Promise<Record<string, string | null>> {
  const client = clientIn(region)
  const secrets: Record<string, string | null> = {}
  for (const { Name = '' } of (await client.listSecrets({})).SecretList ?? []) {
    const version = await client.getSecretValue({ SecretId: Name }).catch(() => null)
    secrets[Name] = version?.SecretString ?? null
  }
  return secrets
}

function secretsByRegion() {
  return Promise.all([US, EU].map(secretsIn))
}

async function adminSecrets() {
  return (await secretsByRegion()).map((secrets) => secrets['admin'])
}
