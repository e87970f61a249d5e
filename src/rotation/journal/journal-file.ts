import type { FileHandle } from 'node:fs/promises'
import { type OperatorError, refusal } from '../../common/errors.js'
import { formatFileError } from '../../host/files/file-error.js'
import type { Entry } from '../events.js'
import { formatLine } from './chain.js'
import type { Checkpoint, Journal } from './journal.js'

export type AppendableFile = Pick<FileHandle, 'appendFile' | 'datasync' | 'close'> & {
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
      throw refusal('JOURNAL_UNWRITABLE', `another process has written to the journal ${this.path}`, [
        { text: 'See whether it is running this rotation', command: 'lockstep rotate list' },
      ])
    }
    await this.file.appendFile(data).catch(fail)
    await this.file.datasync().catch(fail)
    this.#bytes += data.length
  }
}

export const unwritable = (path: string, error: unknown): OperatorError =>
  refusal('JOURNAL_UNWRITABLE', `can't write the journal: ${path} ${formatFileError(error)}`, [
    'Free some space, or set LOCKSTEP_STATE_DIR to a folder that you can write to.',
  ])
