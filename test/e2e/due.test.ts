import { execFile } from 'node:child_process'
import { readFile, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import {
  GetSecretValueCommand,
  PutSecretValueCommand,
  ReplicateSecretToRegionsCommand,
} from '@aws-sdk/client-secrets-manager'
import { expect, test } from '@jest/globals'
import type { ClusterId } from '../../src/common/ids.js'
import { machineLocks } from '../../src/locks/machine-locks.js'
import { secretsClient } from '../helpers/application.js'
import { testFamily } from '../helpers/families.js'
import { lockTables } from '../helpers/lock-tables.js'
import { projectPath } from '../helpers/lockstep.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { endOf } from '../helpers/site.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const families = {
  behind: testFamily('behind'),
  blocked: testFamily('blocked'),
  cron: testFamily('cron'),
  fresh: testFamily('fresh'),
  idle: testFamily('idle'),
  skip: testFamily('skip'),
  undone: testFamily('undone'),
  wrong: testFamily('wrong'),
}
const fleet = sharedFleet(families, {
  secrets: [
    'hsm/behind',
    'hsm/blocked',
    'hsm/cron',
    'hsm/fresh',
    'hsm/idle',
    'hsm/skip',
    'hsm/pair',
    'hsm/undone',
    'hsm/wrong',
  ],
})
const tables = lockTables()

const DUE = ['rotate', 'start', 'payments', '--due', '--yes', '--json']

/**
 * A workplace whose `lockstep.yaml` has the family `payments`, and `others` that differ from it.
 */
const job = async (name: keyof typeof families, others: Record<string, object> = {}) => {
  const place = await fleet.at(name)
  const { source, destination } = families[name]
  const common = {
    ...{
      source,
      destination: [destination],
      region: ['us-east-1', 'eu-west-1'],
      user: ['CU:app_crypto'],
    },
    ...{
      admin: 'admin',
      'admin-password': 'env:ADMIN',
      'current-password': 'env:OLD',
      'new-password': 'generate',
    },
    store: `secretsmanager:hsm/${name}`,
  }
  const payments = { every: '90d', notify: ['command:echo >> notified'] }
  const entries = Object.entries({ payments, ...others }).map(([family, own]) => [
    family,
    { ...common, ...own },
  ])
  await place.write(
    'lockstep.yaml',
    JSON.stringify({ version: 1, families: Object.fromEntries(entries) }),
  )
  return place
}

test('the cron line of docs/schedule.md needs doctor once, and rotates once in ten runs', async () => {
  const place = await job('cron')
  const refused = await place.run(DUE)
  expect([refused.exitCode, refused.json.error.code]).toEqual([3, 'STATE_NOT_PREPARED'])
  await place.run(refused.json.error.next.at(-1).command.split(' ').slice(1))

  const first = await place.run(DUE)
  expect(endOf(first)).toBe('0 completed')
  const traces = async () => [
    await place.kept(),
    await place.hsmStates({ counters: true }),
    await readFile(join(place.folder, 'notified'), 'utf8'),
  ]
  const before = await traces()
  for (let run = 2; run < 10; run++) {
    const again = await place.run(DUE)
    expect(endOf(again)).toBe('0 not-due')
    expect(Object.keys(again.json)).toEqual(expect.arrayContaining(Object.keys(first.json)))
  }

  const [, line = ''] =
    /^\S+ \S+ \* \* \* (.*)$/m.exec(await readFile(projectPath('docs/schedule.md'), 'utf8')) ?? []
  await symlink(projectPath('bin/run.js'), join(place.folder, 'lockstep'))
  const env = { ...place.env, PATH: `${place.folder}:${process.env['PATH']}` }
  expect(await promisify(execFile)('sh', ['-c', line], { cwd: place.folder, env })).toEqual({
    stdout: '',
    stderr: '',
  })
  expect(await readFile(join(place.stateDir, 'log'), 'utf8')).toMatch(
    /^payments isn't due until \d{4}-/,
  )
  expect(await traces()).toEqual(before)
})

test('in fresh containers with --lock, a wrong admin password costs one failed login, and the advice helps', async () => {
  const place = await job('fresh')
  const { AWS_ENDPOINT_URL_DYNAMODB = '' } = tables.env
  const shared = { AWS_ENDPOINT_URL_DYNAMODB, LOCKSTEP_LOCK: `dynamodb:${await tables.create()}` }
  const container = (name: string, env = {}) => ({
    env: { ...shared, LOCKSTEP_STATE_DIR: join(place.folder, name), ...env },
  })
  await place.run(DUE, container('1', { ADMIN: 'TEST-wrong-1' }))
  const second = await place.run(DUE, container('2', { ADMIN: 'TEST-wrong-1' }))
  expect(endOf(second)).toBe('3 refused ADMIN_LOGIN_FAILED')
  const failures = (await place.hsmStates()).flatMap(({ users }) =>
    users.map((user) => user.failures),
  )
  expect(failures.filter(Boolean)).toEqual([1])

  const advised = second.json.error.next[0].command.split(' ').slice(1)
  expect((await place.run(advised, container('3'))).exitCode).toBe(0)
})

test('a --due that a lock or a pause blocks notifies once in each run', async () => {
  const place = await job('blocked')
  await place.run(['doctor'])
  const whileLocked = async () => {
    const clusterId = families.blocked.source.split('/').at(-1) as ClusterId
    const held = await machineLocks(join(place.stateDir, 'locks')).acquire([clusterId], null)
    const notified = await place.write('notified', '')
    const { exitCode } = await place.run(DUE)
    await held.release()
    return [exitCode, await readFile(notified, 'utf8')]
  }
  expect(await whileLocked()).toEqual([5, '\n'])
  await place.run(['rotate', 'start', 'payments', '--yes', '--pause-before=canary'])
  expect(await whileLocked()).toEqual([5, '\n'])
  const notified = await place.write('notified', '')
  expect([(await place.run(DUE)).exitCode, await readFile(notified, 'utf8')]).toEqual([4, '\n'])
})

test.each([
  ['--due', 'FLAG_MISSING'],
  ['timeless --due', 'FLAG_MISSING'],
  ['payments --due --retry', 'USAGE'],
  ['payments --due --new-password store:abc', 'USAGE'],
])('rotate start %s is a usage error', async (words, code) => {
  const place = await job('idle', { timeless: {} })
  const { exitCode, json } = await place.run(['rotate', 'start', ...words.split(' '), '--json'])
  expect([exitCode, json.error.code]).toEqual([2, code])
})

test("a person's secret that names the second alternating user has an age for --due", async () => {
  const client = secretsClient(fleet.running)
  const SecretString = JSON.stringify({ username: 'app_batch', password: 'TEST-person-1' })
  await client.send(new PutSecretValueCommand({ SecretId: 'hsm/pair', SecretString }))
  client.destroy()
  const user = ['CU:app_crypto', 'CU:app_batch']
  const place = await job('idle', {
    payments: { every: '90d', store: 'secretsmanager:hsm/pair', user, alternate: true },
  })
  await place.run(['doctor'])
  expect(endOf(await place.run(DUE))).toBe('0 not-due')
})

test('--due exits with 6 if it skips a Region', async () => {
  const place = await job('skip')
  await place.run(['doctor'])
  expect(endOf(await place.run([...DUE, '--skip=eu-west-1']))).toBe('6 completed HSMS_SKIPPED')
})

test('after a rollback without a changed Region, every host gets its password, and --due exits 6 and notifies', async () => {
  const place = await job('behind', {
    payments: { every: '90d', notify: ['command:cat > notified'] },
  })
  const cluster = families.behind.source
  await place.run([
    'rotate',
    'start',
    'payments',
    '--yes',
    '--pause-before=canary',
    '--new-password=env:NEW',
  ])
  await place.run(['rotate', 'rollback', 'payments', `--skip=${cluster}`])

  const otherHost = { env: { LOCKSTEP_STATE_DIR: join(place.folder, 'other') } }
  const copy = await place.run(
    ['store', 'get', 'payments', `--cluster=${cluster}`, '--to=file:pin', '--json'],
    otherHost,
  )
  expect(copy.json).toMatchObject({ candidate: 1, candidates: 2, isCurrent: false })
  expect(await readFile(join(place.folder, 'pin'), 'utf8')).toBe(NEW_PASSWORD)

  await place.run(['doctor', 'payments'], otherHost)
  expect(endOf(await place.run(DUE, otherHost))).toBe('6 refused CLUSTERS_BEHIND')
  expect(JSON.parse(await readFile(join(place.folder, 'notified'), 'utf8'))).toMatchObject({
    event: 'needs-attention',
    exitCode: 6,
  })
})

test('--due exits with 6 and notifies about a failed replica and a changed secret, due or not', async () => {
  const notify = ['command:cat > notified']
  const place = await job('wrong', {
    payments: { every: '90d', notify },
    due: { every: '0s' },
  })
  const client = secretsClient(fleet.running)
  const SecretId = 'hsm/wrong'
  const AddReplicaRegions = [{ Region: 'eu-west-1' }]
  await client.send(new ReplicateSecretToRegionsCommand({ SecretId, AddReplicaRegions }))
  await place.run(['doctor'])
  expect(endOf(await place.run(DUE))).toBe('0 completed')
  const endings = async () => [
    endOf(await place.run(DUE)),
    endOf(await place.run(DUE.with(2, 'due'))),
  ]

  await fleet.fault('replica-failed', '--region', 'eu-west-1')
  expect(await endings()).toEqual(['6 not-due REPLICA_NOT_IN_SYNC', '6 REPLICA_NOT_IN_SYNC'])
  await fleet.fault('replica-failed', '--region', 'eu-west-1', '--off')

  const stored = await client.send(new GetSecretValueCommand({ SecretId }))
  const edited = { ...JSON.parse(stored.SecretString ?? ''), pin: 'app_crypto:TEST-other-tool-1' }
  await client.send(new PutSecretValueCommand({ SecretId, SecretString: JSON.stringify(edited) }))
  expect(await endings()).toEqual(['6 not-due SECRET_KEYS_DISAGREE', '6 SECRET_KEYS_DISAGREE'])

  const SecretString = JSON.stringify({ username: 'app_crypto', password: 'TEST-other-tool-1' })
  await client.send(new PutSecretValueCommand({ SecretId, SecretString }))
  client.destroy()
  expect(await endings()).toEqual(['6 not-due SECRET_CHANGED', '6 SECRET_CHANGED'])
  expect(JSON.parse(await readFile(join(place.folder, 'notified'), 'utf8'))).toMatchObject({
    event: 'needs-attention',
    text: expect.stringContaining('lockstep repair payments'),
  })
})

test('after a rollback, --due and check name the rotation that a person must start', async () => {
  const place = await job('undone')
  await place.run(['doctor'])
  await place.run([...DUE, '--pause-before=source'])
  await place.run(['rotate', 'rollback', 'payments'])
  const next = [{ command: 'lockstep rotate start payments' }]

  const held = await place.run(DUE)
  expect(held.exitCode).toBe(6)
  expect(held.json.error).toMatchObject({ code: 'LAST_ROLLED_BACK', next })
  const { json } = await place.run(['check', 'payments', '--json'])
  expect(json.families[0].findings[0]).toMatchObject({
    code: 'SCHEDULE_ON_HOLD',
    severity: 'error',
    next,
  })
})
