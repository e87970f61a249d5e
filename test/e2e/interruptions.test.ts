import { spawnSync } from 'node:child_process'
import { afterAll, expect, test } from '@jest/globals'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import type { ProgramExit } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'
import { FILE_STATE, ROTATE, TO_NEW, Workspace } from '../harness/workspace.js'
import { descendantsOf } from './descendants.js'
import { skipLongWaits } from './skip-long-waits.js'

/**
 * The variable that stops lockstep's timer. However slow the machine is, lockstep then sees no time
 * pass between two signals.
 */
const STOPPED_TIMER = { NODE_OPTIONS: '--import=data:text/javascript,performance.now=()=>0' }

const ALL_OLD = { hsms: ['old', 'old'], secrets: ['old', 'old'] }
const SOURCE_CHANGED = { hsms: ['new', 'old'], secrets: ['old', 'old'] }
const SOURCE_FINISHED = { hsms: ['new', 'old'], secrets: ['new', 'old'] }
const ALL_NEW = { hsms: ['new', 'new'], secrets: ['new', 'new'] }

/** A hook that logs its call in the file `timeline`, as `START` does. */
const STOP = 'echo "stop $LOCKSTEP_REGION" >> timeline'
const START = 'echo "start $LOCKSTEP_REGION" >> timeline'
const SOURCE_RESTARTED = 'stop us-east-1\nstart us-east-1\n'

afterAll(runUtilitiesInProcess())

test('after SIGKILL during a write, a resume from a file state finishes by syncUser', async () => {
  await using workspace = await Workspace.open('cmu', FILE_STATE)
  await killDuringFirstWrite(workspace)

  expect((await runOnFleet(workspace.host(), 'status')).stdout).toContain(
    'The rotation of payments was killed',
  )
  expect(await runOnFleet(workspace.host(), 'rotate:resume --yes')).toMatchObject({ exitCode: 0 })
  expect(await workspace.passwords()).toEqual(ALL_NEW)
  const [, clone] = (await workspace.fleet.state({ counters: true })).hsms
  expect(clone?.operations).toHaveProperty('insert', 1)
  expect(clone?.operations).not.toHaveProperty('change')
})

test('after SIGKILL during a write, a rollback waits, and restores the old password', async () => {
  await using workspace = await Workspace.open('cloudhsm-cli')
  await killDuringFirstWrite(workspace)

  const rollback = 'rotate:rollback --yes --events events.jsonl'
  using _ = skipLongWaits()
  expect(await runOnFleet(workspace.host(), rollback)).toMatchObject({ exitCode: 0 })
  expect(await workspace.passwords()).toEqual(ALL_OLD)
  const types = (await workspace.events()).map(({ type }) => type)
  expect(types.slice(0, types.indexOf('write'))).toContain('wait-ended')
})

test.each([
  ['INT', 'every process', 'cloudhsm-cli'],
  ['TERM', 'every process', 'cloudhsm-cli'],
  ['HUP', 'every process', 'cloudhsm-cli'],
  // CMU itself ends at SIGTERM, so our units and image send it only to lockstep.
  ['TERM', 'lockstep', 'cmu'],
] as const)('SIG%s to %s during a write of %s undoes the stage', async (signal, receiver, utility) => {
  await using workspace = await Workspace.open(utility, {
    'before-change': STOP,
    'after-change': START,
  })
  const { child, ended } = workspace.start(`${ROTATE} --json`)
  workspace.duringFirstWrite(() => {
    if (receiver === 'lockstep') child.kill(`SIG${signal}`)
    else signalEveryProcess(Number(child.pid), signal)
  })

  await expectCleanPause(workspace, await ended)
  expect(await workspace.passwords()).toEqual(ALL_OLD)
  expect(await workspace.read('timeline')).toBe(SOURCE_RESTARTED)
  const [source] = (await workspace.fleet.state({ counters: true })).hsms
  expect(source?.operations).toHaveProperty('change', 2)
})

test.each([
  'HUP',
  'INT',
  'TERM',
])('SIG%s to lockstep ends before-change with its programs, and applications start again', async (signal) => {
  // after-change gets the lock only once the program that before-change waits for has ended.
  const hooks = {
    'before-change': `${STOP}; flock lock sh -c "kill -${signal} $PPID; sleep 600"; echo late >> timeline`,
    'after-change': `flock lock ${START}`,
  }
  await using workspace = await Workspace.open('cloudhsm-cli', hooks)

  await expectCleanPause(
    workspace,
    await workspace.start(`${ROTATE} --json`, { detached: true }).ended,
  )
  expect(await workspace.read('timeline')).toBe(SOURCE_RESTARTED)
  const [source] = (await workspace.fleet.state({ counters: true })).hsms
  expect(source?.operations).not.toHaveProperty('change')
})

test('a Ctrl-C that a wrapper passes on too counts only once', async () => {
  const hooks = { 'before-change': `${STOP}; kill -INT $PPID 0`, 'after-change': START }
  await using workspace = await Workspace.open('cloudhsm-cli', hooks)
  const { child, ended } = workspace.start(`${ROTATE} --json`, {
    detached: true,
    env: STOPPED_TIMER,
  })
  // Wait until lockstep has seen the first signal, or the two could arrive as one.
  child.stderr.on('data', (text: string) => {
    if (text.includes('Ctrl-C')) child.kill('SIGINT')
  })

  await expectCleanPause(workspace, await ended)
  expect(await workspace.read('timeline')).toBe(SOURCE_RESTARTED)
})

test('an after-change that Ctrl-C has ended runs again, and no further stage begins', async () => {
  const pressOnce = 'if [ ! -e pressed ]; then touch pressed; kill -INT 0; exit 1; fi'
  const hooks = { 'before-change': STOP, 'after-change': `${pressOnce}; ${START}` }
  await using workspace = await Workspace.open('cmu', hooks)

  await expectCleanPause(
    workspace,
    await workspace.start(`${ROTATE} --json`, { detached: true }).ended,
  )
  expect(await workspace.read('timeline')).toBe(SOURCE_RESTARTED)
  expect(await workspace.passwords()).toEqual(SOURCE_FINISHED)
})

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('%s connects again before its write, if before-change has outlasted a connection', async (utility) => {
  const fault = '"$LOCKSTEP_NODE" "$SIMULATOR" fault unreachable --dir ..'
  const dropOnce = `if [ ! -e dropped ]; then touch dropped; ${fault}; ${fault} --off; fi`
  await using workspace = await Workspace.open(utility, {
    'before-change': dropOnce,
    'after-change': START,
  })

  const host = workspace.host({ SIMULATOR: projectPath('bin/lockstep-sim.js') })
  expect(await runOnFleet(host, `rotate:start ${TO_NEW} --events events.jsonl`)).toMatchObject({
    exitCode: 0,
  })
  expect(await workspace.passwords()).toEqual(ALL_NEW)
  // A write on the broken session would be repeated too, but with a warning.
  expect((await workspace.events()).filter(({ type }) => type === 'warning')).toEqual([])
})

test("a second Ctrl-C exits without waiting for the HSM's answer, and says what that skips", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli')
  await workspace.fleet.fault('die-after')
  const { child, ended } = workspace.start(`${ROTATE} --json`)
  workspace.duringFirstWrite(() => child.kill('SIGINT'))
  // Signals that follow the first too closely don't count, so keep pressing.
  child.stderr.on('data', (text: string) => {
    if (!text.includes('Ctrl-C')) return
    const pressing = setInterval(() => child.kill('SIGINT'), 100)
    child.on('exit', () => clearInterval(pressing))
  })

  const { exitCode, stdout, stderr } = await ended
  expect({ exitCode, stdout }).toEqual({ exitCode: 4, stdout: '' })
  expect(await workspace.passwords()).toEqual(SOURCE_CHANGED)
  expect(stderr).toMatch(/^Canceling.*password/m)
  expect(stderr).toMatch(/^Exited.*password/m)
})

test("a rotation and its hook finish, and exit with 0, after the output's reader has left", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', { 'after-change': 'echo started' })
  const { child, ended } = workspace.start(ROTATE)
  workspace.duringFirstWrite(() => {
    child.stdout.destroy()
    child.stderr.destroy()
  })

  expect(await ended).toMatchObject({ exitCode: 0, stdout: '' })
  expect(await workspace.passwords()).toEqual(ALL_NEW)
})

/** Expects that a signal has paused the run between two stages, with nothing left to wait for. */
async function expectCleanPause(
  workspace: Workspace,
  { exitCode, stdout }: ProgramExit,
): Promise<void> {
  expect(JSON.parse(stdout)).toMatchObject({ outcome: 'paused', error: { code: 'INTERRUPTED' } })
  expect(exitCode).toBe(4)
  // A write that had lost its answer would still be in flight.
  const atRest = { lease: null, changing: null, inFlight: null }
  expect(await workspace.states()).toMatchObject([atRest, atRest])
}

async function killDuringFirstWrite(workspace: Workspace): Promise<void> {
  const { child, ended } = workspace.start(ROTATE)
  workspace.duringFirstWrite(() => child.kill('SIGKILL'))
  expect(await ended).toMatchObject({ exitCode: null })
  expect(await workspace.passwords()).toEqual(SOURCE_CHANGED)
}

/**
 * Sends a signal to a process and its descendants, as `systemctl stop` does. It uses the shell's
 * `kill`, which goes on after a process that has ended.
 */
function signalEveryProcess(pid: number, signal: string): void {
  const pids = [pid, ...descendantsOf(pid).map((child) => child.pid)]
  spawnSync('sh', ['-c', `kill -${signal} ${pids.join(' ')}`])
}
