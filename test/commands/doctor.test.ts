import { chmod, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals'
import { generate } from 'selfsigned'
import type { WordedCheck } from '../../src/cli/views/doctor.js'
import { clusterCertificate } from '../../src/simulator/fleet/cluster-certificate.js'
import { startLockTables } from '../helpers/dynamodb.js'
import { testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { lockstepOnTerminal } from '../helpers/terminal.js'
import type { Workplace } from '../helpers/workplace.js'

const FAMILIES = {
  well: testFamily('well', { source: 2 }),
  strict: testFamily('strict'),
}
const { source: SOURCE, destination: DESTINATION } = FAMILIES.well
const fleet = sharedFleet(FAMILIES)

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

const doctor = async (
  args: readonly string[] = [],
  env: Record<string, string> = {},
  at = place,
) => {
  const AWS_ENDPOINT_URL_DYNAMODB = tables.env['AWS_ENDPOINT_URL_DYNAMODB'] ?? ''
  const { exitCode, json } = await at.run(['doctor', '--json', ...args], {
    env: { AWS_ENDPOINT_URL_DYNAMODB, ...env },
  })
  const checks = json.checks as readonly WordedCheck[]
  const fails = checks.some(({ status }) => status === 'failure')
  expect([exitCode, json.ok]).toEqual(fails ? [6, false] : [0, true])
  const of = (id: string) => checks.filter((check) => check.id === id)
  /** The status of each finding, with its code if it has one. */
  const brief = (id: string) => of(id).map(({ status, code }) => `${status} ${code ?? ''}`.trim())
  return { checks, of, brief, locations: json.locations }
}

const findingWith = (status: WordedCheck['status'], text: string) => ({
  status,
  message: expect.stringContaining(text),
})

/** The environment of a host whose client config has this CA certificate. */
const trusting = async (hsm_ca_file: string) => {
  const clusters = [
    { type: 'hsm1', cluster: { hsm_ca_file, servers: [{ hostname: '192.0.2.1', port: 2223 }] } },
  ]
  return {
    LOCKSTEP_CLOUDHSM_CLI_CONFIG: await place.write('client.cfg', JSON.stringify({ clusters })),
  }
}

const program = async (script: string) => {
  const path = await place.write('program', `#!/bin/sh\n${script}\n`)
  await chmod(path, 0o755)
  return { LOCKSTEP_CLOUDHSM_CLI: path, LOCKSTEP_CMU: path }
}

const startFlags = (at = place) => [
  ...at.clusterFlags.filter((flag) => !flag.startsWith('--region')),
  ...at.resumeFlags,
  '--user=CU:app_crypto',
  '--new-password=generate',
  '--current-password=env:OLD',
]

test('a host that is ready passes every check, and doctor leaves nothing behind', async () => {
  const table = await tables.create()
  const flags = [
    ...startFlags(),
    `--lock=dynamodb:${table}`,
    '--notify=sns:arn:aws:sns:eu-west-1:111122223333:hsm',
  ]
  const { checks, locations } = await doctor(
    flags,
    await trusting(await place.write('ca.crt', clusterCertificate('well'))),
  )
  expect(checks.filter(({ status }) => status !== 'ok')).toEqual([])
  expect(new Set(checks.map(({ group }) => group)).size).toBe(6)
  expect(locations).toMatchObject({
    clusters: [{ isSimulator: true }, { isSimulator: true }],
    lock: { table },
  })
  expect(await place.kept()).toEqual({ rotations: [], store: false, locks: [] })
})

test('without problems, doctor shows no single check, and leaves the family to a check that works', async () => {
  const { stdout } = await place.run(['doctor', ...startFlags()], { env: { LC_ALL: 'C' } })
  expect(stdout).toMatch(
    /^ok this host {2}ok secrets {2}ok CloudHSM CLI 5.17.1 {2}ok AWS {2}ok connections\nAccount +SIMULATOR/,
  )
  const [, command = ''] =
    /\n\nNo problems found on this host.\n.*\n {2}lockstep (check .*)\n$/.exec(stdout) ?? []
  const { json } = await place.run([...command.split(' '), '--json'])
  expect(json.families[0].regions).toMatchObject([{ login: 'accepted' }, { login: 'accepted' }])
})

test('without the flags that a start needs, doctor names them', async () => {
  const { stdout } = await place.run(['doctor', ...place.clusterFlags, '--user=CU:app_crypto'])
  expect(stdout).toMatch(/A rotation also needs --admin, --new-password,? and --store.\n/)
})

test.each([
  ['CLONE_NOT_LISTED', () => startFlags().filter((flag) => !flag.startsWith('--destination'))],
  ['USER_NOT_FOUND', () => startFlags().map((flag) => flag.replace('app_crypto', 'app_cripto'))],
])("%s is no problem of this host, but doctor doesn't hide that a rotation would stop", async (code, flags) => {
  const { checks } = await doctor(flags())
  expect(checks.filter(({ status }) => status !== 'ok')).toMatchObject([
    findingWith('warning', code),
  ])
})

test.each<[string, () => readonly string[], Record<string, string>]>([
  ['an unknown old password', () => startFlags().slice(0, -1), {}],
  [
    'a new password that is too short',
    () => startFlags().map((flag) => flag.replace('=generate', '=env:SHORT')),
    { SHORT: 'abc' },
  ],
  ['no AWS credentials', startFlags, { AWS_ACCESS_KEY_ID: '', AWS_EC2_METADATA_DISABLED: 'true' }],
  ['a state folder that is read-only', startFlags, { LOCKSTEP_STATE_DIR: '/proc/lockstep' }],
  ['no utility', startFlags, { LOCKSTEP_CLOUDHSM_CLI: '/none' }],
])('with %s, doctor reports one problem, with the message of rotate start', async (_, flags, env) => {
  const { error } = (await place.run(['rotate', 'start', ...flags(), '--yes', '--json'], { env }))
    .json
  const { checks } = await doctor(flags(), env)
  expect(checks.filter(({ status }) => status === 'failure')).toMatchObject([
    { code: error.code, message: error.message },
  ])
})

test('on a terminal, SSH without tmux and a missing password are warnings', async () => {
  const { screen, exitCode } = await lockstepOnTerminal(
    ['doctor', '--admin-password=env:NOT_THERE'],
    {
      cwd: place.folder,
      env: { ...place.env, SSH_CONNECTION: '192.0.2.1 1 192.0.2.2 22', NO_COLOR: '1' },
    },
  )
  expect(screen).toMatch(
    /! a rotation pauses .*\s+Work in tmux:\s+tmux new.*\s+! .*variable .* isn't set/,
  )
  expect(screen).toContain('No problems found on this host.')
  expect(exitCode).toBe(0)
})

test("on a terminal, doctor warns that a new store has no old password, although it can't open the store", async () => {
  const { screen } = await lockstepOnTerminal(
    ['doctor', '--user=CU:app_crypto', '--store=file:new.age'],
    {
      cwd: place.folder,
      env: { ...place.env, LOCKSTEP_STORE_PASSPHRASE: '', NO_COLOR: '1' },
    },
  )
  expect(screen).toMatch(
    /! the old password of CU:app_crypto isn't known.*--current-password prompt/s,
  )
})

test('misspelled and conflicting variables are warnings', async () => {
  const { of } = await doctor(['--lock=dynamodb:us-east-1/none'], {
    LOCKSTEP_STATEDIR: '/srv/state',
    LOCKSTEP_STATE_DIR: 'state',
    LOCKSTEP_LOCK: 'dynamodb:us-east-1/hsm',
  })
  const names = ['LOCKSTEP_STATEDIR', 'LOCKSTEP_STATE_DIR', 'LOCKSTEP_LOCK']
  expect(of('environment')).toMatchObject(names.map((name) => findingWith('warning', name)))
})

test("folders that other users can use are warnings, and those that can't be written are failures", async () => {
  const shared = join(place.folder, 'shared')
  await mkdir(shared)
  await chmod(shared, 0o777)
  await chmod(place.folder, 0o755)
  const { checks } = await doctor(['--store=file:shared/passwords.age'], {
    LOCKSTEP_STATE_DIR: shared,
  })
  const commands = checks.flatMap(({ next }) => next.flatMap(({ command }) => command ?? []))
  expect(commands).toEqual([`chmod 700 ${shared}`, `chmod go-w ${shared}`])
  const { brief } = await doctor([], { LOCKSTEP_STATE_DIR: '/proc/lockstep', TMPDIR: '/proc' })
  expect([...brief('state'), ...brief('temp')]).toEqual([
    'failure STATE_UNWRITABLE',
    'failure TEMP_UNWRITABLE',
  ])
})

test('each SECRET is fetched, unless it needs a command', async () => {
  await chmod(place.folder, 0o755)
  await chmod(await place.write('admin.txt', 'TEST-admin-1'), 0o644)
  const { brief } = await doctor([
    '--user=CU:app_crypto',
    '--admin-password=file:admin.txt',
    '--current-password=env:NOT_THERE',
    '--new-password=CU:app_crypto=prompt',
    '--new-password=command:exit 1',
  ])
  expect(brief('secrets')).toEqual([
    'warning',
    'failure SECRET_VARIABLE',
    'failure NO_TERMINAL',
    'not-checked',
  ])
})

test.each([
  [
    ['--store=file:none/passwords.age', '--store-passphrase=env:ADMIN'],
    'store',
    'failure STORE_UNWRITABLE',
  ],
  [['--store=file:passwords.age', '--store-passphrase=prompt'], 'store', 'failure STORE_KEYS'],
  [['--store=secretsmanager:hsm/none', '--region=us-east-1'], 'store', 'failure STORE_MISSING'],
  [['--lock=dynamodb:us-east-1/none'], 'lock', 'failure LOCK_TABLE'],
  [['--notify=webhook:http://127.0.0.1:9'], 'notify', 'warning'],
  [['--notify=command:true'], 'notify', 'not-checked'],
] as const)('with %j, the check "%s" finds: %s', async (flags, id, finding) => {
  expect((await doctor(flags)).brief(id)).toEqual([finding])
})

test("a journal that can't be read is a warning", async () => {
  const at = await fleet.at('well')
  await mkdir(join(at.stateDir, 'rotations'), { recursive: true, mode: 0o700 })
  await at.write('state/rotations/r-20260301-031500-k7q2.jsonl', 'no journal\nat all\n')
  expect((await doctor([], {}, at)).of('journals')).toMatchObject([
    findingWith('warning', 'r-20260301-031500-k7q2'),
  ])
})

test.each([
  [
    'cloudhsm-cli',
    'echo "error while loading shared libraries: libssl.so.3"; exit 127',
    'failure UTILITY_CANNOT_RUN',
  ],
  ['cloudhsm-cli', 'echo 5.11.0', 'failure CLI_TOO_OLD'],
])('a %s that does `%s` is a %s', async (utility, script, finding) => {
  expect((await doctor([`--utility=${utility}`], await program(script))).brief('utility')).toEqual([
    finding,
  ])
})

test('a missing client config is a failure', async () => {
  const { brief } = await doctor([], { LOCKSTEP_CLOUDHSM_CLI_CONFIG: 'none.cfg' })
  expect(brief('utility')).toEqual(['failure CONFIG_UNREADABLE'])
})

test("a utility that can read only its own client config fails if that doesn't list the HSMs", async () => {
  const { brief } = await doctor(place.clusterFlags, {
    ...(await program('case "$*" in *--config*) exit 2 ;; esac; echo 5.17.1')),
    ...(await trusting('ca.crt')),
  })
  expect(brief('clusters').at(-1)).toBe('failure CLI_CONFIG_DIFFERS')
})

const issued = async (from: string, until: string) => {
  const options = {
    notBeforeDate: new Date(from),
    notAfterDate: new Date(until),
    keyType: 'ec',
  } as const
  return (await generate([{ name: 'commonName', value: 'Test CA' }], options)).cert
}

test.each([
  ['contains no PEM certificate', async () => 'nothing'],
  ['expired on 2021-01-01', () => issued('2020-01-01', '2021-01-01')],
  ["isn't valid before 2090-01-01", () => issued('2090-01-01', '2091-01-01')],
  [`didn't issue the certificate of ${SOURCE}`, async () => clusterCertificate('late')],
])('a CA file that %s is a failure', async (text, make) => {
  const { of } = await doctor(
    place.clusterFlags,
    await trusting(await place.write('other.crt', await make())),
  )
  expect(of('certificate')).toMatchObject([findingWith('failure', text)])
})

test.each([
  ['60000', 'warning'],
  ['540000', 'failure'],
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
  expect((await doctor([], env)).brief('credentials')).toEqual([status])
})

test("if AWS rejects the time of a request, a start names this host's clock", async () => {
  await fault('aws-clock', '--ms', '7200000')
  const { error } = (await place.start(['--dry-run'])).json
  expect(error.next).toEqual([
    { text: expect.stringContaining("this host's clock differs"), command: null },
    { text: "Correct this host's clock.", command: null },
  ])
})

test("a secret that isn't found is called missing only in the account that was asked", async () => {
  const { of } = await doctor(['--store=secretsmanager:hsm/none', '--region=us-east-1'])
  expect(of('store')).toMatchObject([
    findingWith('failure', "isn't in the account of your default credentials"),
  ])
})

test('denied calls are named, the cluster that AWS shows is still reached, and the rest is not checked', async () => {
  await fault('action-denied', '--action', 'DescribeBackups')
  await fault('region-denied', '--region', 'us-east-1')
  const { of } = await doctor(place.clusterFlags)
  expect(of('permissions')).toMatchObject([
    findingWith('warning', 'cloudhsm:DescribeBackups'),
    findingWith('failure', 'cloudhsm:DescribeClusters'),
  ])
  expect(of('clusters')).toMatchObject([findingWith('ok', DESTINATION), { status: 'not-checked' }])
})

test('missing approvers are a failure', async () => {
  const at = await fleet.at('strict')
  const cluster = ['--cluster', FAMILIES.strict.source.split('/')[1] ?? '']
  await fleet.fault('quorum', ...cluster)
  expect((await doctor(startFlags(at), {}, at)).brief('clusters').at(-1)).toBe(
    'failure QUORUM_REQUIRED',
  )
})

test("an admin that doesn't exist, or whose last login failed, is a failure", async () => {
  const at = await fleet.at('well')
  const flags = startFlags(at)
  const unknown = flags.with(flags.indexOf('--admin=admin'), '--admin=other')
  expect((await doctor(unknown, {}, at)).brief('clusters').at(-1)).toBe('failure ADMIN_NOT_FOUND')

  await at.start([], { env: { ADMIN: 'TEST-wrong-1' } })
  const failed = (await doctor(flags, {}, at)).of('clusters').at(-1)
  expect(failed).toMatchObject({ status: 'failure', code: 'ADMIN_LOGIN_FAILED' })
  expect(failed?.next.at(-1)?.command).toMatch(/^lockstep rotate start .*--retry/s)
})

test('an HSM that refuses connections is named, with a command that tests its port', async () => {
  const [, hsmId = ''] = (await place.hsmIds()).source
  await fault('unreachable', '--hsm', hsmId)
  const { stdout } = await place.run(['doctor', ...place.clusterFlags])
  expect(stdout).toMatch(
    new RegExp(
      `1 of 2 HSMs on port 2223\\n {2}${hsmId}: (.*) refuses.*\\n.*\\n.*\\n {4}nc -vz \\1 2223\\n`,
    ),
  )
  expect(stdout).toMatch(/\nFound 1 problem on this host. .*\n {2}lockstep doctor .* --verbose\n$/)
})

const statements = async (...flags: string[]) => {
  const env = { AWS_ENDPOINT_URL: 'http://127.0.0.1:9', AWS_REGION: 'us-west-2' }
  return (await place.run(['doctor', '--print-policy', ...flags], { env })).json.Statement
}

test('--print-policy allows only what the flags need, and calls no AWS service', async () => {
  const topic = 'arn:aws:sns:eu-west-1:111122223333:hsm'
  const flags = [
    '--store=secretsmanager:hsm/{user}',
    '--user=CU:App',
    '--lock=dynamodb:us-east-1/locks',
  ]
  expect(
    await statements('--region=eu-west-1', ...flags, `--notify=sns:${topic}?profile=ops`),
  ).toMatchObject([
    { Resource: ['*'], Condition: { StringEquals: { 'aws:RequestedRegion': ['eu-west-1'] } } },
    ...['ReadStore', 'WriteStore'].map((Sid) => ({
      Sid,
      Resource: ['arn:aws:secretsmanager:eu-west-1:*:secret:hsm/app-??????'],
    })),
    ...[['kms:Decrypt'], ['kms:Encrypt', 'kms:GenerateDataKey']].map((Action) => ({
      Action,
      Resource: ['arn:aws:kms:eu-west-1:*:key/*'],
      Condition: {
        StringLike: {
          'kms:EncryptionContext:SecretARN': [
            'arn:aws:secretsmanager:eu-west-1:*:secret:hsm/app-??????',
          ],
        },
      },
    })),
    { Sid: 'ShareLocks', Resource: ['arn:aws:dynamodb:us-east-1:*:table/locks'] },
    { Action: ['sns:Publish'], Resource: [topic] },
  ])
})

test("--print-policy lets a job only read the admins' store, and a check not even that", async () => {
  const admins = ['--admin=a', '--second-admin=b', '--admin-store=secretsmanager:admins/{user}']
  const flags = ['--region=eu-west-1', ...admins]
  expect(await statements(...flags)).toMatchObject([
    { Sid: 'FindClusters' },
    { Sid: 'ReadAdminStore' },
    { Sid: 'DecryptSecrets' },
  ])
  expect(await statements('--read-only', ...flags)).toMatchObject([{ Sid: 'FindClusters' }])
})

test("--print-policy in GovCloud uses that partition, the source's Region and the role's account", async () => {
  const role = 'arn:aws-us-gov:iam::111122223333:role/Hsm'
  const secret = 'arn:aws-us-gov:secretsmanager:us-gov-east-1:444455556666:secret:admin-AbCdEf'
  const replica = secret.replace('east', 'west')
  const flags = [
    `--role-arn=${role}`,
    '--store=secretsmanager:hsm',
    `--admin-password=secretsmanager:${secret}#password`,
  ]
  expect(await statements('--source=us-gov-west-1/cluster-aaaaaaaaaaa', ...flags)).toMatchObject([
    { Sid: 'AssumeRoles', Resource: [role] },
    { Sid: 'FindClusters' },
    { Action: ['account:ListRegions'], Resource: ['*'] },
    {
      Sid: 'ReadStore',
      Resource: ['arn:aws-us-gov:secretsmanager:us-gov-west-1:111122223333:secret:hsm-??????'],
    },
    { Sid: 'WriteStore' },
    { Sid: 'ReadPasswords', Resource: [secret, replica, `${secret}-??????`, `${replica}-??????`] },
    { Sid: 'DecryptSecrets' },
    { Sid: 'EncryptSecrets', Resource: ['arn:aws-us-gov:kms:us-gov-west-1:111122223333:key/*'] },
  ])
})

test("--print-policy --read-only without a store allows the users' passwords, but not the admin's secret", async () => {
  const flags = [
    '--read-only',
    '--region=eu-west-1',
    '--user=CU:a',
    '--user=CU:b',
    '--admin-password=secretsmanager:shared#admin',
    '--current-password=CU:a=secretsmanager:own',
    '--current-password=CU:b=secretsmanager:shared#b',
  ]
  expect(await statements(...flags)).toMatchObject([
    { Sid: 'FindClusters' },
    { Sid: 'ReadPasswords', Resource: ['arn:aws:secretsmanager:eu-west-1:*:secret:own-??????'] },
    { Sid: 'DecryptSecrets' },
  ])
})

test("--print-policy --dr covers the source's Region, the secret's own and those to search", async () => {
  const all = await statements(
    '--dr',
    '--source=us-east-1/cluster-aaaaaaaaaaa',
    '--region=eu-west-1',
    '--store=secretsmanager:arn:aws:secretsmanager:us-east-2:111122223333:secret:hsm',
  )
  expect(all.at(-1).Condition['ForAllValues:StringEquals']).toEqual({
    'secretsmanager:AddReplicaRegions': ['eu-west-1', 'us-east-1', 'us-east-2'],
  })
})

test('--role-name replaces the name of every role, and keeps its account', async () => {
  const accounts = await place.write(
    'accounts.yaml',
    'accounts: [{ roleArn: "arn:aws:iam::444455556666:role/a/Hsm" }]',
  )
  const flags = ['--role-arn=arn:aws:iam::111122223333:role/Hsm', `--accounts=${accounts}`]
  const [{ Resource }] = await statements(...flags, '--role-name=Reader')
  expect(Resource).toEqual([
    'arn:aws:iam::111122223333:role/Reader',
    'arn:aws:iam::444455556666:role/Reader',
  ])
})
