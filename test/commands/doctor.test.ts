import { chmod, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeAll, describe, expect, test } from '@jest/globals'
import { generate } from 'selfsigned'
import { renderDoctor } from '../../src/cli/views/doctor.js'
import { clusterCertificate } from '../../src/simulator/fleet/cluster-certificate.js'
import type { Checked, CheckId } from '../../src/use-cases/doctor/examine-host.js'
import { startLockTables } from '../helpers/lock-tables.js'
import type { LockstepOptions } from '../helpers/lockstep.js'
import { lockstepOnTerminal } from '../helpers/lockstep-on-terminal.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import type { Workplace } from '../helpers/workplace.js'

const hsmType = 'hsm2m.medium'
const FAMILIES = {
  well: testFamily('well', { source: 2, hsmType }),
  late: testFamily('late', { hsmType }),
}
// No date puts it out of support.
const fleet = sharedFleet(FAMILIES, { behaviour: { cliVersion: '5.99.0' } })

/** What `doctor` says of one thing. */
interface Told {
  readonly exitCode: number | null
  readonly ok: boolean
  readonly checks: readonly Checked[]
  /** `status subject: message`, and what to type. */
  readonly said: (id: CheckId) => readonly string[]
}

const doctor = async (place: Workplace, args: readonly string[] = [], options: LockstepOptions = {}): Promise<Told> => {
  const { exitCode, json } = await place.run(['doctor', '--json', ...args], options)
  const checks = json.checks as readonly Checked[]
  // Whatever is amiss comes with what to type.
  expect(checks.filter(({ status, suggestions }) => /warn|fail/.test(status) && suggestions.length === 0)).toEqual([])
  const said = (id: CheckId) =>
    checks
      .filter((one) => one.id === id)
      .map(
        ({ status, subject, message, suggestions }) => `${status} ${subject}: ${message} | ${suggestions.join(' | ')}`,
      )
  return { exitCode, ok: json.ok, checks, said }
}

let place: Workplace
beforeAll(async () => {
  place = await fleet.at('well')
})

/** Variables that point to a client config with this CA certificate. */
const trusting = async (hsm_ca_file: string) => {
  const clusters = [{ type: 'hsm1', cluster: { hsm_ca_file, servers: [{ hostname: '192.0.2.1', port: 2223 }] } }]
  return { LOCKSTEP_CLOUDHSM_CLI_CONFIG: await place.write('client.cfg', JSON.stringify({ clusters })) }
}

test('a host that can do the job is told so, thing by thing', async () => {
  const tables = await startLockTables()
  try {
    const flags = [
      ...place.clusterFlags,
      ...place.againFlags,
      '--new-password=generate',
      `--lock=dynamodb:${await tables.create()}`,
    ]
    const told = await doctor(place, flags, {
      env: {
        ...(await trusting(await place.write('customerCA.crt', clusterCertificate('well')))),
        AWS_ENDPOINT_URL_DYNAMODB: tables.env['AWS_ENDPOINT_URL_DYNAMODB'] ?? '',
      },
    })
    expect(told.checks.filter(({ status }) => status !== 'ok').map(({ id }) => id)).toEqual(['terminal'])
    expect(new Set(told.checks.map(({ id }) => id)).size).toBe(17)
    expect([told.exitCode, told.ok]).toEqual([0, true])
    const reached = [
      expect.stringContaining('2 of 2 HSMs answer on port 2223'),
      expect.stringContaining('1 of 1 HSMs answer on port 2223'),
    ]
    expect(told.said('reach')).toEqual(reached)
    const [source, destination] = [FAMILIES.well.source, FAMILIES.well.destination]
    await place.write(
      'lockstep.yaml',
      `version: 1\nfamilies:\n  well: {source: ${source}, destination: [${destination}]}\n`,
    )
    expect((await doctor(place, ['well'])).said('reach')).toEqual(reached)
    const lines = renderDoctor(told.checks, 60).split('\n')
    expect(lines.filter((line) => line.length > 60 && !line.includes(place.folder) && !/^ +\*/.test(line))).toEqual([])
    expect(lines.at(-1)).toBe('This host can do the job, as far as it was looked at.')
  } finally {
    await tables.stop()
  }
})

describe('each thing that is amiss is told, with what to do', () => {
  /** What the test switched on. */
  const faults: string[][] = []
  const fault = async (...words: string[]) => {
    faults.push(words)
    await fleet.fault(...words)
  }
  afterEach(async () => {
    for (const [kind = '', ...words] of faults.splice(0)) {
      const cluster = words.indexOf('--cluster')
      await fleet.fault(kind, '--off', ...(cluster < 0 ? [] : words.slice(cluster, cluster + 2)))
    }
  })

  test('a terminal that shows no UTF-8, an SSH session that may be lost, and what will be asked for', async () => {
    const { screen, exitCode } = await lockstepOnTerminal(['doctor', '--officer-password=env:NOT_THERE'], {
      cwd: place.folder,
      env: { ...place.env, SSH_CONNECTION: '192.0.2.1 1 192.0.2.2 22', LANG: 'C' },
    })
    expect(screen).toMatch(/warning.* {3}terminal: is not said to show UTF-8/)
    expect(screen).toMatch(/warning.* {3}terminal: a lost SSH connection pauses a run\s+\* tmux new/)
    // Nobody is asked, though a rotation would ask.
    expect(screen).toMatch(/warning.* {3}--officer-password takes .*NOT_THERE, which is not set: it will be asked for/)
    expect(screen).toContain('This host can do the job')
    expect(exitCode).toBe(0)
  })

  test('variables that nobody reads, that contradict one another, or the job', async () => {
    const { said, exitCode } = await doctor(place, [...place.clusterFlags.slice(0, 2), '--lock=dynamodb:other'], {
      env: {
        LOCKSTEP_STATEDIR: '/srv/state',
        LOCKSTEP_STATE_DIR: 'state',
        LOCKSTEP_REGIONS: 'us-east-1',
        LOCKSTEP_LOCK: 'dynamodb:hsm',
        LOCKSTEP_CLOUDHSM_CLI_CONFIG: '/etc/other.cfg',
        AWS_PROFILE: 'prod',
      },
    })
    expect(said('environment')).toEqual([
      'warning LOCKSTEP_STATEDIR: is read by nobody | did you mean LOCKSTEP_STATE_DIR?',
      expect.stringContaining('warning LOCKSTEP_STATE_DIR: "state" is another folder wherever a command is run'),
      expect.stringContaining('| --lock dynamodb:hsm'),
      expect.stringContaining('warning AWS_PROFILE: is set beside AWS_ACCESS_KEY_ID'),
      expect.stringMatching(/^failure .*\| export LOCKSTEP_REGIONS=us-east-1,eu-west-1/),
    ])
    // There is no such profile.
    expect([exitCode, said('identity')[0]]).toEqual([6, expect.stringContaining('there is no profile "prod"')])
  })

  test('folders that cannot be written, and that others can read or write', async () => {
    const shared = join(place.folder, 'shared')
    await mkdir(shared)
    await chmod(shared, 0o777)
    const open = await doctor(place, ['--store=file:shared/credentials.age'], { env: { LOCKSTEP_STATE_DIR: shared } })
    expect(open.said('folders')).toEqual([
      `warning ${shared}: is open to other users of this machine | chmod 700 ${shared}`,
      `warning ${shared}: lets other users of this machine replace what is in it | chmod go-w ${shared}`,
    ])
    const none = await doctor(place, [], { env: { LOCKSTEP_STATE_DIR: '/proc/lockstep', TMPDIR: '/proc' } })
    expect(none.exitCode).toBe(6)
    expect(none.said('folders')).toEqual([
      expect.stringMatching(/^failure \/proc\/lockstep: .*journals have to be written/),
    ])
    expect(none.said('log')).toEqual([expect.stringMatching(/^failure \/proc: .* \| export TMPDIR=FOLDER/)])
  })

  test('a journal that is broken, which may be unfinished on these clusters', async () => {
    const at = await fleet.at('well')
    const rotations = join(at.stateDir, 'rotations')
    await mkdir(rotations, { recursive: true, mode: 0o700 })
    await at.write('state/rotations/r-20260301-031500-k7q2.jsonl', 'no journal\n')
    expect((await doctor(at)).said('journals')).toEqual([
      expect.stringMatching(/^warning r-20260301-031500-k7q2: .*k7q2/),
    ])
    const named = await doctor(at, at.clusterFlags)
    expect([named.exitCode, ...named.said('journals')]).toEqual([
      6,
      expect.stringContaining('may be unfinished on these clusters'),
    ])
  })

  test('a rotation that is not finished on these clusters', async () => {
    const at = await fleet.at('late')
    const { json } = await at.start(['--pause-before=change', '--current-password=env:OLD'])
    const { said } = await doctor(at, at.clusterFlags)
    expect(said('journals')).toEqual([
      expect.stringMatching(`^warning .*${json.rotationId} is not finished .*lockstep rotate resume --rotation`),
    ])
  })

  test('passwords that are not where their flags say', async () => {
    const { said, exitCode } = await doctor(place, [
      '--officer-password=env:NOT_THERE',
      '--current-password=file:nowhere.txt',
      '--new-password=CU:app_crypto=prompt',
      '--new-password=command:exit 1',
    ])
    expect(said('secrets')).toEqual([
      expect.stringMatching(/^failure --officer-password: .*NOT_THERE, which is not set \| export NOT_THERE/),
      expect.stringMatching(/^failure --current-password: .*nowhere.txt, which does not exist/),
      expect.stringMatching(/^failure --new-password: asks for the new password of CU:app_crypto on a terminal/),
      'skipped --new-password: the new password of the users comes from a command, which is not run for a look | ',
    ])
    expect(exitCode).toBe(6)
  })

  test('a password that others can read', async () => {
    await chmod(await place.write('officer.txt', 'TEST-officer-1'), 0o644)
    expect((await doctor(place, ['--officer-password=file:officer.txt'])).said('secrets')).toEqual([
      expect.stringMatching(/^warning --officer-password: officer\.txt can be read by other users .*chmod 600/),
    ])
  })

  test('a store whose folder is missing, that is none, whose keys are typed, and a secret that does not exist', async () => {
    const there = await doctor(place, ['--store=file:none/credentials.age'])
    expect(there.said('store')).toEqual([
      expect.stringMatching(/^failure store: .*none does not exist \| mkdir -m 700/),
    ])
    const typed = await doctor(place, [`--store=file:${place.storePath}`, '--store-passphrase=prompt'])
    expect(typed.said('store')).toEqual([expect.stringContaining('it was not opened')])
    const stranger = await place.write('stranger.age', 'no store')
    const none = await doctor(place, [`--store=file:${stranger}`, ...place.storeFlags.slice(1)])
    expect(none.said('store')).toEqual([expect.stringMatching(/^failure file:.*stranger\.age/)])
    const secret = await doctor(place, ['--store=secretsmanager:hsm/none'])
    expect(secret.said('store')).toEqual([
      expect.stringMatching(/^failure secretsmanager:hsm\/none: .*does not exist.*create-secret/),
    ])
  })

  const program = async (text: string): Promise<LockstepOptions> => {
    const path = await place.write('program', `#!/bin/sh\n${text}\n`)
    await chmod(path, 0o755)
    return { env: { LOCKSTEP_CLOUDHSM_CLI: path, LOCKSTEP_CMU: path } }
  }

  test.each([
    ['that is missing', null, [], /^failure cloudhsm-cli: there is no CloudHSM CLI at .* \| set LOCKSTEP_CLOUDHSM_CLI/],
    [
      'that the loader refuses',
      'echo "error while loading shared libraries: libssl.so.3: cannot open shared object file"; exit 127',
      [],
      /^failure cloudhsm-cli: .*cannot run on this machine: .*libssl\.so\.3.* \| ldd /,
    ],
    ['that is too old for several clusters', 'echo 5.11.0', [], /^failure cloudhsm-cli: .*came with 5\.12\.0/],
    ['that is too old for copies', 'echo 5.14.0', [], /^failure cloudhsm-cli: .*user replicate/],
    ['that is out of support', 'echo 5.16.2', [], /^warning cloudhsm-cli: .*out of support.*install the newest/],
    [
      'of Client SDK 3 that wants another glibc',
      `echo "version \\\`GLIBC_2.34' not found"; exit 1`,
      ['--utility=cmu'],
      /^failure cloudhsm_mgmt_util: .*GLIBC_2\.34/,
    ],
    ['of Client SDK 3, which is out of support', 'exit 1', ['--utility=cmu'], /^warning cloudhsm_mgmt_util: .*out of/],
  ])('a utility %s', async (_, text, args, words) => {
    const options = text === null ? { env: { LOCKSTEP_CLOUDHSM_CLI: '/nowhere' } } : await program(text)
    const { said } = await doctor(place, args, options)
    expect(said('utility')[0]).toMatch(words)
  })

  test('doctor fails if the named client config is missing', async () => {
    const { said } = await doctor(place, [], { env: { LOCKSTEP_CLOUDHSM_CLI_CONFIG: 'none.cfg' } })
    expect(said('configuration')).toEqual([expect.stringMatching(/^failure .*none\.cfg/)])
  })

  test('the one configuration of a program that takes no other, and its log', async () => {
    const config = await place.write(
      'fixed.cfg',
      JSON.stringify({
        clusters: [{ type: 'hsm1', cluster: { servers: [{ hostname: '192.0.2.1', port: 2223, enable: true }] } }],
        logging: { log_type: 'file', log_file: '/proc/none/cloudhsm-cli.log' },
      }),
    )
    const { env } = await program('echo 5.99.0')
    const { said } = await doctor(place, place.clusterFlags, { env: { ...env, LOCKSTEP_CLOUDHSM_CLI_CONFIG: config } })
    expect(said('configuration')).toEqual([expect.stringMatching(/^failure configuration: .*fixed\.cfg.* lacks /)])
    expect(said('log')).toEqual([expect.stringMatching(/^warning \/proc\/none: .*\| sudo .*configure-cli/)])
  })

  test('certificates that are missing, none, expired, or of other clusters', async () => {
    const issued = async (from: string, to: string) =>
      (
        await generate([{ name: 'commonName', value: 'Authority of the test' }], {
          notBeforeDate: new Date(from),
          notAfterDate: new Date(to),
          keyType: 'ec',
        })
      ).cert
    const files = {
      'none.crt': 'nothing',
      'old.crt': await issued('2020-01-01', '2021-01-01'),
      'early.crt': await issued('2090-01-01', '2091-01-01'),
      'other.crt': clusterCertificate('late'),
    }
    for (const [name, text] of Object.entries(files)) await place.write(name, text)
    const about = async (name: string) =>
      (await doctor(place, place.clusterFlags, { env: await trusting(name) })).said('certificate').join()
    expect(await about('missing.crt')).toMatch(/^failure .*missing\.crt: .*does not exist/)
    expect(await about('none.crt')).toMatch(/^failure .*holds no certificate/)
    expect(await about('old.crt')).toMatch(/^failure .*has expired on 2021-01-01/)
    expect(await about('early.crt')).toMatch(/^failure .*is not valid before 2090-01-01/)
    expect(await about('other.crt')).toMatch(/^failure .*has not issued .*us-east-1\/cluster-well.*describe-clusters/)
  })

  test('a clock that goes wrong, and one by which AWS takes no signature', async () => {
    await fault('aws-clock', '--ms', '60000')
    const off = await doctor(place, place.clusterFlags)
    expect(off.said('clock')).toEqual([expect.stringMatching(/^warning clock: is (59|6[01]) s behind that of AWS/)])
    expect(off.exitCode).toBe(0)
    await fault('aws-clock', '--ms', '540000')
    const far = await doctor(place, place.clusterFlags)
    expect(far.said('clock')).toEqual([expect.stringMatching(/^failure clock: is (599|60[01]) s behind .*timedatectl/)])
    expect(far.said('permissions')).toEqual([expect.stringContaining('Signature expired')])
  })

  test('credentials that AWS does not know, and a session that ends too soon', async () => {
    const stranger = await doctor(place, [], { env: { AWS_ACCESS_KEY_ID: 'AKIANOBODYNOBODYNOBO' } })
    expect([stranger.exitCode, stranger.said('identity')[0]]).toEqual([6, expect.stringMatching(/^failure AWS cred/)])
    const endsIn = async (minutes: number) => {
      const end = new Date(Date.now() + minutes * 60_000).toISOString()
      return (await doctor(place, place.clusterFlags, { env: { AWS_CREDENTIAL_EXPIRATION: end } }))
        .said('session')
        .join()
    }
    expect(await endsIn(-2)).toMatch(/^failure AWS session: ended at .* \| export new AWS_ACCESS_KEY_ID/)
    expect(await endsIn(10)).toMatch(/^warning AWS session: ends at .*a rotation of this size may take 15 min/)
    expect(await endsIn(90)).toMatch(/^ok AWS session: ends at/)
  })

  test('permissions that are denied, by Region and by call', async () => {
    await fault('action-denied', '--action', 'DescribeBackups')
    await fault('region-denied', '--region', 'us-east-1')
    const { said, exitCode } = await doctor(place, place.clusterFlags)
    expect(said('permissions')).toEqual([
      expect.stringMatching(/^ok cloudhsm:DescribeClusters: is answered in eu-west-1/),
      expect.stringMatching(/^warning cloudhsm:DescribeBackups: is not answered in eu-west-1: .*--print-policy/),
      expect.stringMatching(/^failure cloudhsm:DescribeClusters: is not answered in us-east-1: .*allow cloudhsm:Desc/),
    ])
    // One that fails hides no other.
    expect(said('reach')).toEqual([expect.stringContaining('1 of 1 HSMs answer')])
    expect(exitCode).toBe(6)
  })

  test('a lock that is not there', async () => {
    const tables = await startLockTables()
    try {
      const env = { AWS_ENDPOINT_URL_DYNAMODB: tables.env['AWS_ENDPOINT_URL_DYNAMODB'] ?? '' }
      const { said } = await doctor(place, ['--lock=dynamodb:none'], { env })
      expect(said('lock')).toEqual([expect.stringMatching(/^failure lock: there is no table none .*create-table/)])
    } finally {
      await tables.stop()
    }
  })

  test('somebody who is to be told of a run, and is not there', async () => {
    const { said } = await doctor(place, [
      '--notify=webhook:http://127.0.0.1:9',
      '--notify=sns:arn:aws:sns:eu-west-1:111122223333:hsm',
    ])
    expect(said('notify')).toEqual([
      expect.stringMatching(/^warning webhook:http:\/\/127.0.0.1:9: cannot be told: .*ECONNREFUSED/),
      expect.stringMatching(/^ok sns:.*: can be told/),
    ])
  })

  test('clusters and HSMs that cannot be used, and one that is not there', async () => {
    const { source } = await place.hsmIds()
    await fault('degraded', '--hsm', source[0] ?? '')
    await fault('cluster-state', '--cluster', FAMILIES.well.destination.split('/')[1] ?? '', '--state', 'DEGRADED')
    const { said } = await doctor(place, [...place.clusterFlags, '--destination=eu-west-1/cluster-nowherenone'])
    expect(said('cluster')).toEqual([
      expect.stringMatching(`^failure us-east-1/.*: 1 of 2 HSMs can be used: ${source[0]} is DEGRADED`),
      expect.stringMatching(/^failure eu-west-1.*: is DEGRADED, not ACTIVE/),
      expect.stringMatching(/^failure eu-west-1\/cluster-nowherenone: .*was not found/),
    ])
  })

  test('an HSM that takes no connection', async () => {
    const { source } = await place.hsmIds()
    await fault('unreachable', '--hsm', source[1] ?? '')
    const { said, exitCode } = await doctor(place, place.clusterFlags)
    expect([exitCode, said('reach')[0]]).toEqual([
      6,
      expect.stringMatching(
        `^failure us-east-1/.*: 1 of 2 HSMs answer on port 2223: ${source[1]} .*refuses it.*nc -vz`,
      ),
    ])
  })
})

test('the least policy follows from the flags, and nobody is asked for it', async () => {
  const policy = async (...args: string[]) =>
    (await place.run(['doctor', '--print-policy', ...args], { env: { AWS_ENDPOINT_URL: 'http://127.0.0.1:9' } })).json
  expect(await policy('--region=eu-west-1', '--store=secretsmanager:hsm/app', '--lock=dynamodb:locks')).toEqual({
    Version: '2012-10-17',
    Statement: [
      {
        Sid: 'FindClusters',
        Effect: 'Allow',
        Action: ['cloudhsm:DescribeClusters', 'cloudhsm:DescribeBackups'],
        Resource: ['*'],
        Condition: { StringEquals: { 'aws:RequestedRegion': ['eu-west-1'] } },
      },
      {
        Sid: 'KeepCredentials',
        Effect: 'Allow',
        Action: [
          'secretsmanager:DescribeSecret',
          'secretsmanager:GetSecretValue',
          'secretsmanager:PutSecretValue',
          'secretsmanager:UpdateSecretVersionStage',
        ],
        Resource: ['arn:aws:secretsmanager:us-east-1:*:secret:hsm/app-??????'],
      },
      {
        Sid: 'ShareLocks',
        Effect: 'Allow',
        Action: ['dynamodb:GetItem', 'dynamodb:UpdateItem', 'dynamodb:Scan'],
        Resource: ['arn:aws:dynamodb:us-east-1:*:table/locks'],
      },
    ],
  })
  const topic = 'arn:aws:sns:eu-west-1:111122223333:hsm'
  const told = await policy(`--notify=sns:${topic}`)
  expect(told.Statement.slice(1)).toMatchObject([{ Action: ['sns:Publish'], Resource: [topic] }])
  const role = 'arn:aws:iam::111122223333:role/HsmReader'
  const secret = 'arn:aws:secretsmanager:eu-west-1:111122223333:secret:officer-AbCdEf'
  expect(
    (await policy(`--role-arn=${role}`, `--officer-password=secretsmanager:${secret}#password`)).Statement,
  ).toEqual([
    { Sid: 'AssumeRoles', Effect: 'Allow', Action: ['sts:AssumeRole'], Resource: [role] },
    { Sid: 'ReadPasswords', Effect: 'Allow', Action: ['secretsmanager:GetSecretValue'], Resource: [secret] },
  ])
})
