import { chmod, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { holdBeforeChange, until } from '../helpers/hold.js'
import { endOf, openSite, US_1 } from '../helpers/site.js'
import { expectCompleted, expectRolledBack } from './expectations.js'

const NOTHING = { rotations: [], store: false, locks: [] }
const WRITE_PID = '--admin-password=command:echo $PPID > pid; echo TEST-officer-1'

const pressCtrlC = (pid: number) => process.kill(pid, 'SIGINT')

test('a second run exits with 5 and names the first, also with another store', async () => {
  await using site = await openSite()
  const hold = holdBeforeChange(site)
  const first = site.start([hold.flag])
  await hold.reached()
  const refused = [await site.rollback(['--yes']), await site.start(['--store=file:other.age'])]
  await hold.release()

  const completed = await first
  await expectCompleted(site, completed)
  for (const { exitCode, json } of refused) {
    expect([exitCode, json.error.code, json.error.message]).toEqual([
      5,
      'LOCKED',
      expect.stringContaining(completed.json.rotationId),
    ])
  }
})

test('Ctrl-C while a secret is fetched exits with 130, and leaves nothing', async () => {
  await using site = await openSite()
  const interrupting =
    '--admin-password=command:kill -INT $PPID; while kill -0 $PPID; do sleep 0.05; done 2>/dev/null'
  expect(endOf(await site.start([interrupting], { ownProcess: true }))).toBe('130 INTERRUPTED')
  expect(await site.kept()).toEqual(NOTHING)
})

test("Ctrl-C in preflight doesn't wait for a silent HSM, and leaves nothing", async () => {
  await using site = await openSite()
  await site.fault(`silent --hsm ${US_1}`)
  const hasConnected = async () =>
    (await site.hsmStates({ counters: true })).some(({ operations }) => operations?.list)
  const started = site.start([WRITE_PID], { ownProcess: true })
  await until(hasConnected)
  pressCtrlC(Number(await readFile(join(site.folder, 'pid'), 'utf8')))
  expect(endOf(await started)).toBe('130 refused INTERRUPTED')
  expect(await site.kept()).toEqual(NOTHING)
})

test("SIGTERM to every process while the utility starts doesn't blame the utility", async () => {
  await using site = await openSite()
  const script = [
    '#!/bin/sh',
    `cd '${site.folder}'`,
    'until grep -q preflight events; do sleep 0.05; done',
    'kill -TERM $(cat pid); exit 143',
  ]
  const utility = await site.write('utility', script.join('\n'))
  await chmod(utility, 0o755)
  const options = { ownProcess: true, env: { LOCKSTEP_CLOUDHSM_CLI: utility } }
  const started = await site.start([WRITE_PID, '--events=events'], options)
  expect(endOf(started)).toBe('130 refused INTERRUPTED')
})

test('a second Ctrl-C exits at once with the JSON of the rotation, and resume completes it', async () => {
  await using site = await openSite()
  const hold = holdBeforeChange(site)
  let stderr = ''
  const started = site.start([hold.flag], { onStderr: (text) => (stderr = text) })
  const pid = await hold.reached()
  pressCtrlC(pid)
  await until(async () => stderr.includes('Stopping'))
  pressCtrlC(pid)
  expect(endOf(await started)).toBe('4 paused INTERRUPTED')
  await hold.release()
  await expectCompleted(site, await site.resume())
})

test('a full disk pauses a rotation before its write, and a rollback gets past the torn line', async () => {
  await using site = await openSite()
  await site.start(['--pause-before=canary'])
  expect(endOf(await site.resume([], site.crashAt('full write')))).toBe(
    '4 paused JOURNAL_UNWRITABLE',
  )
  expect(await site.passwords()).toBe('new old')
  await expectRolledBack(site, await site.rollback())
})
