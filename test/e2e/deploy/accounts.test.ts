// One lockstep.yaml, that of deploy/terraform/examples/eks, with one account for each of its
// three Regions. People sign in to a fourth account, which has secrets of the same names.
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  CreateSecretCommand,
  GetSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts'
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { runLockstep } from '../../harness/lockstep.js'
import { accessTo, simulate } from '../../harness/simulator.js'
import { readDeployFile } from './job.js'
import { startRecorder } from './recorder.js'

const [US, EU, NORTH] = ['us-east-1', 'eu-west-1', 'eu-north-1']
const ACCOUNTS = { [US]: '111122223333', [EU]: '444455556666', [NORTH]: '777788889999' }
const [A = '', B = ''] = Object.values(ACCOUNTS)
const PEOPLE = '123456789012'
const [OLD, ADMIN] = ['TEST-old-1', 'TEST-officer-1']
const SOURCE = 'cluster-aaaaaaaaaaa'

/** A hook that saves its AWS access key ID, and the PIN that it gets, in files. */
const HOOK = `echo "$AWS_ACCESS_KEY_ID" > $LOCKSTEP_REGION.key
lockstep password get --pin --to file:$LOCKSTEP_REGION.pin`

const fleet = await simulate({
  version: 1,
  accounts: [...Object.values(ACCOUNTS), PEOPLE].map((account) => ({
    account,
    accessKeyId: `AKIA${account}`,
  })),
  families: [
    {
      name: 'payments',
      users: [
        { type: 'CO', name: 'admin', password: ADMIN },
        { type: 'CU', name: 'app_a', password: OLD },
      ],
      keys: [{ label: 'signing', owner: 'app_a' }],
      clusters: [
        { clusterId: SOURCE, region: US, hsms: 1, account: A },
        { clusterId: 'cluster-bbbbbbbbbbb', region: EU, hsms: 1, account: B, clonedFrom: SOURCE },
      ],
    },
  ],
})
const recorder = await startRecorder(fleet.ready.endpoint, PEOPLE)
let restore: () => void

beforeAll(async () => {
  const values = {
    'lockstep/payments': undefined,
    'hsm-admin/payments': ADMIN,
    'hsm/payments': JSON.stringify({ username: 'app_a', password: OLD }),
  }
  for (const [region, regionAccount] of Object.entries(ACCOUNTS)) {
    for (const account of [regionAccount, PEOPLE]) {
      const client = new SecretsManagerClient(accessWith(`AKIA${account}`, region))
      for (const [Name, SecretString] of Object.entries(values))
        await client.send(new CreateSecretCommand({ Name, SecretString }))
    }
  }
  const keys = `aws_access_key_id = AKIA${PEOPLE}\naws_secret_access_key = simulated`
  const profiles = `[profile emergency]\n${keys}\n[profile sso]\ncredential_process = false`
  await writeFile(join(fleet.dir, 'aws-config'), profiles)
  restore = fleet.snapshot()
})
afterEach(async () => {
  await fleet.fault('region-lost', '--off')
  restore()
})
afterAll(recorder.stop)
afterAll(fleet.stop)

test("one file serves two accounts' jobs and a person, and each hook acts in its Region's account", async () => {
  await writeSettings()
  recorder.calls.length = 0
  await succeedAs(A, 'rotate start --all --due --yes')
  for (const [region, account] of Object.entries(ACCOUNTS)) {
    const { username, password } = await readCredential(account, region)
    const { hsms } = await fleet.check(`CU:${username}`, password)
    expect(username).toBe('app_b')
    expect(hsms.map(({ match }) => match)).toEqual([true, true])
    expect((await read(`${region}.pin`)) === `app_b:${password}`).toBe(true)
    expect(await accountOfHook(region)).toBe(account)
    expect((await readCredential(PEOPLE, region)).username).toBe('app_a')
  }
  // The hooks' lockstep didn't sign in again, and the job's own role signed nothing else.
  const signIns = recorder.calls.filter(({ action }) => action === 'sts:AssumeRole')
  expect(recorder.calls.filter(({ role }) => role === null)).toEqual(signIns)
  expect(signIns).toHaveLength(3)

  // The simulator has no backup without a cluster, so that is all that's wrong.
  const check = await runAs(B, 'check --role-name lockstep-check --json')
  const [{ findings, regions }] = JSON.parse(check.stdout).families
  expect(regions).toMatchObject([{ works: true }, { works: true }, { hsms: 0 }])
  expect(
    findings.filter(({ severity }: { severity: string }) => severity !== 'note'),
  ).toMatchObject([{ code: 'NO_BACKUP', region: NORTH }])

  await succeedAs(PEOPLE, 'rotate rollback --yes')
  const [{ history }] = JSON.parse((await runAs(PEOPLE, 'status --json')).stdout).families
  expect(history[0].by).toBe(
    `arn:aws:iam::${PEOPLE}:user/simulated as arn:aws:iam::${A}:role/lockstep-rotate`,
  )
})

test("with the source's Region and its sign-in lost, --profile fails over, and the record names the person", async () => {
  await writeSettings({ profile: 'sso' })
  await fleet.fault('region-lost', '--region', US, '--fast')
  const failover = `dr failover --lost ${US} --yes`
  const refused = await runAs(PEOPLE, failover)
  expect(refused.exitCode).not.toBe(0)
  expect(refused.stderr + refused.stdout).toMatch(/lockstep\.yaml chooses the profile "sso"/)

  const flags = '--profile emergency --role-name rescue'
  const { exitCode, stdout } = await runAs(PEOPLE, `${failover} ${flags} --out drill.json`)
  expect(exitCode).toBe(0)
  expect(stdout).toMatch(new RegExp(`lockstep dr failback .*${flags}$`, 'm'))
  const { by, accounts } = JSON.parse(await read('drill.json'))
  expect(by[0]).toBe(`arn:aws:iam::${PEOPLE}:user/simulated`)
  expect(accounts).toEqual([B, ACCOUNTS[NORTH]])
})

test("a hook's lockstep follows --profile and --role-name, also for another Region", async () => {
  const other = `lockstep status --skip $LOCKSTEP_REGION > /dev/null`
  await writeSettings({ profile: 'sso', 'after-change': `${HOOK}\n${other}` })
  recorder.calls.length = 0
  const line = 'repair --restart --yes --profile emergency --role-name rescue'
  await succeedAs(A, line)
  expect(await accountOfHook(EU)).toBe(B)
  // Errors suggest this command with the same flags.
  await succeedAs(A, 'init payments --profile emergency --role-name rescue')
  const roles = recorder.calls.flatMap(({ role }) => role?.split('/')[1] ?? [])
  expect([...new Set(roles)]).toEqual(['rescue'])
})

test('a planned pause notifies with a code of its own, and is no reason to page', async () => {
  await writeSettings({ 'after-change': undefined })
  expect((await runAs(PEOPLE, `rotate start --yes --pause-before ${EU}`)).exitCode).toBe(4)
  const { message = '{}' } = (await fleet.state()).messages?.at(-1) ?? {}
  expect(JSON.parse(message)).toMatchObject({
    outcome: 'paused',
    code: 'PAUSE_REQUESTED',
    severity: 'info',
  })
})

async function writeSettings(keys: object = {}): Promise<void> {
  const settings = parse(readDeployFile('terraform/examples/eks/lockstep.yaml'))
  Object.assign(settings.defaults, { 'after-change': HOOK, 'search-regions': [], ...keys })
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify(settings), { mode: 0o600 })
}

/** Runs the real program in a shell that has the keys of an account. */
function runAs(account: string, line: string) {
  const env = {
    ...fleet.env,
    AWS_ACCESS_KEY_ID: `AKIA${account}`,
    AWS_CONFIG_FILE: join(fleet.dir, 'aws-config'),
    AWS_ENDPOINT_URL: recorder.url,
  }
  return runLockstep(line.split(' '), { cwd: fleet.dir, env })
}

/** Works like `runAs`, and fails with the program's screen unless it exits with 0. */
async function succeedAs(account: string, line: string): Promise<void> {
  const { exitCode, stdout, stderr } = await runAs(account, line)
  if (exitCode !== 0) throw new Error(`${line} exited with ${exitCode}:\n${stderr}${stdout}`)
}

function read(name: string): Promise<string> {
  return readFile(join(fleet.dir, name), 'utf8')
}

function accessWith(accessKeyId: string, region: string) {
  return { ...accessTo(fleet, region), credentials: { accessKeyId, secretAccessKey: 'simulated' } }
}

async function accountOfHook(region: string): Promise<string | undefined> {
  const client = new STSClient(accessWith((await read(`${region}.key`)).trim(), region))
  return (await client.send(new GetCallerIdentityCommand())).Account
}

async function readCredential(account: string, region: string) {
  const client = new SecretsManagerClient(accessWith(`AKIA${account}`, region))
  const answer = await client.send(new GetSecretValueCommand({ SecretId: 'hsm/payments' }))
  return JSON.parse(answer.SecretString ?? '{}')
}
