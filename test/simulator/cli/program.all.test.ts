import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { FAULTS } from '../../../src/simulator/faults/catalog.js'
import { type ProgramExit, spawnProgram } from '../../harness/lockstep.js'
import { projectPath } from '../../harness/project.js'
import { fleetFixture, type RunningFleet, simulate } from '../../harness/simulator.js'

const PROGRAM = projectPath('bin/lockstep-sim.js')

function run(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<ProgramExit> {
  return spawnProgram(process.execPath, [PROGRAM, ...args], { env }).ended
}

let sim: RunningFleet
let home: string
beforeAll(async () => {
  sim = await simulate(fleetFixture('two-regions.yaml'))
  home = await mkdtemp(join(tmpdir(), 'lockstep-sim-test-'))
})
afterAll(async () => {
  await sim.stop()
  await rm(home, { recursive: true, force: true })
})

describe('start', () => {
  test('start prints a ready line with the endpoint, the utilities and the environment', () => {
    expect(sim.ready).toEqual({
      ready: true,
      endpoint: expect.stringMatching(/^http:\/\/127\.\d+\.\d+\.1:\d+$/),
      managementUtility: join(sim.dir, 'cloudhsm_mgmt_util'),
      cloudhsmCli: join(sim.dir, 'cloudhsm-cli'),
      control: join(sim.dir, 'control.json'),
      env: {
        AWS_ENDPOINT_URL: sim.ready.endpoint,
        AWS_ACCESS_KEY_ID: expect.stringMatching(/^AKIA[A-Z2-7]{16}$/),
        AWS_SECRET_ACCESS_KEY: expect.any(String),
        AWS_REGION: 'us-east-1',
        AWS_EC2_METADATA_DISABLED: 'true',
        NO_PROXY: new URL(sim.ready.endpoint).hostname,
        no_proxy: new URL(sim.ready.endpoint).hostname,
        LOCKSTEP_CMU: sim.ready.managementUtility,
        LOCKSTEP_CLOUDHSM_CLI: sim.ready.cloudhsmCli,
        LOCKSTEP_SIM_CLOUDHSM_CLI_CONFIG: join(sim.dir, 'cloudhsm-cli.cfg'),
      },
    })
  })

  test('two simulators of one fleet have the same IDs, but separate addresses and state', async () => {
    const other = await simulate(fleetFixture('two-regions.yaml'))
    const [ownState, otherState] = [await sim.state(), await other.state()]
    expect(otherState.hsms.map(({ hsmId }) => hsmId)).toEqual(
      ownState.hsms.map(({ hsmId }) => hsmId),
    )
    const addresses = [...ownState.hsms, ...otherState.hsms].map(({ eniIp }) => eniIp)
    expect(new Set(addresses).size).toBe(addresses.length)
    await other.fault('failures', '--user', 'CU:app_crypto', '--count', '3')
    expect(await sim.state()).toEqual(ownState)
    await other.stop()
  })

  test('start fails if a simulator is already running in the folder', async () => {
    const { exitCode, stderr } = await run([
      'start',
      '--fleet',
      fleetFixture('two-hsms.yaml'),
      '--dir',
      sim.dir,
    ])
    expect(exitCode).toBe(3)
    expect(stderr).toBe(
      `Error: a simulator is already running in ${sim.dir}\nStop it, or choose another folder with --dir.\nCode: ALREADY_RUNNING\n`,
    )
    expect((await sim.state()).hsms).toHaveLength(5)
  })

  test('start names the position of an error in the fleet file', async () => {
    const fleet = join(home, 'bad.yaml')
    await writeFile(
      fleet,
      'version: 1\nfamilies:\n  - name: x\n    clusters:\n      - {region: us-east-1, hsm: 3}\n',
    )
    const { exitCode, stdout } = await run([
      'start',
      '--fleet',
      fleet,
      '--dir',
      join(home, 'bad'),
      '--json',
    ])
    expect(exitCode).toBe(2)
    expect(JSON.parse(stdout)).toEqual({
      error: {
        code: 'FLEET_INVALID',
        message: expect.stringContaining(`${fleet}: families[0].clusters[0]`),
        suggestions: [],
      },
    })
  })

  test("start fails if an HSM's address is in use", async () => {
    const [hsm] = (await sim.state()).hsms
    const fleet = join(home, 'taken.json')
    const clusters = [
      { clusterId: 'cluster-aaaaaaaaaaa', region: 'us-east-1', hsms: [{ eniIp: hsm?.eniIp }] },
    ]
    await writeFile(fleet, JSON.stringify({ version: 1, families: [{ name: 'x', clusters }] }))
    const { exitCode, stderr } = await run([
      'start',
      '--fleet',
      fleet,
      '--dir',
      join(home, 'taken'),
    ])
    expect(exitCode).toBe(3)
    expect(stderr).toContain('Code: ADDRESS_IN_USE\n')
  })

  test.each([
    'SIGTERM',
    'SIGINT',
    'SIGHUP',
  ] as const)('start exits at %s and leaves its folder empty', async (signal) => {
    const dir = join(home, signal)
    const child = spawn(
      process.execPath,
      [PROGRAM, 'start', '--fleet', fleetFixture('two-hsms.yaml'), '--dir', dir],
      {
        stdio: ['pipe', 'pipe', 'inherit'],
      },
    )
    const ended = new Promise((resolve) => child.once('exit', (code) => resolve(code)))
    await Promise.race([once(child.stdout, 'data'), ended])
    expect((await readdir(dir)).length).toBeGreaterThan(0)
    child.kill(signal)
    expect(await ended).toBe(0)
    expect(await readdir(dir)).toEqual([])
  })
})

describe('state and check', () => {
  test("state --json lists the users of every HSM, and doesn't change between calls", async () => {
    const [first, second] = [
      await run(['state', '--dir', sim.dir, '--json']),
      await run(['state', '--dir', sim.dir, '--json']),
    ]
    expect(first).toEqual(second)
    expect(first.exitCode).toBe(0)
    expect(JSON.parse(first.stdout)).toEqual(await sim.state())
    expect(JSON.parse(first.stdout).hsms[0]).toEqual({
      hsmId: expect.any(String),
      clusterId: 'cluster-aaaaaaaaaaa',
      region: 'us-east-1',
      eniIp: expect.any(String),
      users: expect.arrayContaining([
        { id: 4, type: 'CU', name: 'app_crypto', failures: 0, locked: false, sessions: 0 },
      ]),
    })
  })

  test('check exits with 0 if every HSM has the password, and with 6 otherwise', async () => {
    function check(user: string, value: string) {
      return run(['check', '--dir', sim.dir, '--user', user, '--password', 'env:VALUE', '--json'], {
        VALUE: value,
      })
    }
    const right = await check('CU:app_crypto', 'TEST-old-1')
    expect(right.exitCode).toBe(0)
    expect(JSON.parse(right.stdout).hsms.map(({ match }: { match: boolean }) => match)).toEqual(
      Array(5).fill(true),
    )
    const wrong = await check('CU:app_crypto', 'TEST-wrong-1')
    expect(wrong.exitCode).toBe(6)
    expect(JSON.parse(wrong.stdout).hsms[0].match).toBe(false)
    const missing = await check('CU:unknown', 'TEST-old-1')
    expect(missing.exitCode).toBe(6)
    expect(JSON.parse(missing.stdout).hsms[0].match).toBeNull()
  })

  test('check rejects a literal password without printing it', async () => {
    const { exitCode, stderr, stdout } = await run([
      'check',
      '--dir',
      sim.dir,
      '--user',
      'CU:x',
      '--password',
      'TEST-literal-1',
    ])
    expect(exitCode).toBe(2)
    expect(stderr).toContain("Error: --password doesn't accept the password itself\n")
    expect(stderr + stdout).not.toContain('TEST-literal-1')
  })

  test('state without --json shows a table of users for each HSM', async () => {
    const sections = (await run(['state', '--dir', sim.dir])).stdout.split('\n\n')
    expect(sections).toHaveLength(5)
    expect(sections[0]?.split('\n').slice(0, 3)).toEqual([
      expect.stringMatching(/^us-east-1 {2}cluster-aaaaaaaaaaa {2}hsm-\w+ {2}127\./),
      expect.stringMatching(/^ {2}ID +USER +FAILED LOGINS +SESSIONS$/),
      expect.stringMatching(/^ {2}1 +CO:admin +0 +0$/),
    ])
  })

  test('check without --json prints one line for each HSM', async () => {
    const args = ['check', '--dir', sim.dir, '--user', 'CU:app_crypto', '--password', 'env:VALUE']
    const lines = (await run(args, { VALUE: 'TEST-wrong-1' })).stdout.split('\n')
    expect(lines[1]).toMatch(/^cluster-aaaaaaaaaaa +hsm-\w+ +no$/)
  })
})

describe('env', () => {
  test('env sets the variables of the ready line, and puts the utilities on the PATH', async () => {
    const { stdout, exitCode } = await run(['env', '--dir', sim.dir])
    expect(exitCode).toBe(0)
    const shown = ['AWS_PROFILE', ...Object.keys(sim.ready.env)]
      .map((name) => `"$${name}"`)
      .join(' ')
    const shell = spawnSync(
      'sh',
      ['-c', `${stdout}\nprintf '%s\\n' ${shown}; command -v cloudhsm-cli`],
      {
        env: { PATH: process.env['PATH'], AWS_PROFILE: 'mine' },
        encoding: 'utf8',
      },
    )
    expect(shell.stdout.trimEnd().split('\n')).toEqual([
      '',
      ...Object.values(sim.ready.env),
      sim.ready.cloudhsmCli,
    ])
  })

  test('env --shell fish prints fish syntax', async () => {
    const { stdout } = await run(['env', '--dir', sim.dir, '--shell', 'fish'])
    expect(stdout.split('\n')).toEqual([
      'set -e AWS_PROFILE',
      'set -e AWS_SESSION_TOKEN',
      ...Object.entries(sim.ready.env).map(([name, value]) => `set -gx ${name} '${value}'`),
      `set -gx PATH '${sim.dir}' $PATH`,
      '',
    ])
  })

  test('env without a running simulator prints only an error', async () => {
    const { exitCode, stderr, stdout } = await run(['env', '--dir', home])
    expect(exitCode).toBe(3)
    expect(stdout).toBe('')
    expect(stderr).toBe(
      `Error: no simulator is running in ${home}\nStart one:\n  lockstep-sim start --dir ${home}\nCode: NOT_RUNNING\n`,
    )
  })
})

describe('invalid input', () => {
  test.each<[string, readonly string[], number, string]>([
    ['an unknown command', ['begin'], 2, 'unknown command "begin"'],
    ['an empty --dir', ['state', '--dir='], 2, 'missing flag --dir'],
    [
      'a folder without a simulator',
      ['state', '--dir', '/nonexistent'],
      3,
      'no simulator is running in /nonexistent',
    ],
    ['an unknown flag', ['state', '--folder', 'x'], 2, "unknown flag '--folder'"],
    ['a missing fault name', ['fault', '--dir', 'x'], 2, 'missing fault name'],
    ['an unknown fault', ['fault', '--dir', 'x', 'rain'], 2, 'unknown fault "rain"'],
    [
      'a flag of another fault',
      ['fault', '--dir', 'x', 'silent', '--ms', '5'],
      2,
      "fault silent doesn't accept --ms",
    ],
    ['a missing flag of a fault', ['fault', '--dir', 'x', 'slow'], 2, 'fault slow needs --ms'],
    [
      'a cluster fault without a cluster',
      ['fault', '--dir', 'x', 'added'],
      2,
      'fault added needs --cluster or --region',
    ],
    ['an unknown shell', ['env', '--dir', 'x', '--shell', 'csh'], 2, 'unknown shell "csh"'],
    [
      '--hsm on an AWS fault',
      ['fault', '--dir', 'x', 'throttle', '--hsm', 'hsm-a'],
      2,
      "fault throttle doesn't accept --hsm",
    ],
  ])('lockstep-sim reports %s as a JSON error', async (_, args, code, message) => {
    const ended = await run([...args, '--json'])
    expect(ended.exitCode).toBe(code)
    expect(JSON.parse(ended.stdout)).toEqual({
      error: { code: expect.any(String), message, suggestions: expect.any(Array) },
    })
  })

  test.each<[string, readonly string[], string]>([
    [
      'an unknown HSM',
      ['silent', '--hsm', 'hsm-nowhere2222'],
      'no HSM hsm-nowhere2222 in this fleet',
    ],
    [
      'an unknown user',
      ['logged-in', '--user', 'CU:unknown'],
      'none of the HSMs has the user CU:unknown',
    ],
    [
      'an unknown cluster',
      ['added', '--cluster', 'cluster-x'],
      'no cluster cluster-x in this fleet',
    ],
    ['an unknown operation', ['refuse', '--operation', 'dance'], 'unknown operation "dance"'],
    [
      'a bad number',
      ['slow', '--ms', 'long'],
      '--ms must be a whole number of at least 0, not "long"',
    ],
    ['a bad user', ['logged-in', '--user', 'joe'], 'invalid user "joe"'],
  ])('a fault with %s fails and changes nothing', async (_, args, message) => {
    const before = await sim.state()
    await expect(sim.fault(...args)).rejects.toThrow(message)
    expect(await sim.state()).toEqual(before)
  })

  test.each<[readonly string[], string]>([
    [['unreachabel'], 'Did you mean unreachable?'],
    [['silent', '--region', 'eu-wset-1'], 'Did you mean eu-west-1?'],
    [['throttle', '--region', 'us-east1'], 'Did you mean us-east-1?'],
    [['added', '--cluster', 'cluster-bbbbbbbbbb'], 'Did you mean cluster-bbbbbbbbbbb?'],
  ])('the typo in the fault %j gets a suggestion', async (args, suggestion) => {
    await expect(sim.fault(...args)).rejects.toHaveProperty('suggestions.0', suggestion)
  })

  test('a typo in a command gets a suggestion', async () => {
    expect((await run(['fualt'])).stderr).toContain('Did you mean fault?')
  })

  test.each([['--help'], ['fault --help']])('%s fits 80 columns', async (args) => {
    const { stdout } = await run(args.split(' '))
    expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([])
  })

  test('fault --help lists every fault', async () => {
    const { exitCode, stdout } = await run(['fault', '--help'])
    expect(exitCode).toBe(0)
    const named = stdout.split('\n').map((line) => /^ {2}([a-z-]+)/.exec(line)?.[1])
    expect(named).toEqual(expect.arrayContaining(Object.keys(FAULTS)))
  })
})
