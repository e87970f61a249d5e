import {
  DescribeSecretCommand,
  GetSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { accessTo, fleetFixture, type RunningFleet, simulate } from '../../harness/simulator.js'
import {
  A,
  B,
  CLI_PROMPT,
  CliRunner,
  changePasswordCommand,
  cliFleet,
  runProgram,
  writeCliConfig,
} from '../support/cloudhsm-cli.js'

const [US, EU, AP] = ['us-east-1', 'eu-west-1', 'ap-southeast-2']
const SecretId = 'hsm/payments/app_crypto'
const RESET = { message: expect.stringContaining('socket hang up') }

let sim: RunningFleet
let cli: CliRunner
beforeEach(async () => {
  sim = await simulate(fleetFixture('drill.yaml'))
  cli = new CliRunner(sim, await writeCliConfig(sim, [A]))
})
afterEach(() => cli.stop())

function clientOptions(region: string, env = sim.env) {
  return {
    region,
    endpoint: sim.ready.endpoint,
    credentials: { accessKeyId: env['AWS_ACCESS_KEY_ID'] ?? '', secretAccessKey: 'simulated' },
    maxAttempts: 1,
  }
}

async function readSecret(region: string, env = sim.env) {
  const client = new SecretsManagerClient(clientOptions(region, env))
  return (await client.send(new GetSecretValueCommand({ SecretId }))).SecretString
}

async function reaches(clusterId: string, env = sim.env) {
  const args = ['user', 'list', '--cluster-id', clusterId]
  return (await runProgram(env['LOCKSTEP_CLOUDHSM_CLI'] ?? '', args)).code === 0
}

test('a secret of the fleet file has replicas with its value', async () => {
  const replicas = [{ region: EU }]
  await using other = await simulate({
    ...cliFleet(),
    secrets: [{ name: SecretId, value: 'text', replicas }],
  })
  const client = new SecretsManagerClient(accessTo(other, EU))
  const replica = await client.send(new DescribeSecretCommand({ SecretId }))
  expect(replica).toMatchObject({ PrimaryRegion: US })
  expect((await client.send(new GetSecretValueCommand({ SecretId }))).SecretString).toBe('text')
})

test('a lost Region neither answers nor carries out a request, also in an open session', async () => {
  const session = await cli.open()
  await session.run('login --username admin --role admin --password TEST-officer-1', CLI_PROMPT)
  await sim.fault('region-lost', '--region', US)
  const change = session.run(changePasswordCommand('TEST-new-1'), CLI_PROMPT)
  const read = readSecret(US).catch((error) => error)
  const elsewhere = readSecret(EU).then(() => reaches(B))
  expect(await Promise.race([change, read, elsewhere])).toBe(true)

  await sim.fault('region-lost', '--off')
  await change
  expect(await read).toMatchObject(RESET)
  expect(await cli.matches('CU:app_crypto', 'TEST-new-1')).not.toContain(true)
  expect(await reaches(A)).toBe(true)
})

test('Regions that are cut off fail only for that host, also in an assumed role', async () => {
  const [home, other] = [await sim.hostEnv('home'), await sim.hostEnv('other')]
  await sim.fault('region-cut-off', '--region', EU, '--region', AP, '--host', 'home', '--fast')
  expect(await reaches(B, home)).toBe(false)
  expect(await reaches(A, home)).toBe(true)
  expect(await reaches(B, other)).toBe(true)
  await expect(readSecret(AP, home)).rejects.toMatchObject(RESET)
  expect(await readSecret(AP, other)).toContain('app_crypto')

  const role = { RoleArn: 'arn:aws:iam::111122223333:role/job', RoleSessionName: 'job' }
  const { Credentials } = await new STSClient(clientOptions(US, home)).send(
    new AssumeRoleCommand(role),
  )
  const inRole = { AWS_ACCESS_KEY_ID: Credentials?.AccessKeyId ?? '' }
  await expect(readSecret(EU, inRole)).rejects.toMatchObject(RESET)

  await sim.fault('region-cut-off', '--host', 'home', '--off')
  expect(await reaches(B, home)).toBe(true)
})
