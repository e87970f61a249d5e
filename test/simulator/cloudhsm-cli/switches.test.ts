import { afterEach, describe, expect, test } from '@jest/globals'
import { simulate } from '../../harness/simulator.js'
import {
  A,
  B,
  CLI_PROMPT,
  CliRunner,
  changePasswordCommand,
  cliFleet,
  replicateCommand,
  runProgram,
  writeCliConfig,
} from '../support/cloudhsm-cli.js'
import { TerminalSession, writeCmuConfig } from '../support/terminal-session.js'

let cli: CliRunner
afterEach(() => cli.stop())

async function start(
  behaviour: object,
  {
    clusters = [A, B],
    hsmsPerCluster = 9,
    hsmTypes,
    extraUsers,
  }: {
    clusters?: string[]
    hsmsPerCluster?: number
    hsmTypes?: string[]
    extraUsers?: object[]
  } = {},
): Promise<CliRunner> {
  const sim = await simulate(cliFleet(behaviour, extraUsers, hsmTypes))
  cli = new CliRunner(sim, await writeCliConfig(sim, clusters, hsmsPerCluster))
  return cli
}

describe('switches of CloudHSM CLI', () => {
  test.each([
    [{}, 'Received error response code from Server. Response Code: 187'],
    [{ cliPartialFailure: 'count' }, 'User change password failed on 1 of 3 connections'],
    [{ errorTexts: 'nonsense' }, 'Twas brillig, and the slithy toves'],
  ])('with %j, a change that one busy HSM refuses shows "%s", and the others keep it', async (behaviour, text) => {
    const runner = await start(behaviour)
    const session = await runner.open('--cluster-id', A)
    await session.run('login --username admin --role admin --password TEST-officer-1', CLI_PROMPT)
    const [hsm] = (await runner.sim.state()).hsms
    await runner.sim.fault('busy', '--hsm', hsm?.hsmId ?? '')
    expect(await session.run(changePasswordCommand('TEST-new-12'), CLI_PROMPT)).toContain(
      `"data": "${text}"`,
    )
    expect(await runner.matches('CU:app_crypto', 'TEST-new-12')).toEqual([
      false,
      true,
      true,
      false,
      false,
    ])
  })

  test('with cliDiscovery off, only the HSMs in the config are used', async () => {
    await start({ cliDiscovery: false }, { hsmsPerCluster: 1 })
    await cli.run(changePasswordCommand('TEST-new-12'))
    expect(await cli.matches('CU:app_crypto', 'TEST-new-12')).toEqual([
      true,
      false,
      false,
      false,
      false,
    ])
    const { answer } = await cli.run(`cluster hsm-info --cluster-id ${A}`)
    expect((answer?.data as { hsms: object[] }).hsms).toHaveLength(1)
  })

  test.each([
    ['skip', { code: 0 }],
    ['fail', { code: 1, stdout: '', stderr: 'Error: "Failed to initialize hsm1 context"\n' }],
  ])('cliUnreachable %s decides whether CloudHSM CLI starts without an HSM', async (cliUnreachable, expected) => {
    await start({ cliUnreachable })
    const [hsm] = (await cli.sim.state()).hsms
    await cli.sim.fault('unreachable', '--hsm', hsm?.hsmId ?? '')
    expect(await cli.run(`user list --cluster-id ${A}`, {})).toMatchObject(expected)
  })

  test.each([
    ['left-out', 2],
    ['listed', 3],
  ])('cliLostInHsmInfo %s decides whether cluster hsm-info lists a lost HSM', async (cliLostInHsmInfo, shown) => {
    await start({ cliLostInHsmInfo })
    const [lost] = (await cli.sim.state()).hsms
    await cli.sim.fault('drop', '--operation', 'login', '--hsm', lost?.hsmId ?? '')
    const session = await cli.open('--cluster-id', A)
    await session.run('login --username admin --role admin', /Enter password:$/)
    await session.run('TEST-officer-1', CLI_PROMPT)
    const info = await session.run('cluster hsm-info', CLI_PROMPT)
    expect(info.match(/"serial-number"/g)).toHaveLength(shown)
  })

  test.each([
    false,
    true,
  ])('cliHsmInfoAsksHsms %s decides whether cluster hsm-info sends a request', async (cliHsmInfoAsksHsms) => {
    await start({ cliHsmInfoAsksHsms })
    await cli.run(`cluster hsm-info --cluster-id ${A}`, {})
    const [hsm] = (await cli.sim.state({ counters: true })).hsms
    expect(hsm?.operations?.e2e).toBe(cliHsmInfoAsksHsms ? 1 : undefined)
  })

  test.each([
    'stdout',
    'stderr',
  ] as const)('cliPromptStream %s asks for a password without a terminal', async (cliPromptStream) => {
    const { config, sim } = await start({ cliPromptStream })
    const args = [
      'login',
      '--username',
      'admin',
      '--role',
      'admin',
      '--cluster-id',
      A,
      '--config',
      config,
    ]
    const result = await runProgram(sim.ready.cloudhsmCli, args, {}, 'TEST-officer-1\n')
    expect(result.code).toBe(0)
    expect(result[cliPromptStream]).toMatch(/^Enter password:\n/)
  })

  test('with cliSerialNumbers equal, hsm-info shows one number for each HSM', async () => {
    await start({ cliSerialNumbers: 'equal' })
    const serials = (await cli.run(`cluster hsm-info --cluster-id ${A}`)).stdout.match(/SIM-\w+/g)
    expect(serials).toEqual(Array(3).fill(serials?.[0]))
  })

  test('a command to a silent HSM fails after cliTimeoutMs', async () => {
    await start({ cliTimeoutMs: 300 })
    const [hsm] = (await cli.sim.state()).hsms
    await cli.sim.fault('die-after', '--hsm', hsm?.hsmId ?? '', '--operation', 'change')
    expect((await cli.run(changePasswordCommand('TEST-new-12'))).answer?.data).toBe(
      'HSM is disconnected',
    )
  })

  test('cliVersion removes user replicate before 5.15, and multiple clusters before 5.12', async () => {
    const older = await start({ cliVersion: '5.14.0' })
    expect(await older.run('--version')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('5.14.0'),
    })
    expect(await older.run(replicateCommand())).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("error: unrecognized subcommand 'replicate'"),
    })
    await cli.stop()
    const oldest = await start({ cliVersion: '5.11.0' })
    expect(await oldest.run('user list')).toMatchObject({ code: 1, stdout: '' })
    expect(await oldest.run(`user list --cluster-id ${A}`)).toMatchObject({ code: 2 })
  })
})

describe('HSM types and MFA', () => {
  test("a joining HSM misses a password change, and user list doesn't show that", async () => {
    await start({})
    await cli.sim.fault('joining', '--cluster', B)
    const info = await cli.run(`cluster hsm-info --cluster-id ${B}`, {})
    expect((info.answer?.data as { hsms: object[] }).hsms).toHaveLength(2)
    expect((await cli.run(changePasswordCommand('TEST-joined-1').replace(A, B))).code).toBe(0)
    await cli.sim.fault('joining', '--cluster', B, '--off')
    expect(await cli.matches('CU:app_crypto', 'TEST-joined-1')).toEqual([
      false,
      false,
      false,
      true,
      true,
      false,
    ])
    const { users } = (await cli.run(`user list --cluster-id ${B}`, {})).answer?.data as {
      users: Record<string, unknown>[]
    }
    expect(users.map((user) => user['cluster-coverage'])).toEqual(['full', 'full', 'full', 'full'])
  })

  test('user replicate works from hsm1.medium to hsm2m.medium, but not in reverse', async () => {
    await start({}, { hsmTypes: ['hsm1.medium', 'hsm2m.medium'] })
    expect(
      (await cli.run(replicateCommand('app_crypto', 'crypto-user', A, B))).answer?.error_code,
    ).toBe(0)
    const back = await cli.run(replicateCommand('app_crypto', 'crypto-user', B, A))
    expect(back.answer).toEqual({
      error_code: 1,
      data: 'User replicate failed on 3 of 3 connections',
    })
  })

  test("CMU can't connect to an hsm2m.medium on either port", async () => {
    const { sim } = await start({})
    const [hsm] = (await cli.sim.state()).hsms
    for (const port of [2225, 2223]) {
      const config = await writeCmuConfig(sim.dir, [hsm?.eniIp ?? ''], (entry) => ({
        ...entry,
        port,
      }))
      const session = new TerminalSession(sim.ready.managementUtility, [config])
      expect(await session.ended).toBe(1)
      expect(session.transcript).toContain('Connection to one of servers failed')
    }
  })

  test("a user with MFA is listed with it, and can't log in with only its password", async () => {
    const mfa = { type: 'CU', name: 'with_factor', password: 'TEST-factor-1', twoFactor: true }
    await start({}, { extraUsers: [mfa] })
    const mfaUserEnv = { CLOUDHSM_ROLE: 'crypto-user', CLOUDHSM_PIN: 'with_factor:TEST-factor-1' }
    expect(
      (await cli.run(changePasswordCommand('TEST-own-12', 'with_factor'), mfaUserEnv)).answer
        ?.error_code,
    ).toBe(1)
    const users = (await cli.sim.state()).hsms.flatMap((hsm) =>
      hsm.users.filter(({ name }) => name === 'with_factor'),
    )
    expect(users.map(({ failures }) => failures)).toEqual([0, 0, 0, 0, 0])
    const { answer } = await cli.run(`user list --cluster-id ${A}`, {})
    expect(JSON.stringify(answer)).toContain('"mfa":[{"strategy":"token-sign","status":"enabled"}]')
  })
})
