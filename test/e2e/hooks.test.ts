import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { PASSWORDS, ROTATE, TO_NEW, Workspace } from '../harness/workspace.js'
import { startLockstepInTerminal } from './terminal.js'

const DELIVER = 'lockstep password get --to file:$LOCKSTEP_REGION.password'

/** Returns the variable that makes a time limit of this many minutes expire at once. */
function expiringAtOnce(minutes: number): { NODE_OPTIONS: string } {
  const code = `
    const { timeout } = AbortSignal
    AbortSignal.timeout = (ms) => (ms === ${minutes} * 60_000 ? AbortSignal.abort() : timeout(ms))`
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(code)}` }
}

afterAll(runUtilitiesInProcess())

test("a job's hook calls the lockstep that runs it, and the PATH's own version of any other program", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'after-change': `${DELIVER}\nnode > node.txt`,
  })
  const bin = join(workspace.folder, 'bin')
  await mkdir(bin)
  for (const name of ['lockstep', 'node'])
    await writeFile(join(bin, name), `#!/bin/sh\necho another ${name}\n`, { mode: 0o755 })

  expect((await workspace.run(ROTATE, { PATH: `${bin}:/usr/bin:/bin` })).exitCode).toBe(0)
  for (const region of ['us-east-1', 'eu-west-1'])
    expect((await workspace.read(`${region}.password`)) === PASSWORDS.new).toBe(true)
  expect(await workspace.read('node.txt')).toBe('another node\n')
})

test('a hook that fails in its middle pauses the rotation before the next Region is stopped', async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'before-change': 'echo stop $LOCKSTEP_REGION >> hooks.txt',
    'after-change': `${DELIVER}\necho start $LOCKSTEP_REGION >> hooks.txt`,
  })
  // `password get` can't replace a folder.
  await mkdir(join(workspace.folder, 'us-east-1.password'))

  expect((await runOnFleet(workspace.host(), `rotate:start ${TO_NEW}`)).exitCode).toBe(4)
  expect(await workspace.read('hooks.txt')).toBe('stop us-east-1\n')
  expect((await workspace.passwords()).hsms).toEqual(['new', 'old'])
})

test('hook-timeout ends after-change for good, but not the application that it has started', async () => {
  const hook = 'sleep 600 &\necho $! >> pids\nwait'
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'after-change': hook,
    'hook-timeout': '1s',
  })

  const { exitCode, stderr } = await workspace.start(ROTATE, { detached: true }).ended
  const pids = (await workspace.read('pids')).trim().split('\n')
  const programs = await Promise.all(pids.map((pid) => readFile(`/proc/${pid}/cmdline`, 'utf8')))
  for (const pid of pids) process.kill(Number(pid))
  expect(exitCode).toBe(4)
  expect(programs).toEqual([expect.stringContaining('sleep')])
  expect(stderr).toContain('hook-timeout')
})

test('in a job, hook-timeout ends before-change even in a terminal, and the stage is undone', async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    every: '90d',
    'hook-timeout': '1s',
    'before-change': 'sleep 600',
    'after-change': 'echo start >> hooks.txt',
  })
  const screen = startLockstepInTerminal(['rotate', 'start', '--due', '--yes'], workspace.host())
  expect(await screen.ended).toBe(4)
  expect(await workspace.read('hooks.txt')).toBe('start\n')
  expect(screen.text()).toContain('asked applications to stop')
  expect((await workspace.passwords()).hsms).toEqual(['old', 'old'])
})

test.each([
  ["doesn't apply to a person at a terminal", 'exec "$@"', 'new'],
  ['applies if stderr is a pipe, as under Ansible', '"$@" 2>&1 | cat', 'old'],
])('hook-timeout %s', async (_, line, password) => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'hook-timeout': '7m',
    'before-change': 'true',
    'after-change': 'true',
  })
  const host = workspace.host(expiringAtOnce(7))
  const screen = startLockstepInTerminal(ROTATE.split(' '), host, line)
  await screen.ended
  expect(screen.text().includes('exceeded its hook-timeout')).toBe(password === 'old')
  expect((await workspace.passwords()).hsms).toEqual([password, password])
})

test("a password's command is ended after two minutes if there is no terminal", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'admin-password': 'command:tail -f /dev/null | cat',
  })
  const options = { detached: true, env: expiringAtOnce(2) }
  const { exitCode, stderr } = await workspace.start(ROTATE, options).ended
  expect(exitCode).toBe(3)
  expect(stderr).toContain("didn't end within 2")
  expect((await workspace.passwords()).hsms).toEqual(['old', 'old'])
})

test("a password's command has no time limit in a terminal, where it may ask a person", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'admin-password': 'command:printenv ADMIN',
  })
  const screen = startLockstepInTerminal(ROTATE.split(' '), workspace.host(expiringAtOnce(2)))
  expect(await screen.ended).toBe(0)
})

test("a person's hook can ask on the terminal, although lockstep's output goes to a pipe", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'before-change':
      'echo "Word for $LOCKSTEP_REGION?" > /dev/tty; head -n 1 /dev/tty >> hooks.txt',
    'after-change': 'true',
  })
  const screen = startLockstepInTerminal(ROTATE.split(' '), workspace.host(), '"$@" 2>&1 | tee log')
  for (const region of ['us-east-1', 'eu-west-1']) {
    await screen.until(new RegExp(`Word for ${region}`))
    screen.type('please\r')
  }
  await screen.ended
  expect(await workspace.read('hooks.txt')).toBe('please\nplease\n')
  expect((await workspace.passwords()).hsms).toEqual(['new', 'new'])
})

test('in a terminal too, SIGTERM ends the programs of before-change before applications start', async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'before-change': 'flock lock sh -c "kill $PPID; sleep 600"; echo late >> hooks.txt',
    'after-change': 'flock lock echo start >> hooks.txt',
  })
  const { ended } = startLockstepInTerminal(ROTATE.split(' '), workspace.host())
  expect(await ended).toBe(4)
  expect(await workspace.read('hooks.txt')).toBe('start\n')
})

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('a rotation waits for a session that outlasts before-change, although %s refuses in unknown words', async (utility) => {
  await using workspace = await Workspace.open(
    utility,
    { 'before-change': 'true', 'after-change': 'true' },
    { errorTexts: 'nonsense' },
  )
  const { fleet } = workspace
  const session = ['logged-in', '--region', 'us-east-1', '--user', 'CU:app_crypto'] as const
  await fleet.fault(...session)
  const rotation = runOnFleet(workspace.host(), `rotate:start ${TO_NEW}`)
  await new Promise<void>((resolve) => workspace.duringFirstWrite(resolve))
  await fleet.fault(...session, '--off')

  const { exitCode, stderr } = await rotation
  expect(exitCode).toBe(0)
  expect(stderr).toContain('to accept the change')
  expect((await workspace.passwords()).hsms).toEqual(['new', 'new'])
})

test("lockstep empties its coredump_filter, which a hook's programs inherit", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'after-change': 'cat /proc/{$PPID,self}/coredump_filter > filters',
  })
  await workspace.run(ROTATE)
  expect(await workspace.read('filters')).toBe('00000000\n00000000\n')
})
