import { chmod, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals'
import { generate } from 'selfsigned'
import type { NextStep } from '../../src/cli/error-report.js'
import type { Checked, CheckId } from '../../src/doctor/run-checks.js'
import { clusterCertificate } from '../../src/simulator/fleet/cluster-certificate.js'
import { testFamily } from '../helpers/families.js'
import { startLockTables } from '../helpers/lock-tables.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { lockstepOnTerminal } from '../helpers/terminal.js'
import type { Workplace } from '../helpers/workplace.js'

const FAMILIES = { well: testFamily('well', { source: 2 }), late: testFamily('late') }
const { source: SOURCE, destination: DESTINATION } = FAMILIES.well
// A version that is never out of support.
const fleet = sharedFleet(FAMILIES, { behaviour: { cliVersion: '5.99.0' } })

let place: Workplace
let tables: Awaited<ReturnType<typeof startLockTables>>
beforeAll(async () => {
  place = await fleet.at('well')
  tables = await startLockTables()
})
afterAll(() => tables.stop())

const faults: string[][] = []
const fault = (...words: string[]) => {
  faults.push(words)
  return fleet.fault(...words)
}
afterEach(async () => {
  for (const [kind = '', ...words] of faults.splice(0)) {
    await fleet.fault(kind, '--off', ...(words[0] === '--cluster' ? words.slice(0, 2) : []))
  }
})

const doctor = async (args: readonly string[] = [], env: Record<string, string> = {}, at = place) => {
  const AWS_ENDPOINT_URL_DYNAMODB = tables.env['AWS_ENDPOINT_URL_DYNAMODB'] ?? ''
  const { exitCode, json } = await at.run(['doctor', '--json', ...args], { env: { AWS_ENDPOINT_URL_DYNAMODB, ...env } })
  const checks = json.checks as readonly (Omit<Checked, 'next'> & { next: NextStep[] })[]
  const fails = checks.some(({ status }) => status === 'failure')
  expect([exitCode, json.ok]).toEqual(fails ? [6, false] : [0, true])
  const of = (id: CheckId) => checks.filter((check) => check.id === id)
  /** The status of each finding, with its code or else its subject. */
  const brief = (id: CheckId) => of(id).map(({ status, code, subject }) => `${status} ${code ?? subject}`)
  return { checks, of, brief }
}

const saying = (status: Checked['status'], text: string) => ({ status, message: expect.stringContaining(text) })

/** The environment of a host whose client config has this CA certificate. */
const trusting = async (hsm_ca_file: string) => {
  const clusters = [{ type: 'hsm1', cluster: { hsm_ca_file, servers: [{ hostname: '192.0.2.1', port: 2223 }] } }]
  return { LOCKSTEP_CLOUDHSM_CLI_CONFIG: await place.write('client.cfg', JSON.stringify({ clusters })) }
}

const program = async (script: string) => {
  const path = await place.write('program', `#!/bin/sh\n${script}\n`)
  await chmod(path, 0o755)
  return { LOCKSTEP_CLOUDHSM_CLI: path, LOCKSTEP_CMU: path }
}

test('a host that is ready passes every check, and doctor leaves nothing behind', async () => {
  const flags = [
    ...place.clusterFlags,
    ...place.againFlags,
    '--new-password=generate',
    `--lock=dynamodb:${await tables.create()}`,
    '--notify=sns:arn:aws:sns:eu-west-1:111122223333:hsm',
  ]
  const { checks, of } = await doctor(flags, await trusting(await place.write('ca.crt', clusterCertificate('well'))))
  expect(checks.filter(({ status }) => status !== 'ok')).toMatchObject([{ id: 'terminal', status: 'skipped' }])
  expect(new Set(checks.map(({ id }) => id)).size).toBe(16)
  expect(of('reach')).toMatchObject([saying('ok', 'connected to 2 HSMs'), saying('ok', 'connected to 1 HSM')])
  expect(await place.kept()).toEqual({ rotations: [], store: false, locks: [] })
})

test('on a terminal, SSH without tmux and a missing password are warnings', async () => {
  const { screen, exitCode } = await lockstepOnTerminal(['doctor', '--admin-password=env:NOT_THERE'], {
    cwd: place.folder,
    env: { ...place.env, SSH_CONNECTION: '192.0.2.1 1 192.0.2.2 22', NO_COLOR: '1' },
  })
  expect(screen).toMatch(/warning +terminal: .*\s+Work in tmux:\s+tmux new/)
  expect(screen).toContain('No problems found. 2 warnings.')
  expect(exitCode).toBe(0)
})

test('misspelled and conflicting variables are reported', async () => {
  const { brief } = await doctor(place.clusterFlags.slice(0, 2).concat('--lock=dynamodb:none'), {
    LOCKSTEP_STATEDIR: '/srv/state',
    LOCKSTEP_STATE_DIR: 'state',
    LOCKSTEP_LOCK: 'dynamodb:hsm',
    AWS_PROFILE: 'prod',
    LOCKSTEP_REGIONS: 'us-east-1',
  })
  expect(brief('environment')).toEqual([
    'warning LOCKSTEP_STATEDIR',
    'warning LOCKSTEP_STATE_DIR',
    'warning LOCKSTEP_LOCK',
    'warning AWS_PROFILE',
    'failure LOCKSTEP_REGIONS',
  ])
})

test("folders that other users can use are warnings, and those that can't be written are failures", async () => {
  const shared = join(place.folder, 'shared')
  await mkdir(shared)
  await chmod(shared, 0o777)
  const open = await doctor(['--store=file:shared/passwords.age'], { LOCKSTEP_STATE_DIR: shared })
  const commands = open.of('folders').flatMap(({ next }) => next.map(({ command }) => command))
  expect(commands).toEqual([`chmod 700 ${shared}`, `chmod go-w ${shared}`])
  const closed = await doctor([], { LOCKSTEP_STATE_DIR: '/proc/lockstep', TMPDIR: '/proc' })
  expect(closed.brief('folders')).toEqual(['failure /proc/lockstep', 'failure /proc'])
})

test('each SECRET is fetched, unless it needs a prompt or a command', async () => {
  await chmod(await place.write('admin.txt', 'TEST-admin-1'), 0o644)
  const { brief } = await doctor([
    '--admin-password=file:admin.txt',
    '--current-password=env:NOT_THERE',
    '--new-password=CU:app_crypto=prompt',
    '--new-password=command:exit 1',
  ])
  expect(brief('secrets')).toEqual([
    'warning --admin-password',
    'failure SECRET_VARIABLE',
    'failure --new-password',
    'skipped --new-password',
  ])
})

test.each([
  [['--store=file:none/passwords.age'], 'store', 'failure STORE_UNWRITABLE'],
  [['--store=file:passwords.age', '--store-passphrase=prompt'], 'store', 'skipped store'],
  [['--store=secretsmanager:hsm/none'], 'store', 'failure STORE_MISSING'],
  [['--lock=dynamodb:none'], 'lock', 'failure LOCK_TABLE'],
  [['--notify=webhook:http://127.0.0.1:9'], 'notify', 'warning webhook:http://127.0.0.1:9'],
] as const)('with %j, the check "%s" finds: %s', async (flags, id, finding) => {
  expect((await doctor(flags)).brief(id)).toEqual([finding])
})

test('a broken journal is a warning', async () => {
  const at = await fleet.at('well')
  await mkdir(join(at.stateDir, 'rotations'), { recursive: true, mode: 0o700 })
  await at.write('state/rotations/r-20260301-031500-k7q2.jsonl', 'no journal\nat all\n')
  expect((await doctor([], {}, at)).brief('rotations')).toEqual(['warning JOURNAL_BROKEN'])
})

test('an open rotation is found in the journal or the store, with a command that completes it', async () => {
  const at = await fleet.at('late')
  const open = [`warning ${(await at.start(['--pause-before=canary'])).json.rotationId}`]
  expect((await doctor(at.clusterFlags, {}, at)).brief('rotations')).toEqual(open)
  expect((await doctor(place.clusterFlags, {}, at)).brief('rotations')).toEqual(['ok rotations'])
  const flags = [...at.clusterFlags, ...at.againFlags]
  const otherHost = await doctor(flags, { LOCKSTEP_STATE_DIR: join(at.folder, 'other') }, at)
  expect(otherHost.brief('rotations')).toEqual(open)
  const resume = otherHost.of('rotations')[0]?.next.at(-1)?.command ?? ''
  expect((await at.run(resume.split(' ').slice(1))).exitCode).toBe(0)
  expect((await doctor(flags, {}, at)).brief('rotations')).toEqual(['ok rotations'])
})

test.each([
  ['cloudhsm-cli', 'echo "error while loading shared libraries: libssl.so.3"; exit 127', 'failure UTILITY_CANNOT_RUN'],
  ['cloudhsm-cli', 'echo 5.11.0', 'failure CLI_TOO_OLD'],
  ['cloudhsm-cli', 'echo 5.14.0 --config', 'warning cloudhsm-cli'],
  ['cmu', 'exit 1', 'warning cloudhsm_mgmt_util'],
])('a %s that does `%s` is a %s', async (utility, script, finding) => {
  expect((await doctor([`--utility=${utility}`], await program(script))).brief('utility')).toEqual([finding])
})

test('a missing utility and a missing client config are failures', async () => {
  expect((await doctor([], { LOCKSTEP_CLOUDHSM_CLI: '/none' })).brief('utility')).toEqual(['failure UTILITY_NOT_FOUND'])
  const { brief } = await doctor([], { LOCKSTEP_CLOUDHSM_CLI_CONFIG: 'none.cfg' })
  expect(brief('config')).toEqual(['failure CONFIG_UNREADABLE'])
})

test("a utility that can read only its own client config fails if that doesn't list the HSMs", async () => {
  const { brief } = await doctor(place.clusterFlags, {
    ...(await program("echo 'Usage: cloudhsm-cli interactive'")),
    ...(await trusting('ca.crt')),
  })
  expect(brief('reach')).toEqual(['failure CLI_CONFIG_DIFFERS', 'failure CLI_CONFIG_DIFFERS'])
})

const issued = async (from: string, until: string) => {
  const options = { notBeforeDate: new Date(from), notAfterDate: new Date(until), keyType: 'ec' } as const
  return (await generate([{ name: 'commonName', value: 'Test CA' }], options)).cert
}

test.each([
  ['contains no certificate', async () => 'nothing'],
  ['expired on 2021-01-01', () => issued('2020-01-01', '2021-01-01')],
  ["isn't valid before 2090-01-01", () => issued('2090-01-01', '2091-01-01')],
  [`didn't issue the certificate of ${SOURCE}`, async () => clusterCertificate('late')],
])('a CA file that %s is a failure', async (text, make) => {
  const { of } = await doctor(place.clusterFlags, await trusting(await place.write('other.crt', await make())))
  expect(of('certificate')).toMatchObject([saying('failure', text)])
})

test.each([
  ['60000', 'warning clock'],
  ['540000', 'failure clock'],
])('a clock that is %s ms behind AWS is a %s', async (ms, finding) => {
  await fault('aws-clock', '--ms', ms)
  expect((await doctor()).brief('clock')).toEqual([finding])
})

const expiringIn = (minutes: number) => ({
  AWS_CREDENTIAL_EXPIRATION: new Date(Date.now() + minutes * 60_000).toISOString(),
})

test.each([
  ['are unknown', { AWS_ACCESS_KEY_ID: 'AKIAUNKNOWNUNKNOWNUN' }, 'failure'],
  ['have expired', expiringIn(-2), 'failure'],
  ['expire soon', expiringIn(20), 'warning'],
  ['last long enough', expiringIn(90), 'ok'],
])('AWS credentials that %s are reported as such', async (_, env, status) => {
  expect((await doctor([], env)).brief('credentials')).toEqual([`${status} AWS credentials`])
})

test('denied calls are named, and the cluster that AWS shows is still checked', async () => {
  await fault('action-denied', '--action', 'DescribeBackups')
  await fault('region-denied', '--region', 'us-east-1')
  const { brief } = await doctor(place.clusterFlags)
  expect(brief('permissions')).toEqual(['warning cloudhsm:DescribeBackups', 'failure cloudhsm:DescribeClusters'])
  expect(brief('reach')).toEqual([`ok ${DESTINATION}`])
})

test("HSMs and clusters that aren't ACTIVE, or don't exist, are failures", async () => {
  const [hsmId = ''] = (await place.hsmIds()).source
  await fault('degraded', '--hsm', hsmId)
  await fault('cluster-state', '--cluster', DESTINATION.split('/')[1] ?? '', '--state', 'DEGRADED')
  const { of } = await doctor([...place.clusterFlags, '--destination=eu-west-1/cluster-nowherenone'])
  expect(of('cluster')).toMatchObject([
    saying('failure', `${hsmId} is DEGRADED`),
    saying('failure', 'is DEGRADED'),
    { status: 'failure', code: 'CLUSTER_NOT_FOUND' },
  ])
})

test('an HSM that refuses connections is named', async () => {
  const [, hsmId = ''] = (await place.hsmIds()).source
  await fault('unreachable', '--hsm', hsmId)
  expect((await doctor(place.clusterFlags)).of('reach')).toMatchObject([saying('failure', hsmId), { status: 'ok' }])
})

test('--print-policy allows only what the flags need, and calls no AWS service', async () => {
  const statements = async (...flags: string[]) => {
    const env = { AWS_ENDPOINT_URL: 'http://127.0.0.1:9' }
    return (await place.run(['doctor', '--print-policy', ...flags], { env })).json.Statement
  }
  const topic = 'arn:aws:sns:eu-west-1:111122223333:hsm'
  const store = '--store=secretsmanager:hsm/{user}'
  expect(
    await statements('--region=eu-west-1', store, '--user=CU:App', '--lock=dynamodb:locks', `--notify=sns:${topic}`),
  ).toMatchObject([
    { Resource: ['*'], Condition: { StringEquals: { 'aws:RequestedRegion': ['eu-west-1'] } } },
    { Sid: 'StorePasswords', Resource: ['arn:aws:secretsmanager:eu-west-1:*:secret:hsm/app-??????'] },
    { Sid: 'ShareLocks', Resource: ['arn:aws:dynamodb:us-east-1:*:table/locks'] },
    { Action: ['sns:Publish'], Resource: [topic] },
  ])
  const role = 'arn:aws:iam::111122223333:role/Hsm'
  const secret = 'arn:aws:secretsmanager:eu-west-1:111122223333:secret:admin-AbCdEf'
  expect(await statements(`--role-arn=${role}`, store, `--admin-password=secretsmanager:${secret}#password`)).toEqual([
    { Sid: 'AssumeRoles', Effect: 'Allow', Action: ['sts:AssumeRole'], Resource: [role] },
    { Sid: 'ReadPasswords', Effect: 'Allow', Action: ['secretsmanager:GetSecretValue'], Resource: [secret] },
  ])
})
