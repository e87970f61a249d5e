import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { documentOf } from '../../../src/cli/advice/advise.js'
import { type ListenerFlags, Listeners } from '../../../src/cli/progress/listeners.js'
import { openFamily } from '../../../src/family/family.js'
import type { Host } from '../../../src/family/host.js'
import { parseSettings } from '../../../src/family/settings.js'
import { lineOf } from '../../helpers/command-line.js'
import { operatorErrorOf, wordingInto } from '../../helpers/errors.js'
import { begun, stopped, summaryAfter } from '../../helpers/events.js'
import { lockstepInWorker } from '../../helpers/lockstep.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const line = lineOf('rotate start')
const EVENTS = [...begun(), stopped({ code: 'INTERRUPTED' })]

const eventsIn = async (path: string) => {
  const text = await readFile(path, 'utf8').catch(() => '')
  return text
    .split('\n')
    .filter(Boolean)
    .map((json) => JSON.parse(json).event)
}

/** Opens the listeners of a command with `--json`. */
const open = async (flags: ListenerFlags, notify: string[] = [], host: Host = {}) => {
  const listeners = new Listeners(flags, () => undefined)
  await listeners.open(openFamily(parseSettings({ notify }), host), line, true)
  return listeners
}

/** Feeds them a run that pauses, and returns its JSON. */
const pause = async (listeners: Listeners) => {
  const summary = summaryAfter(EVENTS, (entry, state) => listeners.onEvent(entry, state))
  const document = documentOf(summary, line)
  await listeners.end(document, 4)
  return document
}

test('--events gets every entry and one last line', async () => {
  const events = join(await newFolder(), 'events.jsonl')
  const listeners = await open({ events })
  const document = await pause(listeners)
  listeners.endNow(document, 130)
  expect(await eventsIn(events)).toEqual([...EVENTS, { type: 'ended', exitCode: 4, document }])
})

test('a --notify command gets each message, although another one fails', async () => {
  const path = join(await newFolder(), 'messages.jsonl')
  const notes: string[] = []
  const host: Host = {
    emit: (event) => event.type === 'notice' && wordingInto(notes)(event.notice),
  }
  await pause(await open({}, ['command:exit 1', `command:cat >> ${path}`], host))
  expect(await eventsIn(path)).toEqual(['started', 'paused'])
  expect(notes.at(-1)).toContain(
    "command:exit 1 didn't confirm these notifications: started, paused",
  )
})

test('--events - and --json exclude each other', async () => {
  expect(await operatorErrorOf(() => open({ events: '-' }))).toMatchObject({
    code: 'EVENTS_AND_JSON',
    exitCode: 2,
  })
})

const SENT = [
  [true, ['refused']],
  [false, []],
] as const

test.each(
  SENT,
)('with --due %s, a quiet run that ends with exit code 2 sends %j', async (due, sent) => {
  const path = join(await newFolder(), 'messages.jsonl')
  const listeners = await open({ due }, [`command:cat >> ${path}`])
  listeners.notifyOnlyAtEnd()
  await listeners.end(
    { error: { code: 'REQUEST_UNWRITABLE', message: 'not mounted', next: [] } },
    2,
  )
  expect(await eventsIn(path)).toEqual(sent)
})

/** Runs a start that has no settings, in `folder`. */
const start = (folder: string, ...args: string[]) =>
  lockstepInWorker(['rotate', 'start', '--json', ...args], { cwd: folder, env: { HOME: folder } })

test.each(
  SENT,
)("with --due %s, an --events file that can't be written sends %j", async (due, sent) => {
  const folder = await newFolder()
  const flags = ['--events=.', '--notify=command:cat >> messages.jsonl', ...(due ? ['--due'] : [])]
  expect((await start(folder, ...flags)).json.error.code).toBe('EVENTS_UNWRITABLE')
  expect(await eventsIn(join(folder, 'messages.jsonl'))).toEqual(sent)
})

test('with --json, the log ends with the exit code and the error', async () => {
  const { stderr, json } = await start(await newFolder())
  expect(stderr).toBe(`Exit code 2, FLAG_MISSING: ${json.error.message}\n`)
})
