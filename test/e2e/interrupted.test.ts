import { expect, test } from '@jest/globals'
import { descendantsOf } from '../helpers/descendants.js'
import { holdBeforeChange, until } from '../helpers/hold.js'
import type { LockstepOptions } from '../helpers/lockstep.js'
import { endOf, falseClaims, openSite, type Site, US_1, US_2 } from '../helpers/site.js'
import { expectCompleted, expectRolledBack } from './expectations.js'

const NOTHING = { rotations: [], store: false, locks: [] }

/** Runs each action once, when its text first appears on stderr. */
const when = (actions: Record<string, (pid: number) => unknown>): LockstepOptions => ({
  onStderr: (text, pid) => {
    for (const [awaited, act] of Object.entries(actions)) {
      if (text.includes(awaited) && delete actions[awaited]) act(pid)
    }
  },
})

const pressCtrlC = (pid: number) => process.kill(pid, 'SIGINT')

/** Starts a rotation, and returns when the first HSM of the source has the new password while the second one is slow. */
const startSlowWrite = async (site: Site, flags: readonly string[] = [], options: LockstepOptions = {}) => {
  const hold = holdBeforeChange(site)
  const ended = site.start([hold.flag, ...flags], { ...options, ownProcess: true })
  const pid = await hold.reached()
  const mend = await site.fault(`slow --ms 1000 --hsm ${US_2}`)
  await hold.release()
  await until(async () => (await site.passwordsByHsm()).get(US_1) === 'new')
  await mend()
  return { pid, ended }
}

test('a second run exits with 5 and names the first, also from another state folder', async () => {
  await using site = await openSite()
  const hold = holdBeforeChange(site)
  const first = site.start([hold.flag])
  const pid = await hold.reached()
  const refused = [await site.rollback(['--yes']), await site.start(['--store=file:other.age'], site.machineB)]
  await hold.release()

  await expectCompleted(site, await first)
  for (const { exitCode, json } of refused) {
    expect([exitCode, json.error.code, json.error.message]).toEqual([5, 'LOCKED', expect.stringContaining(`${pid}`)])
  }
})

test('Ctrl-C while a secret is fetched exits with 130, and leaves nothing', async () => {
  await using site = await openSite()
  const interrupting = '--admin-password=command:kill -INT $PPID; while kill -0 $PPID; do sleep 0.05; done 2>/dev/null'
  expect(endOf(await site.start([interrupting], { ownProcess: true }))).toBe('130 INTERRUPTED')
  expect(await site.kept()).toEqual(NOTHING)
})

test("Ctrl-C in preflight doesn't wait for a silent HSM, and leaves nothing", async () => {
  await using site = await openSite()
  await site.fault(`silent --hsm ${US_1}`)
  const started = site.start(['--events=/dev/stderr'], when({ '"preflight"': pressCtrlC }))
  expect(endOf(await started)).toBe('130 refused INTERRUPTED')
  expect(await site.kept()).toEqual(NOTHING)
})

test('a second Ctrl-C leaves at once with the JSON of the rotation, and resume completes it', async () => {
  await using site = await openSite()
  const hold = holdBeforeChange(site)
  const started = site.start([hold.flag], when({ 'Ctrl-C again': pressCtrlC }))
  pressCtrlC(await hold.reached())
  expect(endOf(await started)).toBe('4 paused INTERRUPTED')
  await hold.release()
  await expectCompleted(site, await site.resume())
})

test('SIGTERM to every process, as from systemctl stop, lets a write finish', async () => {
  await using site = await openSite({ source: 2 })
  // Unlike Node, AWS's program keeps ignoring the signals that its parent ignores.
  const { pid, ended } = await startSlowWrite(site, ['--pause-before=canary'])
  for (const target of [pid, ...descendantsOf(pid).map((child) => child.pid)]) process.kill(target, 'SIGTERM')

  const paused = await ended
  expect(endOf(paused)).toMatch(/^4 paused (INTERRUPTED|PAUSE_REQUESTED)$/)
  expect(await site.passwords()).toBe('new new old')
  expect(await falseClaims(site, paused)).toEqual([])
  const journal = await site.run(['report', '--format=json'])
  expect(journal.stdout).not.toContain('no answer')
})

test("a process that was frozen for longer than --response-timeout doesn't blame an HSM", async () => {
  await using site = await openSite({ source: 2 })
  const { pid, ended } = await startSlowWrite(site, ['--response-timeout=8'])
  process.kill(pid, 'SIGSTOP')
  const thawAt = Date.now() + 8_500
  await until(async () => Date.now() > thawAt)
  process.kill(pid, 'SIGCONT')
  await expectCompleted(site, await ended)
})

test('a full disk pauses a rotation before its write, and a rollback gets past the torn line', async () => {
  await using site = await openSite()
  await site.start(['--pause-before=canary'])
  expect(endOf(await site.resume([], site.crashAt('full write')))).toBe('4 paused JOURNAL_UNWRITABLE')
  expect(await site.passwords()).toBe('new old')
  await expectRolledBack(site, await site.rollback())
})
