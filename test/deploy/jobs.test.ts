// The jobs of deploy/ on the simulator, set up as docs/production.md says. A second family,
// `signing`, is in another account, and has a secret outside hsm/. The first family's source uses the
// job's own role, and its destination the role of the job's account.
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals'
import { parse } from 'yaml'
import { systemClock } from '../../src/common/clock.js'
import { run } from '../helpers/in-process-command.js'
import { runUtilitiesInProcess } from '../helpers/in-process-utilities.js'
import { testWith } from '../helpers/installed.js'
import { startBin } from '../helpers/lockstep.js'
import { projectPath } from '../helpers/project.js'
import { accessTo, simulate } from '../helpers/simulator.js'
import { runTool } from './job.js'
import { type RecordedCall, startRecorder } from './recorder.js'
import {
  allows,
  grantsOf,
  matches,
  normalize,
  readDeployFile,
  readTemplate,
  type Statement,
  trusts,
} from './template.js'

type Job = 'Check' | 'Rotate'

const HOME = '111122223333'
const MEMBER = '444455556666'
const [US, EU] = ['us-east-1', 'eu-west-1']
const [A, B, C] = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb', 'cluster-ccccccccccc']
const [OLD, ADMIN] = ['TEST-old-1', 'TEST-officer-1']
const OTHER_SECRETS = ['arn:aws:secretsmanager:*:*:secret:prod/pin-??????']
const DEPLOYMENTS = [
  { account_id: HOME, region: US },
  { account_id: MEMBER, region: EU },
]
const SSO = `arn:aws:iam::${HOME}:role/aws-reserved/sso.amazonaws.com`
const PEOPLE = `${SSO}/*AWSReservedSSO_Hsm_${'?'.repeat(16)}`
const users = [
  { type: 'CO', name: 'admin', password: ADMIN },
  { type: 'CU', name: 'app_crypto', password: OLD },
]

afterAll(runUtilitiesInProcess())
const fleet = await simulate({
  version: 1,
  accounts: [HOME, MEMBER].map((account) => ({ account, accessKeyId: `AKIA${account}` })),
  families: [
    {
      name: 'payments',
      users,
      clusters: [
        { clusterId: A, region: US, hsms: 1 },
        { clusterId: B, region: EU, hsms: 1, clonedFrom: A },
      ],
    },
    { name: 'signing', users, clusters: [{ clusterId: C, region: EU, hsms: 1, account: MEMBER }] },
  ],
})
const recorder = await startRecorder(fleet.ready.endpoint, HOME)
const env = {
  ...fleet.env,
  AWS_ENDPOINT_URL: recorder.url,
  AWS_MAX_ATTEMPTS: '1',
  LOCKSTEP_FILE: join(fleet.dir, 'lockstep.yaml'),
}
const stack = stackIn(HOME)
let restore: () => void

beforeAll(async () => {
  // This takes the keys for `rotate admin` out of their comments.
  const settings = parse(readDeployFile('lockstep.yaml').replace(/# (?=[\w-]+: )/g, ''))
  const ownRole = `arn:aws:iam::${HOME}:role/lockstep-rotate`
  settings.families.payments.destinations = [{ cluster: `${EU}/${B}`, 'role-arn': ownRole }]
  settings.families.signing = {
    source: `${EU}/${C}`,
    users: ['app_crypto'],
    secret: 'prod/pin',
    'role-arn': `arn:aws:iam::${MEMBER}:role/lockstep-rotate`,
    'search-regions': [EU],
  }
  await writeFile(env.LOCKSTEP_FILE, JSON.stringify(settings))
  const guide = await readFile(projectPath('docs/production.md'), 'utf8')
  const names = (/NewSecrets=(\S+)/.exec(guide)?.[1] ?? '').split(',')
  names.push('hsm-admin/payments/state')
  for (const region of [US, EU]) await createSecrets(HOME, region, names)
  await createSecrets(MEMBER, EU, ['lockstep/signing', 'hsm-admin/signing', 'prod/pin'])
  Object.assign(process.env, env)
  // The guide's set-up has to work while applications run.
  await fleet.fault('logged-in', '--cluster', A, '--user', 'CU:app_crypto')
  process.env['CURRENT'] = OLD
  for (const family of ['payments', 'signing'])
    await succeed(`repair ${family} --yes --current-password env:CURRENT`)
  await fleet.fault('logged-in', '--cluster', A, '--user', 'CU:app_crypto', '--off')
  restore = fleet.snapshot()
})
afterEach(() => {
  jest.restoreAllMocks()
  restore()
})
afterAll(recorder.stop)
afterAll(fleet.stop)

describe('the policies', () => {
  test.each<Job>([
    'Check',
    'Rotate',
  ])("an account's %s role has that job's policy, and trusts only that job and the people", (job) => {
    const { ManagedPolicyArns, AssumeRolePolicyDocument } = memberRoleOf(job)
    const { ManagedPolicyName } = stackIn(MEMBER)[`${job}Policy`].Properties
    expect(ManagedPolicyArns).toEqual([`arn:aws:iam::${MEMBER}:policy/${ManagedPolicyName}`])

    const own = `arn:aws:iam::${HOME}:role/${stack[`${job}Role`].Properties.RoleName}`
    const person = `${SSO}/eu-west-1/AWSReservedSSO_Hsm_0123456789abcdef`
    const callers = [
      ...['Check', 'Rotate', 'Execution', 'Scheduler'].map(
        (name) => `arn:aws:iam::${HOME}:role/${stack[`${name}Role`].Properties.RoleName}`,
      ),
      `${own}-copy`,
      own.replace(HOME, '999999999999'),
      person,
      person.replace('Hsm_', 'Hsm_ReadOnly_'),
    ]
    const trusted = callers.filter((arn) => trusts(AssumeRolePolicyDocument.Statement, arn))
    expect(trusted).toEqual([own, person])
  })

  testWith('tofu', "Terraform's policies and trust are CloudFormation's", async () => {
    const values = {
      account_id: MEMBER,
      other_secret_arns: OTHER_SECRETS,
      deployments: DEPLOYMENTS,
    }
    const flags = Object.entries({ ...values, region: EU, operator_role_arns: [PEOPLE] }).map(
      ([name, value]) =>
        `-var=${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
    )
    const printed = await runTool('tofu', ['console', ...flags], {
      cwd: projectPath('deploy/terraform/modules/policies'),
      stdin: 'base64encode(jsonencode(local.documents))',
    })
    const { job_policies, job_trust, account_trust, cold_start } = JSON.parse(
      atob(JSON.parse(printed)),
    )
    const member = stackIn(MEMBER)
    const pairs = [[cold_start, memberTemplate().ColdStartPolicy.Properties.PolicyDocument]]
    for (const job of ['Check', 'Rotate'] as const) {
      const key = job.toLowerCase()
      pairs.push(
        [job_policies[key], member[`${job}Policy`].Properties.PolicyDocument],
        [job_trust[key], member[`${job}Role`].Properties.AssumeRolePolicyDocument],
        [account_trust[key], memberRoleOf(job).AssumeRolePolicyDocument],
      )
    }
    for (const [ofModule, ofStack] of pairs)
      expect(normalize(ofModule)).toEqual(normalize(ofStack.Statement))
  })

  test("a check makes exactly the calls that its role and the other account's allow", async () => {
    recorder.calls.length = 0
    await succeed(commandOf('Check'))
    expect(compareWithPolicies('Check')).toEqual({ denied: [], unused: [] })
  })

  test("changes make exactly the calls that their role and the other account's allow", async () => {
    recorder.calls.length = 0
    await succeed('rotate:admin payments --yes')
    jest.spyOn(systemClock, 'now').mockImplementation(() => Date.now() + 90 * 86_400_000)
    await succeed(commandOf('Rotate'))
    const { hsms } = await fleet.check('CU:app_crypto', OLD)
    expect(hsms.map(({ match }) => match)).toEqual([false, false, false])

    await lockUserIn(B)
    await succeed(`dr:failover payments --yes --lost ${US}`)
    await succeed(`dr:failback payments --yes --to ${US}`)
    await succeed('repair signing --yes')
    expect(compareWithPolicies('Rotate')).toEqual({ denied: [], unused: [] })
  })
})

describe("CloudWatch's alarms", () => {
  test('each one finds its metric in a healthy check, and notifies the topic', async () => {
    const { stdout } = await succeed(commandOf('Check'))
    expect(seenBy('NotReadyAlarm', stdout)).toEqual(['payments 0', 'signing 0'])
    expect(seenBy('CheckMissingAlarm', stdout)).toHaveLength(2)
    expect(seenBy('NotWorkingAlarm', stdout)).toHaveLength(3)
    expect(seenBy('StoppedAlarm', stdout)).toHaveLength(3)
    for (const alarm of ['NotReadyAlarm', 'CheckMissingAlarm', 'NotWorkingAlarm', 'StoppedAlarm'])
      expect(stack[alarm].Properties.AlarmActions).toEqual(['Topic'])
  })

  test('while a Region is lost, they see which of the others work', async () => {
    await fleet.fault('region-lost', '--region', US, '--fast')
    await lockUserIn(C)
    const { stdout } = await run(commandOf('Check'))
    await fleet.fault('region-lost', '--region', US, '--off')
    expect(seenBy('NotReadyAlarm', stdout)).toEqual(['payments 1', 'signing 1'])
    expect(seenBy('NotWorkingAlarm', stdout)).toEqual([`payments ${EU} 1`, `signing ${EU} 0`])
  })
})

describe('systemd', () => {
  test('the unit rotates with the command of the ECS task', () => {
    expect(commandOfUnit('rotate')).toBe(commandOf('Rotate').replace(':', ' '))
  })

  test('the files that the unit writes for two families have no series in common', async () => {
    await mkdir(join(fleet.dir, 'cache/lockstep'), { recursive: true })
    const series = []
    for (const family of ['payments', 'signing']) {
      await succeed(`${commandOfUnit('check').replace('%C', join(fleet.dir, 'cache'))} ${family}`)
      const metrics = await readFile(join(fleet.dir, 'cache/lockstep/lockstep.prom'), 'utf8')
      expect(metrics).toContain(`lockstep_ready{family="${family}"} 1\n`)
      series.push(...(metrics.match(/^\w\S+/gm) ?? []))
    }
    expect([...new Set(series)]).toEqual(series)
  })

  testWith('promtool', 'promtool accepts the metrics, even with a mistyped family', async () => {
    const { stdout: stdin } = await run('check --format prometheus signing', 'a"\\\n')
    expect(stdin.match(/^lockstep_ready/gm)).toHaveLength(2)
    const { ended } = startBin('promtool', ['check', 'metrics'], { stdin })
    expect(await ended).toMatchObject({ exitCode: 0, stderr: '' })
  })
})

function stackIn(account: string) {
  return readTemplate('region.yaml', {
    'AWS::AccountId': account,
    OtherSecrets: OTHER_SECRETS,
    RoleArns: [HOME, MEMBER].map((id) => `arn:aws:iam::${id}:role/lockstep-rotate`),
  }).Resources
}

function memberTemplate() {
  function callersOf(job: string): string[] {
    const jobs = DEPLOYMENTS.map(
      ({ account_id, region }) => `arn:aws:iam::${account_id}:role/lockstep-${job}-${region}`,
    )
    return [...jobs, PEOPLE]
  }
  return readTemplate('member-role.yaml', {
    'AWS::AccountId': MEMBER,
    Accounts: [HOME, MEMBER],
    ColdRegions: [EU],
    CheckCallers: callersOf('check'),
    RotateCallers: callersOf('rotate'),
  }).Resources
}

function memberRoleOf(job: Job) {
  return memberTemplate()[`${job}Role`].Properties
}

/** Returns the recorded calls that IAM would deny, and what the job's policy allows that none needed. */
function compareWithPolicies(job: Job) {
  const { ManagedPolicyArns } = stack[`${job}Role`].Properties
  const own: Statement[] = stack[ManagedPolicyArns[0]].Properties.PolicyDocument.Statement
  const member = memberRoleOf(job)

  function isAllowed(call: RecordedCall): boolean {
    if (call.role === null) return allows(own, call)
    const { PolicyDocument } = stackIn(call.role.split(':')[4] ?? '')[`${job}Policy`].Properties
    return call.role.endsWith(`/${member.RoleName}`) && allows(PolicyDocument.Statement, call)
  }
  // Only Secrets Manager calls KMS, and only Pod Identity's sessions need TagSession.
  const grants = grantsOf(own).filter(({ action }) => !/^kms:|TagSession/.test(action))
  const { calls } = recorder
  return {
    denied: calls.filter((call) => !isAllowed(call)),
    unused: grants.filter(({ action, resource }) =>
      calls.every((call) => call.action !== action || !matches(resource, call.resource)),
    ),
  }
}

/** Returns the dimensions and the value of each metric in a log that an alarm's query selects. */
function seenBy(alarm: string, log: string): string[] {
  const [selection] = stack[alarm].Properties.Metrics[0].Expression.split('GROUP BY')
  const [metric, namespace, ...dimensions] = selection.match(/\w+(?=")/g)
  return log
    .trimEnd()
    .split('\n')
    .flatMap((line) => {
      const event = JSON.parse(line)
      const [{ Namespace, Dimensions, Metrics }] = event._aws.CloudWatchMetrics
      const isSelected =
        Namespace === namespace &&
        Dimensions.join() === dimensions.join() &&
        Metrics.some(({ Name }: { Name: string }) => Name === metric)
      return isSelected ? [...dimensions, metric].map((key) => event[key]).join(' ') : []
    })
}

function commandOf(job: Job): string {
  const { Command } = stack[`${job}Task`].Properties.ContainerDefinitions[0]
  return Command.slice(Command.indexOf('lockstep') + 1)
    .join(' ')
    .replace(/^rotate /, 'rotate:')
}

function commandOfUnit(job: string): string {
  const unit = readDeployFile(`systemd/lockstep-${job}.service`)
  return /^ExecStart=\/usr\/bin\/env lockstep (.*)/m.exec(unit)?.[1] ?? ''
}

async function succeed(line: string) {
  const ended = await run(line)
  if (ended.exitCode !== 0) throw new Error(`${line} failed:\n${ended.stderr}${ended.stdout}`)
  return ended
}

function lockUserIn(clusterId: string): Promise<unknown> {
  return fleet.fault('failures', '--count', '5', '--cluster', clusterId, '--user', 'CU:app_crypto')
}

/** Creates the admins' secrets and prod/pin with their passwords, and the others empty. */
async function createSecrets(account: string, region: string, names: string[]): Promise<void> {
  const credentials = { accessKeyId: `AKIA${account}`, secretAccessKey: 'simulated' }
  const client = new SecretsManagerClient({ ...accessTo(fleet, region), credentials })
  for (const Name of names) {
    let SecretString: string | undefined
    if (/^hsm-admin\/\w+$/.test(Name)) SecretString = ADMIN
    if (Name === 'prod/pin')
      SecretString = JSON.stringify({ username: 'app_crypto', password: OLD })
    await client.send(new CreateSecretCommand({ Name, SecretString }))
  }
}
