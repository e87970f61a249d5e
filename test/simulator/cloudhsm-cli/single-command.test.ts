import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals'
import { simulate } from '../../harness/simulator.js'
import {
  A,
  ADMIN,
  B,
  CliRunner,
  changePasswordCommand,
  cliFleet,
  replicateCommand,
  runProgram,
  writeCliConfig,
} from '../support/cloudhsm-cli.js'

let cli: CliRunner
let hsmIds: string[]
beforeAll(async () => {
  const sim = await simulate(
    cliFleet({}, [{ type: 'CU', name: 'with_key', password: 'TEST-key-1', mofnPubKey: true }]),
  )
  cli = new CliRunner(sim, await writeCliConfig(sim, [A, B], 1))
  hsmIds = (await sim.state()).hsms.map(({ hsmId }) => hsmId)
})
afterAll(() => cli.stop())

// Each test starts with a password of its own on all HSMs.
let testCount = 0
let currentPassword = ''
beforeEach(async () => {
  testCount += 1
  currentPassword = `TEST-now-${testCount}`
  for (const cluster of [A, B])
    await cli.run(changePasswordCommand(currentPassword).replace(A, cluster))
})

async function listUsers(cluster = A) {
  const { answer } = await cli.run(`user list --cluster-id ${cluster}`, {})
  return (answer?.data as { users: Record<string, unknown>[] }).users
}

describe('reading', () => {
  test('user list shows one row per user for the whole cluster, without a login', async () => {
    const { answer, code, stdout } = await cli.run(`user list --cluster-id ${A}`, {})
    expect(code).toBe(0)
    expect(stdout).toMatch(/^\{\n {2}"error_code": 0,\n {2}"data": \{\n/)
    const row = { locked: 'false', mfa: [], quorum: [], 'cluster-coverage': 'full' }
    expect(answer?.data).toEqual({
      users: [
        { username: 'admin', role: 'admin', ...row },
        { username: 'app_user', role: 'internal(APPLIANCE_USER)', ...row },
        { username: 'app_crypto', role: 'crypto-user', ...row },
        { username: 'app_batch', role: 'crypto-user', ...row },
        {
          username: 'with_key',
          role: 'crypto-user',
          ...row,
          quorum: [{ strategy: 'token-sign', status: 'enabled' }],
        },
      ],
    })
  })

  test("user list shows a user as inconsistent if it's missing or locked on one HSM", async () => {
    const [hsm = ''] = hsmIds
    await cli.sim.fault('missing-user', '--hsm', hsm, '--user', 'CU:app_batch')
    await cli.sim.fault('failures', '--hsm', hsm, '--user', 'CU:with_key', '--count', '5')
    const users = await listUsers()
    await cli.sim.fault('missing-user', '--hsm', hsm, '--user', 'CU:app_batch', '--off')
    await cli.sim.fault('failures', '--hsm', hsm, '--user', 'CU:with_key', '--off')
    expect(users.find(({ username }) => username === 'app_batch')).toMatchObject({
      'cluster-coverage': 'inconsistent',
    })
    expect(users.find(({ username }) => username === 'with_key')).toMatchObject({
      locked: 'inconsistent',
    })
  })

  test('cluster hsm-info lists every HSM, even if the config has only one', async () => {
    const { answer } = await cli.run(`cluster hsm-info --cluster-id ${A}`, {})
    const { hsms } = answer?.data as { hsms: object[] }
    expect(hsms).toHaveLength(3)
    expect(hsms[0]).toMatchObject({
      'fips-state': '2 [FIPS mode with single factor authentication]',
    })
  })

  test('a wrong CLOUDHSM_PIN makes even user list fail', async () => {
    const { answer, code } = await cli.run(`user list --cluster-id ${A}`, {
      ...ADMIN,
      CLOUDHSM_PIN: 'admin:TEST-wrong-1',
    })
    expect(code).toBe(1)
    expect(answer?.error_code).toBe(1)
    const { hsms } = await cli.sim.state()
    expect(hsms.map(({ users }) => users[0]?.failures)).toEqual([1, 1, 1, 0, 0])
  })
})

describe('changing', () => {
  test('user change-password rejects a wrong role, a short password and a colon', async () => {
    const unknown = { error_code: 1, data: 'Specified user does not exist' }
    expect(
      (await cli.run(changePasswordCommand('TEST-new-12', 'app_crypto', 'admin'))).answer,
    ).toEqual(unknown)
    for (const bad of ['TEST-12', 'TEST:with-colon'])
      expect((await cli.run(changePasswordCommand(bad))).answer?.error_code).toBe(1)
    expect(await cli.matches('CU:app_crypto', currentPassword)).toEqual([
      true,
      true,
      true,
      true,
      true,
    ])
  })

  test('user change-password fails if one of three HSMs refuses, but changes the other two', async () => {
    await cli.sim.fault('partial', '--cluster', A, '--operation', 'change', '--count', '1')
    const { answer, code } = await cli.run(changePasswordCommand('TEST-new-12'))
    await cli.sim.fault('partial', '--cluster', A, '--operation', 'change', '--count', '1', '--off')
    expect(code).toBe(1)
    expect(answer?.error_code).toBe(1)
    expect(answer?.data).toBe('HSM Error: operation failed')
    expect(await cli.matches('CU:app_crypto', 'TEST-new-12')).toEqual([
      false,
      true,
      true,
      false,
      false,
    ])
  })

  test('user create fails for an existing user, but completes one that only some HSMs have', async () => {
    const create = `user create --username carol --role crypto-user --password TEST-carol-1 --cluster-id ${A}`
    await cli.sim.fault(
      'partial',
      '--cluster',
      A,
      '--operation',
      'create',
      '--count',
      '2',
      '--nth',
      '1',
    )
    expect((await cli.run(create)).answer).toEqual({
      error_code: 1,
      data: 'HSM Error: operation failed',
    })
    expect((await cli.run(create)).answer).toEqual({
      error_code: 0,
      data: { username: 'carol', role: 'crypto-user' },
    })
    expect((await cli.run(create)).answer).toEqual({ error_code: 1, data: 'User already exists' })
    const deletion = await cli.run(
      `user delete --username carol --role crypto-user --cluster-id ${A}`,
    )
    expect(deletion.answer?.error_code).toBe(0)
    expect((await listUsers()).map(({ username }) => username)).not.toContain('carol')
  })
})

describe('user replicate', () => {
  function failedOn(failures: number, connections: number) {
    return {
      error_code: 1,
      data: `User replicate failed on ${failures} of ${connections} connections`,
    }
  }

  test('user replicate fails for different attributes, an inconsistent source and an unknown user', async () => {
    const [hsm = '', , , destinationHsm = ''] = hsmIds
    await cli.sim.fault(
      'failures',
      '--hsm',
      destinationHsm,
      '--user',
      'CU:app_crypto',
      '--count',
      '5',
    )
    expect((await cli.run(replicateCommand())).answer).toEqual(failedOn(1, 2))
    await cli.sim.fault('failures', '--hsm', destinationHsm, '--user', 'CU:app_crypto', '--off')
    await cli.sim.fault('missing-user', '--hsm', hsm, '--user', 'CU:app_batch')
    const inconsistent = {
      error_code: 1,
      data: 'Specified user is inconsistent across the cluster',
    }
    expect((await cli.run(replicateCommand('app_batch'))).answer).toEqual(inconsistent)
    await cli.sim.fault('missing-user', '--hsm', hsm, '--user', 'CU:app_batch', '--off')
    expect((await cli.run(replicateCommand('unknown'))).answer?.data).toBe(
      'Specified user does not exist',
    )
  })

  test("user replicate fails on all connections of a cluster that isn't a clone", async () => {
    await cli.sim.fault('wrong-masking-key', '--cluster', B)
    const { answer } = await cli.run(replicateCommand())
    await cli.sim.fault('wrong-masking-key', '--cluster', B, '--off')
    expect(answer).toEqual(failedOn(2, 2))
  })

  test('user replicate fails if the destination has a quorum or no login', async () => {
    await cli.sim.fault('quorum', '--cluster', B)
    expect((await cli.run(replicateCommand())).answer?.data).toBe(
      'Quorum approval is required for this operation',
    )
    const values = await cli.run(`quorum token-sign list-quorum-values --cluster-id ${B}`, {})
    await cli.sim.fault('quorum', '--cluster', B, '--off')
    expect(values.answer?.data).toMatchObject({ user: 2 })
    const { CLOUDHSM_PIN, CLOUDHSM_ROLE } = ADMIN
    expect(
      (await cli.run(replicateCommand(), { CLOUDHSM_PIN, CLOUDHSM_ROLE })).answer?.error_code,
    ).toBe(1)
  })
})

describe('errors', () => {
  test("in limited-write mode, users can't be changed", async () => {
    await cli.sim.fault('limited-write', '--cluster', A)
    const change = await cli.run(changePasswordCommand('TEST-new-12'))
    const replication = await cli.run(replicateCommand('app_crypto', 'crypto-user', B, A))
    await cli.sim.fault('limited-write', '--cluster', A, '--off')
    expect(change.code).toBe(1)
    expect(replication.code).toBe(1)
    expect(await cli.matches('CU:app_crypto', currentPassword)).toEqual([
      true,
      true,
      true,
      true,
      true,
    ])
  })

  test('a missing or unknown --cluster-id is an error without JSON', async () => {
    const none = await cli.run('user list', {})
    expect(none).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('Please specify `cluster-id`'),
    })
    expect(await cli.run('user list --cluster-id cluster-zzzzzzzzzzz', {})).toMatchObject({
      code: 1,
      stdout: '',
    })
  })

  test('the packaged config is an error, and an environment variable selects another file', async () => {
    const { cloudhsmCli, env } = cli.sim.ready
    const plain = await runProgram(cloudhsmCli, ['user', 'list'], env)
    expect(plain).toMatchObject({
      code: 1,
      stdout: '',
      stderr: 'Error: "Config key hostname has invalid value"\n',
    })
    const configEnv = { LOCKSTEP_SIM_CLOUDHSM_CLI_CONFIG: cli.config }
    expect(
      (await runProgram(cloudhsmCli, ['user', 'list', '--cluster-id', A], configEnv)).answer
        ?.error_code,
    ).toBe(0)
  })

  test.each([
    ['user lst', "error: unrecognized subcommand 'lst'"],
    ['user list --frobnicate', "error: unexpected argument '--frobnicate' found"],
    ['login --username admin --role operator', "invalid value 'operator' for '--role <ROLE>'"],
    ['login --username admin', '--role <ROLE>'],
  ])('"%s" is a usage error', async (line, text) => {
    expect(await cli.run(line)).toMatchObject({
      code: 2,
      stdout: '',
      stderr: expect.stringContaining(text),
    })
  })
})
