import { spawnSync } from 'node:child_process'
import { expect, test } from '@jest/globals'
import { descendantsOf } from './descendants.js'
import { FILE_STATE, ROTATE, Site } from './site.js'

const SKIP_LONG_WAITS = {
  NODE_OPTIONS: `--import=${new URL('skip-long-waits.js', import.meta.url)}`,
}

const ALL_OLD = { hsms: ['old', 'old'], secrets: ['old', 'old'] }
const SOURCE_CHANGED = { hsms: ['new', 'old'], secrets: ['old', 'old'] }
const ALL_NEW = { hsms: ['new', 'new'], secrets: ['new', 'new'] }

test('after SIGKILL during a write, a resume from a file state finishes by syncUser', async () => {
  await using site = await Site.open('cmu', FILE_STATE)
  await killDuringFirstWrite(site)

  expect(await site.run('rotate resume --yes')).toMatchObject({ exitCode: 5 })
  expect(await site.run('rotate resume --yes --take-over')).toMatchObject({ exitCode: 0 })
  expect(await site.passwords()).toEqual(ALL_NEW)
  const [, clone] = (await site.fleet.state({ counters: true })).hsms
  expect(clone?.operations).toHaveProperty('insert', 1)
  expect(clone?.operations).not.toHaveProperty('change')
})

test('after SIGKILL during a write, a rollback waits, and restores the old password', async () => {
  await using site = await Site.open('cloudhsm-cli')
  await killDuringFirstWrite(site)

  const rollback = 'rotate rollback --yes --take-over --events events.jsonl'
  expect(await site.run(rollback, SKIP_LONG_WAITS)).toMatchObject({ exitCode: 0 })
  expect(await site.passwords()).toEqual(ALL_OLD)
  const types = (await site.events()).map(({ type }) => type)
  expect(types.slice(0, types.indexOf('write'))).toContain('wait-ended')
})

test.each([
  ['INT', 'cloudhsm-cli'],
  ['TERM', 'cmu'],
  ['HUP', 'cloudhsm-cli'],
] as const)('SIG%s to lockstep and to %s lets the write finish, and pauses', async (signal, utility) => {
  await using site = await Site.open(utility)
  const { child, ended } = site.start(`${ROTATE} --json`)
  site.duringFirstWrite(() => signalEveryProcess(Number(child.pid), signal))

  const { exitCode, stdout } = await ended
  expect(JSON.parse(stdout)).toMatchObject({ outcome: 'paused', error: { code: 'INTERRUPTED' } })
  expect(exitCode).toBe(4)
  expect(await site.passwords()).toEqual(SOURCE_CHANGED)
  // A write that had lost its answer would still be in flight.
  const released = { lease: null, inFlight: null }
  expect(await site.states()).toMatchObject([released, released])
})

test("a second Ctrl-C exits without waiting for the HSM's answer", async () => {
  await using site = await Site.open('cloudhsm-cli')
  await site.fleet.fault('die-after')
  const { child, ended } = site.start(`${ROTATE} --json`)
  site.duringFirstWrite(() => child.kill('SIGINT'))
  // Two signals that are sent at once can arrive as one.
  child.stderr.on('data', (text: string) => {
    if (text.includes('Ctrl-C')) child.kill('SIGINT')
  })

  expect(await ended).toMatchObject({ exitCode: 4, stdout: '' })
  expect(await site.passwords()).toEqual(SOURCE_CHANGED)
})

test("a rotation and its hook finish, and exit with 0, after the output's reader has left", async () => {
  await using site = await Site.open('cloudhsm-cli', { 'after-change': 'echo started' })
  const { child, ended } = site.start(ROTATE)
  site.duringFirstWrite(() => {
    child.stdout.destroy()
    child.stderr.destroy()
  })

  expect(await ended).toMatchObject({ exitCode: 0, stdout: '' })
  expect(await site.passwords()).toEqual(ALL_NEW)
})

async function killDuringFirstWrite(site: Site): Promise<void> {
  const { child, ended } = site.start(ROTATE)
  site.duringFirstWrite(() => child.kill('SIGKILL'))
  expect(await ended).toMatchObject({ exitCode: null })
  expect(await site.passwords()).toEqual(SOURCE_CHANGED)
}

/** Acts as `systemctl stop` does. The shell's `kill` goes on after a process that has ended. */
function signalEveryProcess(pid: number, signal: string): void {
  const pids = [pid, ...descendantsOf(pid).map((child) => child.pid)]
  spawnSync('sh', ['-c', `kill -${signal} ${pids.join(' ')}`])
}
