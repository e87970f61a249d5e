import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect } from '@jest/globals'
import type { Ended } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { type Accounts, startAccounts } from './accounts.js'
import {
  type Document,
  deployFile,
  documentsIn,
  stackOf,
  testNeeding,
  valuesOf,
  variablesIn,
} from './files.js'
import { type Job, runJob } from './sandbox.js'
import { exited, runSchedule } from './state-machine.js'

const newFolder = tempFolders()
let accounts: Accounts
beforeEach(async () => {
  accounts = await startAccounts()
})
afterEach(() => accounts.stop())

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
    files: {},
    program: `${/--prefix (\S+)/.exec(dockerfile)?.[1]}/bin/lockstep`,
  }
}

/** Shows the messages if the exit code is wrong. */
const expectExit = ({ exitCode, stderr }: Ended, expected: number) =>
  expect([exitCode, exitCode === expected ? '' : stderr]).toEqual([expected, ''])

testNeeding('bwrap', 'tini')(
  "the CronJob's pod pauses at SIGTERM, and its next pod completes the rotation",
  async () => {
    const [, cronJob] = documentsIn(deployFile('cronjob.yaml'))
    const [{ args, volumeMounts }] = cronJob.spec.jobTemplate.spec.template.spec.containers
    const volumes = volumeMounts.map(({ mountPath }: Document) => mountPath)

    let isStopping = false
    // The bake time keeps the first pod from finishing before the signal.
    const stopped = await runJob(
      container([...args, '--bake-time=1h'], volumes),
      accounts,
      (stderr, pid) => {
        if (!isStopping && stderr.includes('login succeeded'))
          isStopping = process.kill(pid, 'SIGTERM')
      },
    )
    expectExit(stopped, 4)
    expect(stopped.json.error.code).toBe('INTERRUPTED')

    const resumed = await runJob(container(args, volumes), accounts)
    expectExit(resumed, 0)
    expect(resumed.json).toMatchObject({
      rotationId: stopped.json.rotationId,
      outcome: 'completed',
    })
    expect(await accounts.inUse()).toEqual(ROTATED)
  },
)

testNeeding(
  'bwrap',
  'tini',
  'validators',
)("the schedule's task rotates once, although it runs twice", async () => {
  const [{ MountPoints }] = stackOf(deployFile('scheduler.yaml')).Task.ContainerDefinitions
  const volumes = MountPoints.map(({ ContainerPath }: Document) => ContainerPath)
  for (const _ of ['due', 'not due']) {
    const tasks: Ended[] = []
    const problems = await runSchedule(['payments'], async (command) => {
      const ended = await runJob(container(command, volumes), accounts)
      tasks.push(ended)
      if (ended.exitCode !== 0) throw exited(ended.exitCode ?? 137)
    })
    for (const task of tasks) expectExit(task, 0)
    expect(problems).toBeNull()
    expect(await accounts.inUse()).toEqual(ROTATED)
  }
})

testNeeding('bwrap')(
  'the systemd service rotates with the AWS credentials that it loads, and notifies',
  async () => {
    const credentials = '/run/credentials/lockstep@payments.service'
    const unit = deployFile('lockstep@.service')
      .replaceAll('%i', 'payments')
      .replaceAll('%S', '/var/lib')
      .replaceAll('%d', credentials)
    const setting = (name: string) => valuesOf(unit, `${name}=`).at(-1) ?? ''
    const file = join(await newFolder(), 'aws-credentials')
    const keys = Object.entries(accounts.credentials).map(
      ([name, value]) => `${name.toLowerCase()} = ${value}\n`,
    )
    writeFileSync(file, `[default]\n${keys.join('')}`)
    const job = {
      command: setting('ExecStart').split(' '),
      env: { PATH: '/usr/local/bin:/usr/bin', ...variablesIn(valuesOf(unit, 'Environment=')) },
      uid: '999',
      workingFolder: '/',
      writable: [`/var/lib/${setting('StateDirectory')}`],
      files: { [`${credentials}/${setting('LoadCredential').split(':')[0]}`]: file },
      program: '/usr/local/bin/lockstep',
    }
    const ended = await runJob(job, accounts)
    expectExit(ended, 0)
    expect(ended.stderr).not.toContain("didn't confirm")
    expect(await accounts.inUse()).toEqual(ROTATED)
    const { messages = [] } = await accounts.fleet.state()
    expect(messages.map(({ attributes }) => attributes['event'])).toEqual(['started', 'completed'])
  },
)
