import { spawnSync } from 'node:child_process'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect } from '@jest/globals'
import { type Ended, projectPath } from '../helpers/lockstep.js'
import { startReceiver } from '../helpers/receiver.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { type Accounts, startAccounts } from './accounts.js'
import { ringingAlarms } from './cloudwatch.js'
import {
  type Document,
  deployFile,
  documentsIn,
  testNeeding,
  valuesOf,
  variablesIn,
} from './files.js'
import { CHECK_ROLE } from './policies.js'
import { type Job, runJob } from './sandbox.js'
import { runSchedule, taskError } from './state-machine.js'

const newFolder = tempFolders()
let accounts: Accounts
beforeEach(async () => {
  accounts = await startAccounts()
})
afterEach(async () => {
  await accounts.stop()
  // A check only tries the admins' store, and accepts a denial.
  const unexpected = accounts.denied.filter(
    ({ role, resource }) => role !== CHECK_ROLE || !resource.includes(':hsm-admin/payments/'),
  )
  expect(unexpected).toEqual([])
})

const ROTATED = { username: 'app_b', accepted: [true, true, true, true] }

/** The Dockerfile's image with these arguments and volumes. */
const container = (args: readonly string[], writable: readonly string[]): Job => {
  const dockerfile = deployFile('Dockerfile')
  const last = (instruction: string) => valuesOf(dockerfile, `${instruction} `).at(-1) ?? ''
  const [uid = ''] = last('USER').split(':')
  expect(Number(uid)).toBeGreaterThan(0)
  return {
    command: [...JSON.parse(last('ENTRYPOINT')), ...args],
    env: { ...variablesIn(valuesOf(dockerfile, 'ENV ')), ...accounts.credentials },
    uid,
    workingFolder: last('WORKDIR'),
    writable,
    files: { '/usr/local/bin/entrypoint.sh': projectPath('deploy/entrypoint.sh') },
    program: `${/--prefix (\S+)/.exec(dockerfile)?.[1]}/bin/lockstep`,
  }
}

/** Shows the messages if the exit code is wrong. */
const expectExit = ({ exitCode, stderr }: Ended, expected: number) =>
  expect([exitCode, exitCode === expected ? '' : stderr]).toEqual([expected, ''])

/** Runs a job that checks, and makes sure that it needed only the check's role. */
const runCheck = async (job: Job): Promise<Ended> => {
  const before = accounts.calls.length
  const ended = await runJob(job, accounts)
  const roles = accounts.calls.slice(before).map(({ role, resource }) => role ?? resource)
  expect([...new Set(roles)]).toEqual([CHECK_ROLE])
  return ended
}

type Runner = (job: Job) => Promise<Ended>

/** One run of each container in the sandbox is enough. */
const runOutside: Runner = ({ command }) => accounts.run(command.slice(1).join(' '))

const expectReady = (metrics: string) => {
  expect(metrics).toContain('lockstep_ready{family="payments"} 1\n')
  const linted = spawnSync('promtool', ['check', 'metrics'], { input: metrics, encoding: 'utf8' })
  expect([linted.status, linted.stderr]).toEqual([0, ''])
}

/** The pod of a CronJob, with more arguments or other variables. */
const pod = (name: string, more: { args?: string[]; env?: Job['env'] } = {}): Job => {
  const cronJob = documentsIn(deployFile('cronjob.yaml')).find(
    ({ kind, metadata }) => kind === 'CronJob' && metadata.name === name,
  )
  const [{ command, args, volumeMounts }] = cronJob.spec.jobTemplate.spec.template.spec.containers
  const volumes = volumeMounts.map(({ mountPath }: Document) => mountPath)
  const job = container([...args, ...(more.args ?? [])], volumes)
  return {
    ...job,
    ...(command && { command: [...command, ...args] }),
    env: { ...job.env, ...more.env },
  }
}

testNeeding(
  'bwrap',
  'tini',
  'curl',
  'promtool',
)(
  'a pod pauses at SIGTERM, the next completes the rotation, and the check pushes its metrics',
  async () => {
    let isStopping = false
    // The bake time keeps the first pod from finishing before the signal.
    const stopped = await runJob(
      pod('lockstep-rotate', { args: ['--bake-time=1h', '--json'] }),
      accounts,
      (stderr, pid) => {
        if (!isStopping && stderr.includes('login succeeded'))
          isStopping = process.kill(pid, 'SIGTERM')
      },
    )
    expectExit(stopped, 4)
    const [{ error, rotationId }] = stopped.json.families
    expect(error.code).toBe('INTERRUPTED')

    const resumed = await runOutside(pod('lockstep-rotate', { args: ['--json'] }))
    expectExit(resumed, 0)
    expect(resumed.json.families).toMatchObject([{ rotationId, outcome: 'completed' }])
    expect(await accounts.inUse()).toEqual(ROTATED)

    await using gateway = await startReceiver()
    expectExit(await runCheck(pod('lockstep-check', { env: { PUSHGATEWAY: gateway.url } })), 0)
    expect(gateway.received).toMatchObject([{ method: 'PUT', path: '/metrics/job/lockstep' }])
    expectReady(String(gateway.received[0]?.body))
  },
)

const task = ({ Command, MountPoints }: Document): Job =>
  container(
    Command,
    MountPoints.map(({ ContainerPath }: Document) => ContainerPath),
  )

/** Runs the check's schedule, and returns the alarms that ring because of its log. */
const alarmsAfterCheck = async (run: Runner): Promise<string[]> => {
  const tasks: Job[] = []
  await runSchedule('CheckSchedule', async (definition) => void tasks.push(task(definition)))
  const { stdout, stderr } = await run(tasks[0] as Job)
  expect(stderr).toMatch(/payments is(n't)? ready/)
  return ringingAlarms(stdout.trim().split('\n'), Date.now())
}

testNeeding(
  'bwrap',
  'tini',
  'validators',
)('a family that was never rotated rings, until the daily task has rotated it once', async () => {
  const mtls = await newFolder()
  const runWithKey: Runner = (job) => {
    const env = { ...job.env, HSM_CLIENT_KEY: 'TEST\nkey' }
    return runJob({ ...job, env, shared: { '/etc/lockstep/mtls': mtls } }, accounts)
  }
  expect(await alarmsAfterCheck(runOutside)).toContain('lockstep-overdue payments')
  // The second run isn't due.
  for (const run of [runWithKey, runOutside]) {
    const failure = await runSchedule('RotateSchedule', async (definition) => {
      const { exitCode, stderr } = await run(task(definition))
      if (exitCode !== 0) throw taskError(stderr)
    })
    expect(failure).toBeNull()
    expect(await accounts.inUse()).toEqual(ROTATED)
  }
  expect(await alarmsAfterCheck(runCheck)).toEqual([])
  expect(readFileSync(join(mtls, 'client.key'), 'utf8')).toBe('TEST\nkey\n')
  expect(statSync(join(mtls, 'client.key')).mode & 0o777).toBe(0o600)
})

/** What systemd makes of a unit. It has the AWS credentials in a file. */
const service = async (name: string): Promise<Job> => {
  const credentials = `/run/credentials/${name}`
  const unit = deployFile(name)
    .replaceAll('%S', '/var/lib')
    .replaceAll('%C', '/var/cache')
    .replaceAll('%d', credentials)
  const setting = (key: string) => valuesOf(unit, `${key}=`).at(-1) ?? ''
  const file = join(await newFolder(), 'aws-credentials')
  const keys = Object.entries(accounts.credentials).map(
    ([key, value]) => `${key.toLowerCase()} = ${value}\n`,
  )
  writeFileSync(file, `[default]\n${keys.join('')}`)
  const cache = setting('CacheDirectory')
  return {
    command: ['/bin/sh', '-c', `umask ${setting('UMask')}; exec ${setting('ExecStart')}`],
    env: { PATH: '/usr/local/bin:/usr/bin', ...variablesIn(valuesOf(unit, 'Environment=')) },
    uid: '999',
    workingFolder: '/',
    writable: [`/var/lib/${setting('StateDirectory')}`],
    shared: cache === '' ? {} : { [`/var/cache/${cache}`]: await newFolder() },
    files: { [`${credentials}/${setting('LoadCredential').split(':')[0]}`]: file },
    program: '/usr/local/bin/lockstep',
  }
}

testNeeding('bwrap', 'promtool')(
  "one service rotates and notifies, and the other's file stays green only while it can check",
  async () => {
    const ended = await runJob(await service('lockstep-rotate.service'), accounts)
    expectExit(ended, 0)
    expect(ended.stdout).toMatch(/^payments +completed/m)
    expect(ended.stderr).not.toContain("didn't confirm")
    expect(await accounts.inUse()).toEqual(ROTATED)
    const { messages = [] } = await accounts.fleet.state()
    expect(messages.map(({ attributes }) => attributes['event'])).toEqual(['started', 'completed'])

    const check = await service('lockstep-check.service')
    const file = join(check.shared?.['/var/cache/lockstep-check'] ?? '', 'lockstep.prom')
    expectExit(await runCheck(check), 0)
    expectReady(readFileSync(file, 'utf8'))
    expect(statSync(file).mode & 0o777).toBe(0o644)

    const broken = join(await newFolder(), 'lockstep.yaml')
    writeFileSync(broken, 'families: [')
    const files = { ...check.files, '/etc/lockstep/lockstep.yaml': broken }
    expectExit(await runJob({ ...check, files }, accounts), 2)
    expect(readFileSync(file, 'utf8')).toMatch(/\nlockstep_check_families 0\n$/)
  },
)
