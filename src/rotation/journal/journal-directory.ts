import { readdir, rename } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { LockstepError } from '../../common/errors.js'
import { isRotationId, type RotationId } from '../../common/ids.js'
import { faultOf, UnusableFile } from '../../host/files/file-error.js'
import { findPlace } from '../../host/files/held-folder.js'
import { openFile } from '../../host/files/open-file.js'
import { syncFolder } from '../../host/files/write-atomically.js'
import { makeFolder, stateDirectory } from '../../host/folders.js'
import type { Checkpoint } from '../record/pending-record.js'
import { entryParser } from './entry-parser.js'
import type { Journals, OnEntry } from './journal.js'
import {
  EMPTY,
  type JournalEnd,
  JournalFile,
  parseLine,
  readLines,
  unwritable,
} from './journal-file.js'

const SUFFIX = '.jsonl'
const NO_JOURNAL = { checkpoint: EMPTY, bytes: 0, tornBytes: 0 }

const defaultFolder = (): string => join(stateDirectory(), 'rotations')

export const journalPath = (rotationId: RotationId, folder = defaultFolder()): string =>
  join(folder, `${rotationId}${SUFFIX}`)

/** Journals as files of JSON Lines. See docs/adr/0003. */
export const journalDirectory = (folder = defaultFolder()): Journals => ({
  async list() {
    const names = await readdir(folder).catch((error: unknown) => ifMissing(folder, error, []))
    return names
      .filter((name) => name.endsWith(SUFFIX))
      .map((name) => name.slice(0, -SUFFIX.length))
      .filter(isRotationId)
      .sort()
  },

  async read(rotationId, onEntry, after = EMPTY) {
    await readJournal(journalPath(rotationId, folder), onEntry, after)
  },

  async open(rotationId) {
    const path = journalPath(rotationId, folder)
    try {
      makeFolder(folder)
      const end = await prepare(path)
      await (await openFile(path, 'append')).close()
      await syncFolder(folder)
      return new JournalFile(path, await openFile(path, 'append'), end)
    } catch (error) {
      throw unwritable(path, error)
    }
  },
})

const readJournal = async (path: string, onEntry: OnEntry, after: Checkpoint) => {
  const parseEntry = entryParser(basename(path, SUFFIX) as RotationId)
  let checkpoint = after
  let lineNumber = 0
  const onLine = (line: Buffer) => {
    lineNumber += 1
    const isSkipped = lineNumber <= after.entries
    // The first line says what the others must fit.
    if (isSkipped && lineNumber > 1) return
    const parsed = parseLine(line, isSkipped ? EMPTY : checkpoint, parseEntry)
    if ('fault' in parsed)
      throw new LockstepError({
        code: 'JOURNAL_BROKEN',
        path,
        line: lineNumber,
        reason: parsed.fault,
      })
    if (isSkipped) return
    checkpoint = parsed.checkpoint
    onEntry(parsed.entry, checkpoint)
  }
  const length = await readLines(path, onLine).catch((error: unknown) =>
    ifMissing(path, error, NO_JOURNAL),
  )
  return { ...length, checkpoint }
}

/** Leaves a file that can be appended to, or none. */
const prepare = async (path: string): Promise<JournalEnd> => {
  try {
    const end = await readJournal(path, () => undefined, EMPTY)
    if (end.tornBytes > 0) {
      const file = await openFile(path, 'append')
      await file.truncate(end.bytes).finally(() => file.close())
    }
    return end
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error
    if (error.code !== 'JOURNAL_BROKEN' && !(error.cause instanceof UnusableFile)) throw error
    using place = findPlace(path)
    const file = place.folder.pathOf(place.name)
    await rename(file, `${file}.broken-${new Date().toISOString().replaceAll(/[-:.]/g, '')}`)
    return NO_JOURNAL
  }
}

const ifMissing = <T>(path: string, error: unknown, fallback: T): T => {
  const { code, syscall } = error as NodeJS.ErrnoException
  if (syscall === undefined && !(error instanceof UnusableFile)) throw error
  if (code === 'ENOENT') return fallback
  throw new LockstepError(
    { code: 'JOURNAL_UNREADABLE', path, fault: faultOf(error) },
    { cause: error },
  )
}
