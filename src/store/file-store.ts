import { readFile, realpath } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { EXIT, OperatorError, refusal } from '../common/errors.js'
import { sha256Of } from '../common/sha256.js'
import { listenOn } from '../host/abstract-socket.js'
import { formatFileError, UnusableFile } from '../host/files/file-error.js'
import { requireReplaceable } from '../host/files/replaceable.js'
import { probeFolderOf, writeAtomically } from '../host/files/write-atomically.js'
import type { AgeBox } from './age.js'
import { formatDocument, parseDocument, StoreDocument } from './document.js'
import { DocumentStore, type Medium } from './document-store.js'
import type { Store } from './store.js'

const LOCK_TIMEOUT_MS = 10_000
const LOCK_POLL_MS = 20

/** @param path absolute */
export const fileStore = (path: string, box: AgeBox): Store => new DocumentStore(new AgeFile(path, box))

class AgeFile implements Medium {
  readonly onThisMachine = true
  readonly description: string
  /** What was last loaded or saved. Decrypting is slow, and most reads find the same bytes. */
  #known: { readonly bytes: Buffer; readonly document: StoreDocument } | null = null

  constructor(
    private readonly path: string,
    private readonly box: AgeBox,
  ) {
    this.description = `file:${path}`
  }

  checkWritable(): Promise<void> {
    return checkStoreFile(this.path)
  }

  async load(): Promise<StoreDocument> {
    const bytes = await this.#readBytes()
    if (bytes === null) {
      this.#known = null
      return new StoreDocument()
    }
    if (!this.#known?.bytes.equals(bytes)) {
      this.#known = { bytes, document: parseDocument(await this.box.open(bytes, this.description), this.description) }
    }
    return this.#known.document
  }

  async save(document: StoreDocument): Promise<void> {
    const bytes = Buffer.from(await this.box.seal(formatDocument(document)))
    const verify = async (draft: string) => {
      if (!bytes.equals(await readFile(draft))) {
        throw refusal('STORE_NOT_READ_BACK', `${this.description} didn't return what was written`, ['Check the disk.'])
      }
      // The lock doesn't reach other hosts and containers.
      const now = await this.#readBytes()
      if (now !== null && !this.#known?.bytes.equals(now)) {
        throw refusal('STORE_CHANGED', `another program changed ${this.description} during a write`, [
          'Write to this file from only one host or container at a time.',
        ])
      }
    }
    await writeAtomically(this.path, bytes, { mode: 0o600, written: 'store', verify }).catch(unwritable(this.path))
    this.#known = { bytes, document }
  }

  async withLock<T>(work: () => Promise<T>): Promise<T> {
    const real = await realpath(this.path)
      .catch(async () => join(await realpath(dirname(this.path)), basename(this.path)))
      .catch(unwritable(this.path))
    for (const start = performance.now(); performance.now() - start < LOCK_TIMEOUT_MS; await sleep(LOCK_POLL_MS)) {
      const lock = await listenOn(`lockstep-store/${sha256Of(real)}`)
      if (lock !== null) return work().finally(() => lock.close())
    }
    throw new OperatorError('STORE_BUSY', `another process is writing to ${this.description}`, {
      next: ['Try again when that process has ended.'],
      exitCode: EXIT.locked,
    })
  }

  async #readBytes(): Promise<Buffer | null> {
    try {
      // Reading a device or a pipe might never end.
      await requireReplaceable(this.path)
      return await readFile(this.path)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
      throw refusal('STORE_UNREADABLE', `the store ${this.path} ${formatFileError(error)}`, ['Check --store.'])
    }
  }
}

/**
 * Checks that a store can be written at this absolute path. It needs no keys.
 * @throws {OperatorError} `STORE_UNWRITABLE`
 */
export const checkStoreFile = async (path: string): Promise<void> => {
  await requireReplaceable(path, 'store').catch(unwritable(path))
  await probeFolderOf(path).catch(unwritable(path))
}

const unwritable =
  (path: string) =>
  (error: NodeJS.ErrnoException): never => {
    if (error instanceof OperatorError) throw error
    const subject = error instanceof UnusableFile ? 'it' : dirname(path)
    throw refusal('STORE_UNWRITABLE', `can't write the store ${path}: ${subject} ${formatFileError(error)}`, [
      error.code === 'ENOENT' ? `mkdir -m 700 -p ${dirname(path)}   create the folder` : 'Fix that, or check --store.',
    ])
  }
