// The jobs of deploy/ on the simulator, set up as docs/production-ecs.md says. A second family,
// `signing`, is in another account, and has a secret outside hsm/. The first family's source uses
// the job's own role, and its destination the role of the job's account.
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals'
import { parse } from 'yaml'
import { systemClock } from '../../../src/core/io/clock.js'
import { run } from '../../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../../harness/in-process-utilities.js'
import { testWith } from '../../harness/installed.js'
import { spawnProgram } from '../../harness/lockstep.js'
import { accessTo, simulate } from '../../harness/simulator.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { allows, grantsOf, matches } from './iam.js'
import { readDeployFile } from './job.js'
import { containerOf, planJobs, type Resources, readPolicies, TOFU } from './module.js'
import { type RecordedCall, startRecorder } from './recorder.js'

const JOBS = ['check', 'rotate'] as const
type Job = (typeof JOBS)[number]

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
const newFolder = tempFolders()
let planned: Promise<Resources[]> | undefined
let restore: () => void

beforeAll(async () => {
  // This takes the keys for `rotate admin` out of their comments.
  const settings = parse(readDeployFile('lockstep.yaml').replace(/# (?=[\w-]+: )/g, ''))
  const ownRole = settings.defaults['role-arn']
  delete settings.defaults['role-arn']
  settings.families.payments.destinations = [{ cluster: `${EU}/${B}`, 'role-arn': ownRole }]
  settings.families.signing = {
    source: `${EU}/${C}`,
    users: ['app_crypto'],
    'admin-password': 'secretsmanager:hsm-admin/signing',
    state: 'secretsmanager:lockstep/signing',
    secret: 'prod/pin',
    'role-arn': `arn:aws:iam::${MEMBER}:role/lockstep-rotate`,
    'search-regions': [EU],
  }
  await writeFile(env.LOCKSTEP_FILE, JSON.stringify(settings))
  const example = readDeployFile('terraform/examples/ecs/main.tf')
  const names: string[] = JSON.parse(/secret_names += (.+)/.exec(example)?.[1] ?? '')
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
  testWith('tofu', 'both jobs may use KMS only through Secrets Manager', async () => {
    const { job_policies } = await policiesIn(HOME)
    for (const job of JOBS) {
      const statements = job_policies[job].filter(({ Action }) => String(Action).includes('kms:'))
      expect(statements).toMatchObject([
        { Condition: { StringLike: { 'kms:ViaService': 'secretsmanager.*.amazonaws.com' } } },
      ])
    }
  })

  testWith(
    'tofu',
    "a check can only describe the admin's secrets, even if other_secret_arns matches all",
    async () => {
      const { job_policies } = await policiesIn(HOME, [`arn:aws:secretsmanager:*:${HOME}:secret:*`])
      const actions = [...new Set(grantsOf(job_policies.check).map(({ action }) => action))]
      const names =
        readDeployFile('lockstep.yaml').match(/(?<=admin-\w+: secretsmanager:).+/g) ?? []
      for (const family of ['payments', 'hsm', 'lockstep', 'admin', 'state']) {
        const allowed = names.map((name) => {
          const resource = `arn:aws:secretsmanager:${EU}:${HOME}:secret:${name.replace('payments', family)}-AbC123`
          return actions.filter((action) => allows(job_policies.check, { action, resource }))
        })
        expect(allowed).toEqual(Array(2).fill(['secretsmanager:DescribeSecret']))
      }
    },
  )

  testWith(
    TOFU,
    "a check makes exactly the calls that its role and the other account's allow",
    async () => {
      recorder.calls.length = 0
      await succeed(await commandOf('check'))
      expect(await compareWithPolicies('check')).toEqual({ denied: [], unused: [] })
    },
  )

  testWith(
    TOFU,
    "changes make exactly the calls that their role and the other account's allow",
    async () => {
      recorder.calls.length = 0
      await succeed('rotate:admin payments --yes')
      jest.spyOn(systemClock, 'now').mockImplementation(() => Date.now() + 90 * 86_400_000)
      await succeed(await commandOf('rotate'))
      const { hsms } = await fleet.check('CU:app_crypto', OLD)
      expect(hsms.map(({ match }) => match)).toEqual([false, false, false])

      await lockUserIn(B)
      await succeed(`dr:failover payments --yes --lost ${US}`)
      await succeed(`dr:failback payments --yes`)
      // People use this role too, and the runbook tells them to check.
      await succeed(`check payments`)
      await succeed('repair signing --yes')
      expect(await compareWithPolicies('rotate')).toEqual({ denied: [], unused: [] })
    },
  )
})

describe("CloudWatch's alarms", () => {
  testWith(TOFU, 'each one finds its metric in a healthy check', async () => {
    const { stdout } = await succeed(await commandOf('check'))
    expect(await metricsSelectedBy('warning-not-ready', stdout)).toEqual([
      'payments 0',
      'signing 0',
    ])
    expect(await metricsSelectedBy('warning-keys', stdout)).toEqual(['payments 0', 'signing 0'])
    expect(await metricsSelectedBy('warning-failed-over', stdout)).toEqual([
      'payments 0',
      'signing 0',
    ])
    expect(await metricsSelectedBy('warning-check-missing', stdout)).toHaveLength(2)
    expect(await metricsSelectedBy('not-working', stdout)).toHaveLength(3)
    expect(await metricsSelectedBy('stopped', stdout)).toHaveLength(3)
  })

  testWith(TOFU, 'while a Region is lost, they see which of the others work', async () => {
    await fleet.fault('region-lost', '--region', US, '--fast')
    await lockUserIn(C)
    const { stdout } = await run(await commandOf('check'))
    await fleet.fault('region-lost', '--region', US, '--off')
    expect(await metricsSelectedBy('warning-not-ready', stdout)).toEqual([
      'payments 1',
      'signing 1',
    ])
    expect(await metricsSelectedBy('not-working', stdout)).toEqual([
      `payments ${EU} 1`,
      `signing ${EU} 0`,
    ])
  })

  testWith(TOFU, 'each rings for the bad value, and only check-missing for no data', async () => {
    const resources = await ecsJobs()
    const rules = Object.values(resources)
      .filter(({ alarm_name }) => alarm_name)
      .map((alarm) => [
        alarm.alarm_name,
        alarm.comparison_operator,
        alarm.threshold,
        alarm.treat_missing_data,
      ])
    expect(rules).toEqual([
      ['lockstep-not-working', 'LessThanThreshold', 1, 'ignore'],
      ['lockstep-stopped', 'GreaterThanOrEqualToThreshold', 1, 'ignore'],
      ['lockstep-warning-check-missing', 'LessThanThreshold', 1, 'breaching'],
      ['lockstep-warning-failed-over', 'GreaterThanOrEqualToThreshold', 86_400, 'ignore'],
      ['lockstep-warning-keys', 'GreaterThanOrEqualToThreshold', 1, 'ignore'],
      ['lockstep-warning-not-ready', 'GreaterThanOrEqualToThreshold', 1, 'ignore'],
    ])
  })

  testWith(
    TOFU,
    "job-failed rings if a rotation fails or can't start, but not if it loses a race",
    async () => {
      const { event_pattern } = (await ecsJobs())['aws_cloudwatch_event_rule lockstep-job-failed']
      expect(JSON.parse(event_pattern).detail).toEqual({
        group: ['family:lockstep-rotate'],
        lastStatus: ['STOPPED'],
        $or: [
          { containers: { exitCode: [{ 'anything-but': [0, 5] }] } },
          { stopCode: ['TaskFailedToStart'] },
        ],
      })
    },
  )
})

describe('systemd', () => {
  testWith(TOFU, 'the unit rotates with the command of the ECS task', async () => {
    expect(commandOfUnit('rotate')).toBe((await commandOf('rotate')).replace(':', ' '))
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
    const { ended } = spawnProgram('promtool', ['check', 'metrics'], { stdin })
    expect(await ended).toMatchObject({ exitCode: 0, stderr: '' })
  })
})

function policiesIn(account: string, otherSecrets = OTHER_SECRETS) {
  return readPolicies({
    account_id: account,
    region: account === HOME ? US : EU,
    other_secret_arns: otherSecrets,
    deployments: DEPLOYMENTS,
  })
}

/**
 * Returns the module's jobs and alarms on ECS. Planning takes long, so all tests share one plan.
 */
async function ecsJobs(): Promise<Resources> {
  planned ??= planJobs(await newFolder(), [{ slot: 1, interval: 30 }])
  const [resources = {}] = await planned
  return resources
}

/**
 * Returns the recorded calls that IAM would deny, and what the job's policy allows that none
 * needed.
 */
async function compareWithPolicies(job: Job) {
  const homePolicy = (await policiesIn(HOME)).job_policies[job]
  const memberPolicy = (await policiesIn(MEMBER)).job_policies[job]

  function isAllowed(call: RecordedCall): boolean {
    if (call.role === null || call.role === `arn:aws:iam::${HOME}:role/lockstep-${job}`)
      return allows(homePolicy, call)
    return call.role === `arn:aws:iam::${MEMBER}:role/lockstep-${job}` && allows(memberPolicy, call)
  }
  // Only Secrets Manager calls KMS, and these sessions have no tags and no source identity.
  const grants = grantsOf(homePolicy).filter(
    ({ action }) => !/^kms:|TagSession|SourceIdentity/.test(action),
  )
  const { calls } = recorder
  return {
    denied: calls.filter((call) => !isAllowed(call)),
    unused: grants.filter(({ action, resource }) =>
      calls.every((call) => call.action !== action || !matches(resource, call.resource)),
    ),
  }
}

/** Returns the dimensions and the value of each metric in a log that an alarm's query selects. */
async function metricsSelectedBy(alarm: string, log: string): Promise<string[]> {
  const { metric_query } = (await ecsJobs())[`aws_cloudwatch_metric_alarm lockstep-${alarm}`]
  const [selection] = metric_query[0].expression.split('GROUP BY')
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

async function commandOf(job: Job): Promise<string> {
  const { command } = containerOf(await ecsJobs(), job)
  return command
    .slice(command.indexOf('lockstep') + 1)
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
