import { hash } from 'node:crypto'
import type { FileHandle } from 'node:fs/promises'
import { LockstepError, parseJson } from '../../common/errors.js'
import { faultOf, UnusableFile } from '../../host/files/file-error.js'
import { openFile } from '../../host/files/open-file.js'
import type { Checkpoint } from '../record/pending-record.js'
import type { ParseEntry } from './entry-parser.js'
import type { Entry } from './events.js'
import type { Journal } from './journal.js'

type AppendableFile = Pick<FileHandle, 'appendFile' | 'datasync' | 'close'> & {
  stat(): Promise<{ size: number }>
}

/** Where the complete lines of a journal end. */
export interface JournalEnd {
  readonly checkpoint: Checkpoint
  readonly bytes: number
}

/** Entries that arrive during a write share the next write, and its fsync. */
export class JournalFile implements Journal {
  #checkpoint: Checkpoint
  #bytes: number
  /** The lines of the write that hasn't begun yet. */
  #batch: string[] = []
  /** Stays rejected after a failure, so that nothing follows a line that may be torn. */
  #lastWrite: Promise<void> = Promise.resolve()

  constructor(
    private readonly path: string,
    private readonly file: AppendableFile,
    end: JournalEnd,
  ) {
    this.#checkpoint = end.checkpoint
    this.#bytes = end.bytes
  }

  async append(entry: Entry): Promise<Checkpoint> {
    const { line, checkpoint } = formatLine(entry, this.#checkpoint)
    this.#checkpoint = checkpoint
    this.#batch.push(`${line}\n`)
    if (this.#batch.length === 1) this.#lastWrite = this.#lastWrite.then(() => this.#write())
    await this.#lastWrite
    return checkpoint
  }

  async close(): Promise<void> {
    // The callers of `append` have already got any error.
    await this.#lastWrite.catch(() => undefined)
    await this.file.close().catch(() => undefined)
  }

  async #write(): Promise<void> {
    const data = Buffer.from(this.#batch.splice(0).join(''))
    const fail = (error: unknown): never => {
      throw unwritable(this.path, error)
    }
    // Hosts can share a state folder without seeing each other's locks.
    const { size } = await this.file.stat().catch(fail)
    if (size !== this.#bytes) {
      throw new LockstepError({
        code: 'JOURNAL_UNWRITABLE',
        reason: 'other-writer',
        path: this.path,
      })
    }
    await this.file.appendFile(data).catch(fail)
    await this.file.datasync().catch(fail)
    this.#bytes += data.length
  }
}

export const unwritable = (path: string, error: unknown): LockstepError =>
  new LockstepError({ code: 'JOURNAL_UNWRITABLE', reason: 'file', path, fault: faultOf(error) })

/** The checkpoint of a journal without entries. */
export const EMPTY: Checkpoint = { entries: 0, sha256: '0'.repeat(64) }

const advance = ({ entries }: Checkpoint, line: string | Buffer): Checkpoint => ({
  entries: entries + 1,
  sha256: hash('sha256', line, 'hex'),
})

/** The line, without a line end, that adds an entry after `last`. */
export const formatLine = (
  { at, event }: Entry,
  last: Checkpoint,
): { line: string; checkpoint: Checkpoint } => {
  const line = JSON.stringify({ seq: last.entries + 1, at, event, previous: last.sha256 })
  return { line, checkpoint: advance(last, line) }
}

/** Returns a line's entry, or else why the line can't come after `last`. */
export const parseLine = (
  line: Buffer,
  last: Checkpoint,
  parseEntry: ParseEntry,
): { entry: Entry; checkpoint: Checkpoint } | { fault: 'chain' | 'entry' } => {
  const { seq, previous, ...json } = Object(parseJson(line.toString()))
  if (seq !== last.entries + 1 || previous !== last.sha256) return { fault: 'chain' }
  const entry = parseEntry(json)
  return entry === null ? { fault: 'entry' } : { entry, checkpoint: advance(last, line) }
}

const LINE_FEED = 0x0a
const CHUNK_BYTES = 256 * 1024
const MAX_LINE_BYTES = 128 * 1024 * 1024

/**
 * Calls `onLine` for each complete line of a file, without its line end. The bytes are valid only
 * during the call.
 * @returns the length of the complete lines, and of what follows the last line end
 */
export const readLines = async (
  path: string,
  onLine: (line: Buffer) => void,
): Promise<{ readonly bytes: number; readonly tornBytes: number }> => {
  const file = await openFile(path, 'read')
  try {
    let buffer = Buffer.allocUnsafe(CHUNK_BYTES)
    let bytes = 0
    let tornBytes = 0
    for (;;) {
      if (tornBytes >= MAX_LINE_BYTES) throw new UnusableFile({ kind: 'long-line' })
      if (tornBytes === buffer.length) buffer = Buffer.concat([buffer], 2 * buffer.length)
      const { bytesRead } = await file.read(buffer, tornBytes, buffer.length - tornBytes)
      if (bytesRead === 0) return { bytes, tornBytes }
      const chunk = buffer.subarray(0, tornBytes + bytesRead)
      let start = 0
      for (
        let end = chunk.indexOf(LINE_FEED, tornBytes);
        end >= 0;
        end = chunk.indexOf(LINE_FEED, start)
      ) {
        onLine(chunk.subarray(start, end))
        start = end + 1
      }
      bytes += start
      tornBytes = chunk.length - start
      chunk.copyWithin(0, start)
    }
  } finally {
    await file.close()
  }
}
