import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { documentOf } from '../../../src/cli/advice/advise.js'
import { openListeners } from '../../../src/cli/progress/listeners.js'
import { begun, lineOf, stopped, summaryAfter } from '../../helpers/events.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const line = lineOf('rotate start')
const EVENTS = [...begun(), stopped({ code: 'INTERRUPTED' })]

const linesIn = async (path: string) =>
  (await readFile(path, 'utf8'))
    .trimEnd()
    .split('\n')
    .map((text) => JSON.parse(text))

test('--events gets every entry and one last line, although the progress display throws', async () => {
  const events = join(await newFolder(), 'events.jsonl')
  const note = (text: string) => {
    if (!text.includes('A bug in')) throw new Error('broken')
  }
  const listeners = await openListeners({ flags: { events }, line, json: true, note })
  const document = documentOf(summaryAfter(EVENTS, listeners.onEvent), line)
  await listeners.end(document, 4)
  listeners.endNow(document, 130)
  expect((await linesIn(events)).map(({ event }) => event)).toEqual([
    ...EVENTS,
    { type: 'ended', exitCode: 4, document },
  ])
})

test('a --notify command gets each message, although another one fails', async () => {
  const path = join(await newFolder(), 'messages.jsonl')
  const notes: string[] = []
  const flags = { notify: ['command:exit 1', `command:cat >> ${path}`] }
  const listeners = await openListeners({
    flags,
    line,
    json: true,
    note: (text) => notes.push(text),
  })
  await listeners.end(documentOf(summaryAfter(EVENTS, listeners.onEvent), line), 4)
  expect((await linesIn(path)).map(({ event }) => event)).toEqual(['started', 'paused'])
  expect(notes.at(-1)).toContain(
    "command:exit 1 didn't confirm these notifications: started, paused",
  )
})

test('with --json, the log ends with the exit code and the error', async () => {
  const notes: string[] = []
  const listeners = await openListeners({
    flags: {},
    line,
    json: true,
    note: (text) => notes.push(text),
  })
  await listeners.end(documentOf(summaryAfter(EVENTS, listeners.onEvent), line), 4)
  expect(notes.at(-1)).toBe('Exit code 4, INTERRUPTED: interrupted by Ctrl-C or a signal')
})

test('--events - and --json exclude each other', async () => {
  const opened = openListeners({ flags: { events: '-' }, line, json: true, note: () => {} })
  await expect(opened).rejects.toMatchObject({ code: 'EVENTS_AND_JSON', exitCode: 2 })
})

test.each([
  [true, ['refused']],
  [false, []],
])('with --due %s, an error with exit code 2 sends %j, also one about --events', async (due, expected) => {
  const folder = await newFolder()
  const sentBy = async (
    name: string,
    fail: (options: Parameters<typeof openListeners>[0]) => Promise<unknown>,
  ) => {
    const path = join(folder, name)
    await fail({
      flags: { due, notify: [`command:cat >> ${path}`] },
      line,
      json: false,
      note: () => {},
    })
    return (await linesIn(path).catch(() => [])).map(({ event }) => event)
  }
  const unmounted = await sentBy('unmounted', async (options) => {
    const listeners = await openListeners(options)
    listeners.notifyOnlyAtEnd()
    await listeners.end(
      { error: { code: 'REQUEST_UNWRITABLE', message: 'not mounted', next: [] } },
      2,
    )
  })
  const unwritable = await sentBy('unwritable', (options) =>
    expect(
      openListeners({ ...options, flags: { ...options.flags, events: folder } }),
    ).rejects.toThrow('--events'),
  )
  expect([unmounted, unwritable]).toEqual([expected, expected])
})
