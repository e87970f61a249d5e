import { spawnSync } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from '@jest/globals'
import { isRunning } from '../../src/host/process-identity.js'
import { descendantsOf } from '../helpers/descendants.js'
import { holdBeforeChange, until } from '../helpers/hold.js'
import { EU, endOf, openSite, type Site, US, US_1, US_2, USER } from '../helpers/site.js'
import { lockstepOnScreen } from '../helpers/terminal.js'
import { expectCompleted, expectRolledBack } from './expectations.js'

// These tests are about real time and real processes. They mostly wait, so they run side by side.

/** Short enough to wait for, and long enough for a busy machine. */
const TIMEOUT_SECONDS = 8

/** Unlike `process.kill`, the shell's doesn't stop at a process that has just ended. */
const signalTree = (pid: number, signal: 'TERM' | 'KILL') =>
  spawnSync('sh', [
    '-c',
    `kill -${signal} ${pid} ${descendantsOf(pid)
      .map((child) => child.pid)
      .join(' ')}`,
  ])

/**
 * Starts a rotation, and returns when the source's first HSM has the new password while its second
 * has a fault.
 */
const startWrite = async (site: Site, fault: string, flags: readonly string[] = [], env = {}) => {
  const hold = holdBeforeChange(site)
  const ended = site.start([hold.flag, ...flags], { ownProcess: true, env })
  const pid = await hold.reached()
  const repair = await site.fault(`${fault} --hsm ${US_2}`)
  await hold.release()
  await until(async () => (await site.passwordsByHsm()).get(US_1) === 'new')
  return { pid, ended, repair }
}

test.concurrent('SIGTERM to every process, as from systemctl stop, lets a write finish', async () => {
  await using site = await openSite({ source: 2 })
  const { pid, ended, repair } = await startWrite(site, 'slow --ms 2000', ['--pause-before=canary'])
  signalTree(pid, 'TERM')
  await repair()

  const paused = await ended
  expect(endOf(paused)).toMatch(/^4 paused (INTERRUPTED|PAUSE_REQUESTED)$/)
  expect(await site.passwords()).toBe('new new old')
  const journal = await readFile(
    join(site.stateDir, 'rotations', `${paused.json.rotationId}.jsonl`),
    'utf8',
  )
  expect(journal).toContain('"answer":{"kind":"done"')
})

test.concurrent("a process that was frozen for longer than --response-timeout doesn't blame an HSM", async () => {
  await using site = await openSite({ source: 2 })
  const { pid, ended, repair } = await startWrite(site, 'slow --ms 2000', [
    `--response-timeout=${TIMEOUT_SECONDS}`,
  ])
  process.kill(pid, 'SIGSTOP')
  await repair()
  await sleep((TIMEOUT_SECONDS + 1) * 1000)
  process.kill(pid, 'SIGCONT')
  await expectCompleted(site, await ended)
})

test.concurrent('a rollback after a kill waits for a write that is still in flight', async () => {
  await using site = await openSite({ source: 2 })
  const flags = [`--response-timeout=${TIMEOUT_SECONDS}`]
  // A killed program can't remove its temporary files.
  const { pid, ended, repair } = await startWrite(site, 'late --nth 1 --ms 4000', flags, {
    TMPDIR: site.folder,
  })
  signalTree(pid, 'KILL')
  await ended
  await repair()

  const rollingBack = site.rollback()
  await until(async () => (await site.passwordsByHsm()).get(US_2) === 'new')
  await expectRolledBack(site, await rollingBack)
})

test.concurrent('a silent write is named with --skip, and Ctrl-C then pauses and ends the utility', async () => {
  await using site = await openSite({ source: 2 })
  const flags = ['--response-timeout=12', '--events=events']
  const { pid, ended } = await startWrite(site, 'die-after', flags)
  const isOfSource = (line: string) => line.includes('"type":"silence"') && line.includes(US)
  const readEvents = () => readFile(join(site.folder, 'events'), 'utf8')
  const silence = await until(async () => (await readEvents()).split('\n').findLast(isOfSource))
  const utilities = descendantsOf(pid)
  process.kill(pid, 'SIGINT')

  const paused = await ended
  const [{ command }] = JSON.parse(silence ?? '').event.next
  expect(command).toMatch(new RegExp(`^lockstep rotate resume .* --skip ${US}$`))
  expect(endOf(paused)).toBe('4 paused INTERRUPTED')
  expect(paused.json.error.next[1].command).toMatch(new RegExp(` --skip ${US}$`))
  await until(async () => !utilities.some((utility) => isRunning(utility.pid)))
})

test.concurrent('a terminal shows who is silent, the command that skips it, and a countdown', async () => {
  await using site = await openSite()
  await site.fault(`die-after --operation change --nth 1 --cluster ${EU}`)
  const passwords = ['--current-password=env:OLD', '--new-password=env:NEW']
  const flags = [...site.clusterFlags, ...site.resumeFlags, ...passwords, `--user=${USER}`]
  const terminal = { env: site.env, cwd: site.folder, columns: 1000, rows: 60 }
  const run = lockstepOnScreen(['rotate', 'start', ...flags, '--yes'], terminal)

  const screen = await run.until(/press Ctrl-C and run:.*Waiting up to .* for /s)
  const [countdown] = screen.match(/Waiting up to .* for /) ?? []
  await run.until(new RegExp(`(?!${countdown})Waiting up to .* for `))
  run.type('\u0003')
  expect(await run.ended).toBe(4)
  expect(screen).toMatch(/No answer yet from .*eu-west-1/)
  expect(screen).toMatch(/lockstep rotate resume .*--skip/s)
})
