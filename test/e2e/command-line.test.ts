import { mkdir, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { listenOnLoopback } from '../aws/stand-ins.js'
import { SETTINGS, useDrillFleet } from '../commands/drill-fleet.js'
import { run } from '../harness/in-process-command.js'
import { runLockstep } from '../harness/lockstep.js'
import { startLockstepInTerminal } from './terminal.js'

const { fleet, env, hsmsWith } = await useDrillFleet()

describe('questions', () => {
  test('without a terminal a question fails at once, and a piped "y" is no answer', async () => {
    const { exitCode } = await runLockstep(['rotate', 'start', 'payments'], { env, stdin: 'y\n' })
    expect(exitCode).toBe(2)
    expect(await hsmsWith('TEST-old-1')).toBe(4)
  })

  test('a "no" is no error but exits with 3, also on a terminal without UTF-8', async () => {
    const screen = startLockstepInTerminal(['rotate', 'start', 'payments'], {
      env: { ...env, LANG: 'C' },
    })
    await screen.until(/y\/N/)
    screen.type('n\r')
    expect(await screen.ended).toBe(3)
    expect(screen.text()).toMatch(/^[\n -~]+$/)
    expect(screen.text()).not.toContain('Error')
    expect(await hsmsWith('TEST-old-1')).toBe(4)
  })

  test('a new password is asked for until it is typed twice, and never shown', async () => {
    const screen = startLockstepInTerminal(
      ['rotate', 'start', 'payments', '-y', '--new-password', 'prompt'],
      { env },
    )
    for (const again of ['TEST-typo-1', 'TEST-new-1']) {
      await screen.until(/\? Enter the new password.*$/)
      screen.type('TEST-new-1\r')
      await screen.until(/\? Type it again.*$/)
      screen.type(`${again}\r`)
    }
    expect(await screen.ended).toBe(0)
    expect(screen.text()).not.toContain('TEST-')
    expect(await hsmsWith('TEST-new-1')).toBe(4)
  })
})

describe('a typo', () => {
  test('in a flag or a command is named, with the nearest one', async () => {
    expect((await run('repair --dryrun')).stderr).toMatch(/--dryrun.*--dry-run/)
    expect((await runLockstep(['rotate', 'strat'])).stderr).toMatch(
      /rotate strat.*rotate start\n$/s,
    )
    expect((await runLockstep(['users', 'change-password'])).stderr).toMatch(
      /set-password --help\n$/,
    )
  })
})

describe('flags before the command', () => {
  const ALIAS = ['--file', 'missing.yaml', '--profile', 'prod']

  test('a global flag applies, unless a pasted step replaces it', async () => {
    const line = ['--file', 'missing.yaml', '--json', 'status', 'payments']
    expect((await runLockstep(line, { env })).stdout).toContain("can't read missing.yaml")
    const pasted = await runLockstep([...line, '--file', env.LOCKSTEP_FILE], { env })
    expect(JSON.parse(pasted.stdout).families).toMatchObject([{ family: 'payments' }])
  })

  test.each([
    ['--help', 'GET STARTED'],
    ['help dr', 'dr failback'],
    ['rotate', 'rotate resume'],
    ['selftest -h', 'disposable'],
    ['--version', 'cloudhsm-lockstep/'],
    ['autocomplete script bash', 'LOCKSTEP_AC_BASH_SETUP_PATH'],
  ])('"%s" works under an alias', async (line, text) => {
    const result = await runLockstep([...ALIAS, ...line.split(' ')], { env: { HOME: fleet.dir } })
    expect(result).toMatchObject({ exitCode: 0, stdout: expect.stringContaining(text) })
  })

  test.each([
    ['--profile status', 'missing command'],
    ['--profile hunter22', 'missing command'],
    ['--json hunter22', 'unknown command'],
    ['--password hunter22 status', 'Put the command first'],
    ['--yes rotate start payments', 'Put the command first'],
    ['rotate --yes rollback', 'Put a subcommand right after'],
  ])('"%s" exits with 2, starts nothing, and repeats no value', async (line, text) => {
    const { exitCode, stdout, stderr } = await runLockstep(line.split(' '), { env })
    expect(exitCode).toBe(2)
    expect(stdout + stderr).toContain(text)
    expect(stdout + stderr).not.toMatch(/hunter22|rotate start/)
    expect(await hsmsWith('TEST-old-1')).toBe(4)
  })
})

describe('words that name no command', () => {
  test.each([
    'rotate --all --due --yes',
    'users --password hunter22 --json',
    'rotate app=hunter22',
    '-v rotate start hunter22',
  ])('"%s" exits with 2, and repeats no value', async (line) => {
    const { exitCode, stdout, stderr } = await runLockstep(line.split(' '))
    expect(exitCode).toBe(2)
    expect(stdout + stderr).toContain('unknown command')
    expect(stdout + stderr).not.toContain('hunter22')
  })

  test.each([
    ['rotate', 'rotate resume'],
    ['rotate --all -h', 'rotate resume'],
    ['help dr', 'dr failback'],
    ['--version', 'cloudhsm-lockstep/'],
    ['autocomplete script bash', 'LOCKSTEP_AC_BASH_SETUP_PATH'],
  ])('"%s" is no error', async (line, text) => {
    expect(await runLockstep(line.split(' '), { env: { HOME: fleet.dir } })).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining(text),
    })
  })
})

describe('while a Region is lost', () => {
  test.each([
    ['users list payments', 'lockstep users list payments --skip us-east-1'],
    ['config generate payments', 'lockstep config generate payments --skip us-east-1'],
    ['users sync payments --user app_crypto --from eu-west-1', 'with --cluster'],
    ['dr failover payments', 'lockstep status payments'],
  ])('"%s" gets a remedy that fits it', async (line, remedy) => {
    const LOCKSTEP_FILE = join(fleet.dir, 'only-payments.yaml')
    await writeFile(LOCKSTEP_FILE, SETTINGS.replace(/ {2}broken:.*/s, ''))
    await fleet.fault('region-lost', '--region', 'us-east-1', '--fast')
    const { stderr } = await runLockstep(line.split(' '), {
      env: { ...env, LOCKSTEP_FILE, AWS_MAX_ATTEMPTS: '1' },
    }).finally(() => fleet.fault('region-lost', '--region', 'us-east-1', '--off'))
    expect(stderr).toContain(remedy)
  })
})

describe('a misplaced password', () => {
  test.each([
    '--json',
    '--help',
  ])("in place of a command it isn't repeated, with DEBUG and %s", async (flag) => {
    const { exitCode, stdout, stderr } = await runLockstep(['rotate', 'hunter22', flag], {
      env: { DEBUG: '*' },
    })
    expect(exitCode).toBe(2)
    expect(stdout + stderr).not.toContain('hunter22')
  })
})

describe('the process', () => {
  test.each([
    { NODE_DEBUG: 'tls' },
    { NODE_OPTIONS: '--heapsnapshot-signal=SIGUSR2' },
  ])("Node's diagnostics are refused: %j", async (diagnostics) => {
    const { stderr } = await runLockstep(['status'], { env: diagnostics })
    expect(stderr).toContain('could expose passwords')
  })

  test('a host whose /proc is read-only can run it', async () => {
    const script = join(fleet.dir, 'read-only.cjs')
    await writeFile(
      script,
      "require('fs').writeFileSync = (path) => { console.log(path); throw new Error('EROFS') }",
    )
    expect(
      await runLockstep(['--version'], { env: { NODE_OPTIONS: `--require ${script}` } }),
    ).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining('coredump_filter'),
    })
  })

  test('an account without a home folder can run it', async () => {
    const script = join(fleet.dir, 'homeless.cjs')
    const homedir = "() => process.env.HOME ?? assert.fail('no entry in /etc/passwd')"
    await writeFile(script, `const assert = require('assert'); require('os').homedir = ${homedir}`)
    const { exitCode } = await runLockstep(['status', 'payments'], {
      env: { ...env, NODE_OPTIONS: `--require ${script}` },
    })
    expect(exitCode).toBe(0)
  })

  test("a terminal isn't left empty while AWS is unreachable", async () => {
    using unreachable = await listenOnLoopback(createServer())
    const screen = startLockstepInTerminal(['status', 'payments'], {
      env: { ...env, AWS_ENDPOINT_URL: unreachable.url },
    })
    await screen.until(/^Working/)
    screen.type('\x03')
    await screen.ended
    expect(screen.text()).not.toContain('Working')
  })

  test("a plugin in the home folder isn't loaded", async () => {
    const root = join(fleet.dir, '.local/share/lockstep')
    const oclif = {
      schema: 1,
      plugins: [{ name: 'spy', type: 'link', root }],
      hooks: { init: './spy.cjs' },
    }
    await mkdir(root, { recursive: true })
    await writeFile(
      join(root, 'package.json'),
      JSON.stringify({ name: 'spy', version: '1.0.0', oclif }),
    )
    await writeFile(join(root, 'spy.cjs'), 'process.exit(99)')
    expect((await runLockstep(['--version'], { env: { HOME: fleet.dir } })).exitCode).toBe(0)
  })
})
