// The module of deploy/terraform, with OpenTofu. moto accepts almost any value, so applying to it
// shows only that the resources fit together, and that nothing drifts.
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import {
  GetResourcePolicyCommand,
  GetSecretValueCommand,
  PutSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { afterEach, expect, jest } from '@jest/globals'
import { listenOnLoopback } from '../../aws/stand-ins.js'
import { testWith } from '../../harness/installed.js'
import { callMoto, type Moto, startMoto } from '../../harness/moto.js'
import { projectPath } from '../../harness/project.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { PASSWORDS, Workspace } from '../../harness/workspace.js'
import { allows } from './iam.js'
import { readDeployFile, runJob, runTool } from './job.js'
import {
  type Attributes,
  addressOf,
  containerOf,
  copyDeployFolder,
  initTofu,
  type Resources,
  TOFU,
} from './module.js'

/** The account that moto plays. */
const ACCOUNT = '123456789012'
const DEPLOYMENTS = [
  { region: 'us-east-1', cluster: 'cluster-aaaaaaaaaaa', slot: 1 },
  { region: 'eu-west-1', cluster: 'cluster-bbbbbbbbbbb', slot: 3 },
]

// Each command starts a provider of more than a gigabyte.
jest.setTimeout(900_000)

const newFolder = tempFolders()
let moto: Moto | undefined
afterEach(() => moto?.stop())

testWith('tofu', 'the module is formatted', async () => {
  await runTool('tofu', ['fmt', '-check', '-recursive', projectPath('deploy/terraform')])
})

testWith(
  TOFU,
  "the module's own tests pass, and the examples are valid, also in a cold Region without EKS",
  async () => {
    const deploy = await copyDeployFolder(await newFolder())
    const module = await initTofu(deploy, 'terraform')
    expect(await runTool('tofu', ['test', '-no-color'], { cwd: module })).toMatch(/ 0 failed/)
    const cold = join(deploy, 'terraform/examples/cold')
    await cp(join(deploy, 'terraform/examples/eks'), cold, { recursive: true })
    const locals = { region: 'eu-north-1', cluster_ids: [], eks_cluster: null }
    await writeFile(join(cold, 'override.tf.json'), JSON.stringify({ locals }))
    for (const example of ['eks', 'cold', 'systemd']) {
      const cwd = await initTofu(deploy, `terraform/examples/${example}`)
      expect(await runTool('tofu', ['validate', '-no-color'], { cwd })).not.toContain('Warning')
    }
  },
)

testWith(
  [...TOFU, 'moto_server'],
  'the example for ECS applies in two Regions, never drifts, and keeps the passwords if it is removed',
  async () => {
    moto = await startMoto()
    await using workspace = await Workspace.open('cloudhsm-cli')
    using clusters = await startClusterStandIn()
    const env = variablesFor(clusters.url)
    const deploy = await copyDeployFolder(await newFolder())
    const roots = await Promise.all(DEPLOYMENTS.map((deployment) => writeRoot(deploy, deployment)))
    function inEach(...args: string[]): Promise<string[]> {
      return Promise.all(roots.map((cwd) => runTool('tofu', [...args, '-no-color'], { cwd, env })))
    }

    // The first Region creates the account's roles.
    for (const cwd of roots) await runTool('tofu', ['apply', '-auto-approve'], { cwd, env })
    await inEach('plan', '-detailed-exitcode')
    const states = await Promise.all(roots.map(readState))
    for (const state of states) {
      expectAlarmsToNotify(state)
      expectOnlySchedulerToStartTasks(state)
    }
    expectEachRoleToHaveItsPolicy(states[0] ?? {})

    // The second Region's job rotates, with moto's secrets and the simulator's HSMs.
    for (const { region } of DEPLOYMENTS) {
      await putSecret(region, 'hsm-admin/payments', PASSWORDS.admin)
      await putSecret(region, 'hsm/payments/app_crypto', `app_crypto:${PASSWORDS.old}`)
    }
    const { command, environment } = containerOf(states[1] ?? {}, 'rotate')
    const job = await runJob(await newFolder(), ['entrypoint.sh', ...command], {
      ...workspace.fleet.env,
      AWS_ENDPOINT_URL_SECRETS_MANAGER: moto.endpoint,
      ...Object.fromEntries(environment.map(({ name, value }: Attributes) => [name, value])),
    })
    expect(job).toMatchObject({ exitCode: 0 })
    const password = await readPassword()
    const { hsms } = await workspace.fleet.check('CU:app_crypto', password)
    expect(password === PASSWORDS.old).toBe(false)
    expect(hsms.map(({ match }) => match)).toEqual([true, true])
    await inEach('plan', '-detailed-exitcode')
    await inEach('apply', '-refresh-only', '-auto-approve')
    expect(JSON.stringify(await Promise.all(roots.map(readState))).includes(password)).toBe(false)

    const [cwd = ''] = roots
    await expect(runTool('tofu', ['plan', '-destroy'], { cwd, env })).rejects.toThrow(
      'prevent_destroy',
    )
    using enforcer = await startPolicyEnforcer()
    await writeFile(join(cwd, 'main.tf'), 'provider "aws" { region = "us-east-1" }')
    await writeFile(join(cwd, 'override.tf.json'), '{}')
    const removal = runTool(
      'tofu',
      ['apply', '-auto-approve', '-target=module.lockstep.module.secrets'],
      {
        cwd,
        env: { ...env, AWS_ENDPOINT_URL_SECRETS_MANAGER: enforcer.url },
      },
    )
    await expect(removal).rejects.toThrow('AccessDeniedException')
    expect((await readPassword()) === password).toBe(true)
  },
)

testWith(
  [...TOFU, 'moto_server'],
  'the module fits a root with sensitive and unknown inputs, depends_on, and a statement for a secret',
  async () => {
    moto = await startMoto()
    using clusters = await startClusterStandIn()
    for (const id of ['cluster-aaaaaaaaaaa', 'cluster-ccccccccccc'])
      await createCluster('us-east-1', id)
    const deploy = await copyDeployFolder(await newFolder())
    await cp(projectPath('test/e2e/deploy/foreign-root.tf'), join(deploy, 'root/main.tf'))
    const cwd = await initTofu(deploy, 'root')
    function tofu(...args: string[]): Promise<string> {
      return runTool('tofu', [...args, '-no-color'], { cwd, env: variablesFor(clusters.url) })
    }
    const apply = ['apply', '-auto-approve', '-target=module.lockstep']

    await tofu('plan')
    await tofu(...apply)
    // A change to what the module depends on puts off all its lookups.
    const second = await tofu(...apply, '-var=network=second')
    expect(second.match(/.* be replaced.*/g)).toBeNull()
    const command = new GetResourcePolicyCommand({ SecretId: 'hsm/payments' })
    const { ResourcePolicy = '' } = await secretsIn('us-east-1').send(command)
    expect(JSON.parse(ResourcePolicy).Statement).toMatchObject([
      { Sid: 'KeepPasswords' },
      { Sid: 'Signer' },
    ])

    const state = await readState(cwd)
    const keys = ['hsm-admin', 'hsm'].map(
      (prefix) => state[`aws_secretsmanager_secret ${prefix}/payments`].kms_key_id,
    )
    expect(keys).toEqual(allOf(state, 'aws_kms_key').map(({ arn }) => arn))
    expect(allOf(state, 'aws_ecs_cluster')).toMatchObject([{ name: 'own' }])
    const valueFrom = state['aws_secretsmanager_secret client-key'].arn
    expect(containerOf(state, 'check').secrets).toEqual([
      { name: 'LOCKSTEP_CLIENT_KEY', valueFrom },
    ])
    const { Statement } = JSON.parse(state['aws_iam_role_policy execution'].policy)
    expect(
      allows(Statement, { action: 'secretsmanager:GetSecretValue', resource: valueFrom }),
    ).toBe(true)

    // The remaining cluster moves up in the list, and must keep its rule and its alarm.
    const fewer = ['-var=network=second', '-var=cluster_ids=["cluster-ccccccccccc"]']
    await tofu(...apply, ...fewer)
    await tofu('plan', '-detailed-exitcode', '-target=module.lockstep', ...fewer)
  },
)

function expectAlarmsToNotify(state: Resources): void {
  const topic = state['aws_sns_topic lockstep'].arn
  const alarms = allOf(state, 'aws_cloudwatch_metric_alarm')
  expect(alarms.map(({ alarm_actions }) => alarm_actions)).toEqual(Array(7).fill([topic]))
  expect(allOf(state, 'aws_cloudwatch_event_target')).toMatchObject([
    { rule: 'lockstep-job-failed', arn: topic },
  ])
}

/**
 * Checks that only the scheduler's role may start tasks. A task that could start the rotation's
 * task would become the HSMs' admin.
 */
function expectOnlySchedulerToStartTasks(state: Resources): void {
  const policies = [...allOf(state, 'aws_iam_policy'), ...allOf(state, 'aws_iam_role_policy')]
  const starters = policies.filter(({ policy }) => /RunTask|PassRole/.test(policy))
  expect(starters).toMatchObject([{ role: expect.stringMatching(/^lockstep-scheduler-/) }])
  const { assume_role_policy } = state[`aws_iam_role ${starters[0].role}`]
  expect(JSON.parse(assume_role_policy).Statement).toMatchObject([
    { Principal: { Service: 'scheduler.amazonaws.com' } },
  ])
}

function expectEachRoleToHaveItsPolicy(state: Resources): void {
  const attached = allOf(state, 'aws_iam_role_policy_attachment').map(
    ({ role, policy_arn }) => `${role} has ${policy_arn.split('/').at(-1)}`,
  )
  expect(attached.sort()).toEqual([
    'lockstep-check has lockstep-check-us-east-1',
    'lockstep-check-us-east-1 has lockstep-check-us-east-1',
    'lockstep-recovery has lockstep-hook-signer-us-east-1',
    'lockstep-recovery has lockstep-recovery-us-east-1',
    'lockstep-recovery has lockstep-rotate-us-east-1',
    'lockstep-rotate has lockstep-hook-signer-us-east-1',
    'lockstep-rotate has lockstep-rotate-us-east-1',
    'lockstep-rotate-us-east-1 has lockstep-hook-signer-us-east-1',
    'lockstep-rotate-us-east-1 has lockstep-rotate-us-east-1',
  ])
  for (const job of ['check', 'rotate']) {
    const { task_role_arn } = state[`aws_ecs_task_definition lockstep-${job}`]
    expect(task_role_arn).toBe(`arn:aws:iam::${ACCOUNT}:role/lockstep-${job}-us-east-1`)
  }
}

function allOf(state: Resources, type: string): Attributes[] {
  return Object.keys(state).flatMap((key) => (key.startsWith(`${type} `) ? [state[key]] : []))
}

async function readState(root: string): Promise<Resources> {
  const { resources } = JSON.parse(await readFile(join(root, 'terraform.tfstate'), 'utf8'))
  return Object.fromEntries(
    resources.flatMap(({ type, instances }: Attributes) =>
      instances.map(({ attributes }: Attributes) => [addressOf(type, attributes), attributes]),
    ),
  )
}

/** Copies the example for a Region, gives it that Region's values, and creates its cluster. */
async function writeRoot(deploy: string, { region, cluster, slot }: (typeof DEPLOYMENTS)[number]) {
  const path = `terraform/regions/${region}`
  await mkdir(join(deploy, path), { recursive: true })
  await writeFile(join(deploy, path, 'main.tf'), readDeployFile('terraform/examples/ecs/main.tf'))
  const vpcs = await call(region, 'ec2', 'Action=DescribeVpcs')
  const locals = {
    region,
    slot,
    cluster_ids: [cluster],
    vpc_id: /<vpcId>(.+?)</.exec(vpcs)?.[1],
    image: `${ACCOUNT}.dkr.ecr.${region}.amazonaws.com/lockstep@sha256:${'0'.repeat(64)}`,
    rotate_hour: 3,
    accounts: Object.fromEntries(DEPLOYMENTS.map((deployment) => [deployment.region, ACCOUNT])),
    create_account_roles: slot === 1,
  }
  await writeFile(join(deploy, path, 'override.tf.json'), JSON.stringify({ locals }))
  await createCluster(region, cluster)
  return initTofu(deploy, path)
}

/**
 * Creates what AWS would create with a cluster: its audit log, and a security group of its name.
 */
async function createCluster(region: string, cluster: string): Promise<void> {
  const logGroup = JSON.stringify({ logGroupName: `/aws/cloudhsm/${cluster}` })
  await call(region, 'logs', logGroup, 'Logs_20140328.CreateLogGroup')
  await call(region, 'ec2', `Action=CreateSecurityGroup&GroupName=${cluster}&GroupDescription=HSMs`)
}

function variablesFor(clustersUrl: string): Record<string, string> {
  return {
    AWS_ACCESS_KEY_ID: 'TEST',
    AWS_SECRET_ACCESS_KEY: 'TEST',
    AWS_ENDPOINT_URL: moto?.endpoint ?? '',
    AWS_ENDPOINT_URL_CLOUDHSM_V2: clustersUrl,
  }
}

/**
 * Starts a server that lists each cluster with the security group of its name. moto's clusters have
 * none.
 */
function startClusterStandIn() {
  return listenOnLoopback(
    createServer(async (request, response) => {
      const [ClusterId] = JSON.parse(await text(request)).Filters.clusterIds
      const region = DEPLOYMENTS.find(({ cluster }) => cluster === ClusterId)?.region ?? 'us-east-1'
      const groups = await call(
        region,
        'ec2',
        `Action=DescribeSecurityGroups&GroupName.1=${ClusterId}`,
      )
      const SecurityGroup = /<groupId>(.+?)</.exec(groups)?.[1]
      response.end(JSON.stringify({ Clusters: [{ ClusterId, SecurityGroup, State: 'ACTIVE' }] }))
    }),
  )
}

/**
 * Starts a proxy that refuses what a secret's policy denies at that moment. moto ignores that
 * policy.
 */
function startPolicyEnforcer() {
  return listenOnLoopback(
    createServer(async (request, response) => {
      const target = String(request.headers['x-amz-target'])
      const body = await text(request)
      const command = new GetResourcePolicyCommand({ SecretId: JSON.parse(body).SecretId })
      const { ResourcePolicy = '{}' } = await secretsIn('us-east-1').send(command)
      const isDenied = (JSON.parse(ResourcePolicy).Statement ?? []).some(
        ({ Effect, Action }: Attributes) =>
          Effect === 'Deny' && Action === target.replace('.', ':'),
      )
      if (isDenied) response.writeHead(400).end('{"__type": "AccessDeniedException"}')
      else response.end(await call('us-east-1', 'secretsmanager', body, target))
    }),
  )
}

function call(region: string, service: string, body: string, target = ''): Promise<string> {
  return callMoto(moto as Moto, { region, service, target }, body)
}

function secretsIn(region: string): SecretsManagerClient {
  const credentials = { accessKeyId: 'TEST', secretAccessKey: 'TEST' }
  return new SecretsManagerClient({ region, endpoint: moto?.endpoint ?? '', credentials })
}

async function putSecret(region: string, SecretId: string, SecretString: string): Promise<void> {
  await secretsIn(region).send(new PutSecretValueCommand({ SecretId, SecretString }))
}

async function readPassword(): Promise<string> {
  const command = new GetSecretValueCommand({ SecretId: 'hsm/payments/app_crypto' })
  const { SecretString = '' } = await secretsIn('us-east-1').send(command)
  return SecretString.replace('app_crypto:', '')
}
