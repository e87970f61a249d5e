import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { journalShelf } from '../../src/adapters/journal-file/shelf.js'
import { run } from '../helpers/run-command.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { parseEvents } from '../helpers/told-events.js'

const newFolder = tempFolders()

/** A command that is refused at once: there is no rotation yet. */
const resume = async (...more: readonly string[]) => {
  const shelf = journalShelf(await newFolder(), () => new Date())
  return run(['rotate', 'resume', ...more], { journals: async () => shelf })
}

test('--events - has stdout for itself: events from the first to the last, and words for people on stderr', async () => {
  const { exitCode, stdout, stderr } = await resume('--events', '-')
  expect(parseEvents(stdout)).toMatchObject([
    { event: 'started', command: 'rotate resume', rotationId: null },
    { event: 'ended', exitCode, outcome: null, error: { code: 'NO_ROTATION' } },
  ])
  expect(exitCode).toBe(3)
  expect(stderr).toContain('Code: NO_ROTATION')
})

test('--events FILE goes with --json, and --events - does not', async () => {
  const path = join(await newFolder(), 'run.jsonl')
  const { stdout } = await resume('--events', path, '--json')
  expect(JSON.parse(stdout).error.code).toBe('NO_ROTATION')
  expect(parseEvents(await readFile(path, 'utf8'))).toHaveLength(2)
  const both = await resume('--events', '-', '--json')
  expect([both.exitCode, JSON.parse(both.stdout).error]).toMatchObject([2, { code: 'EVENTS_AND_JSON' }])
})

test('a file that cannot be written is refused before anything is asked or done', async () => {
  const { exitCode, stderr } = await resume('--events', '/no/such/folder/run.jsonl')
  expect(exitCode).toBe(2)
  expect(stderr).toContain(
    '--events /no/such/folder/run.jsonl cannot be written: the folder /no/such/folder does not exist',
  )
})
