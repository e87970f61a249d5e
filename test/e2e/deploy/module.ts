// Asks OpenTofu what the module of deploy/terraform would create. Nothing here needs AWS or moto.
import { existsSync, realpathSync } from 'node:fs'
import { cp, mkdir, symlink, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { projectPath } from '../../harness/project.js'
import type { Statement } from './iam.js'
import { CA_CERTIFICATE, readDeployFile, runTool } from './job.js'

const PROVIDER = 'terraform-provider-aws'

/** The programs that a plan needs. */
export const TOFU = ['tofu', PROVIDER]

/** The attributes of a resource in Terraform's state or plan. */
export type Attributes = ReturnType<typeof JSON.parse>

/** Resources under keys such as `aws_sns_topic lockstep`, as `addressOf` makes them. */
export type Resources = Record<string, Attributes>

/** The statements of each document in modules/policies. */
interface Policies {
  readonly job_policies: Record<'check' | 'rotate', Statement[]>
  readonly account_trust: Record<'check' | 'rotate' | 'recovery', Statement[]>
  readonly caller_policies: Record<'checker' | 'host' | 'operator', Statement[]>
  readonly recovery: Statement[]
}

/** Evaluates modules/policies with these inputs. That needs only `tofu`, and no provider. */
export async function readPolicies(inputs: Record<string, string | object>): Promise<Policies> {
  const flags = Object.entries(inputs).map(
    ([name, value]) => `-var=${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  )
  const printed = await runTool('tofu', ['console', ...flags], {
    cwd: projectPath('deploy/terraform/modules/policies'),
    stdin: 'base64encode(jsonencode(local.documents))',
  })
  return JSON.parse(atob(JSON.parse(printed)))
}

/**
 * Plans modules/ecs-jobs once for each choice, with the mock of AWS from the module's own tests.
 * @param folder must be empty
 * @param choices each have a slot, and the minutes between two checks
 */
export async function planJobs(
  folder: string,
  choices: readonly { slot: number; interval: number }[],
): Promise<Resources[]> {
  const deploy = await copyDeployFolder(folder)
  const root = join(deploy, 'terraform/plan')
  await mkdir(root)
  await cp(join(deploy, 'terraform/versions.tf'), join(root, 'versions.tf'))
  const calls = choices.map(({ slot, interval }, at) => [`jobs_${at}`, jobsCall(slot, interval)])
  await writeFile(join(root, 'main.tf.json'), JSON.stringify({ module: Object.fromEntries(calls) }))
  const [mock] = readDeployFile('terraform/tests/module.tftest.hcl').split(/^run /m)
  await writeFile(join(root, 'plan.tftest.hcl'), `${mock}run "plan" { command = plan }`)

  const cwd = await initTofu(deploy, 'terraform/plan')
  const printed = await runTool('tofu', ['test', '-json', '-verbose'], { cwd })
  const messages = printed
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  const changes: Attributes[] = messages.find(({ type }) => type === 'test_plan').test_plan
    .resource_changes
  return calls.map(([name]) =>
    Object.fromEntries(
      changes
        .filter(({ module_address }) => module_address === `module.${name}`)
        .map(({ type, change }) => [addressOf(type, change.after), change.after]),
    ),
  )
}

/** Names a resource by its type and its name in AWS, or else its ID. */
export function addressOf(type: string, { name, alarm_name, family, id }: Attributes): string {
  return `${type} ${name ?? alarm_name ?? family ?? id}`
}

/** Returns the definition of a job's only container. */
export function containerOf(resources: Resources, job: string): Attributes {
  return JSON.parse(resources[`aws_ecs_task_definition lockstep-${job}`].container_definitions)[0]
}

/**
 * Copies deploy/ into an empty folder as docs/production.md says, and adds a folder of plugins
 * that has the installed provider.
 */
export async function copyDeployFolder(deploy: string): Promise<string> {
  await cp(projectPath('deploy'), deploy, { recursive: true })
  await writeFile(join(deploy, 'customerCA.crt'), CA_CERTIFICATE)
  const links = (process.env['PATH'] ?? '').split(':').map((folder) => join(folder, PROVIDER))
  // The program is in the folder VERSION/PLATFORM.
  const platform = dirname(realpathSync(links.find(existsSync) ?? ''))
  const version = join(
    deploy,
    'plugins/registry.opentofu.org/hashicorp/aws',
    basename(dirname(platform)),
  )
  await mkdir(version, { recursive: true })
  await symlink(platform, join(version, basename(platform)))
  return deploy
}

/** Runs `tofu init` in a root within such a copy, and returns that root's full path. */
export async function initTofu(deploy: string, path: string): Promise<string> {
  const cwd = join(deploy, path)
  await runTool('tofu', ['init', `-plugin-dir=${join(deploy, 'plugins')}`], { cwd })
  return cwd
}

function jobsCall(slot: number, interval: number): object {
  const role = 'arn:aws:iam::111122223333:role/lockstep'
  return {
    source: '../modules/ecs-jobs',
    name: 'lockstep',
    region: 'us-east-1',
    create_cluster: true,
    task_role_arns: { check: `${role}-check-us-east-1`, rotate: `${role}-rotate-us-east-1` },
    topic_arn: 'arn:aws:sns:us-east-1:111122223333:lockstep',
    iam_path: '/',
    permissions_boundary_arn: null,
    tags: {},
    jobs: {
      slot,
      check_interval_minutes: interval,
      rotate_hour: 3,
      image: 'example.com/lockstep:1',
      settings: 'families:',
      ca_certificate: CA_CERTIFICATE,
      subnet_ids: ['subnet-0aaa'],
      security_group_ids: ['sg-0aaa'],
      client_tls: null,
      cluster_arn: [],
      cpu: 1024,
      memory: 4096,
      environment: {},
      log_retention_days: 400,
      log_kms_key_arn: null,
    },
  }
}
