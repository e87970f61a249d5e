import { LockstepError } from '../common/errors.js'
import { sha256Of } from '../common/sha256.js'
import { faultOf } from '../host/files/file-error.js'
import { findPlace, type Place } from '../host/files/held-folder.js'
import { readFileAt, readWholeFile } from '../host/files/open-file.js'
import { isRoot, isTrusted } from '../host/files/owners.js'
import {
  probeFolderOf,
  requireReplaceable,
  writeAtomically,
} from '../host/files/write-atomically.js'
import { locksFolder, makeFolder } from '../host/folders.js'
import { type Claim, type SocketLock, takesNoSockets, waitForLock } from '../host/socket-file.js'
import type { AgeCipher } from './age.js'
import { formatDocument, parseDocument, StoreDocument } from './document.js'
import { DocumentStore, type Medium } from './document-store.js'
import type { Store } from './store.js'

const MAX_BYTES = 256 * 1024 * 1024
const LOCK_TIMEOUT_MS = 10_000

/** @param path absolute */
export const fileStore = (path: string, cipher: AgeCipher): Store =>
  new DocumentStore(new AgeFile(path, cipher))

class AgeFile implements Medium {
  readonly description: string
  /** What was last loaded or saved. Decrypting is slow, and most reads find the same bytes. */
  #known: { readonly bytes: Buffer; readonly document: StoreDocument } | null = null

  constructor(
    private readonly path: string,
    private readonly cipher: AgeCipher,
  ) {
    this.description = `file:${path}`
  }

  checkWritable(): Promise<void> {
    return checkStoreFile(this.path)
  }

  async load(): Promise<StoreDocument> {
    const bytes = this.#readBytes()
    if (bytes === null) {
      this.#known = null
      return new StoreDocument()
    }
    if (!this.#known?.bytes.equals(bytes)) {
      const text = await this.cipher.decrypt(bytes, this.description)
      this.#known = { bytes, document: parseDocument(text, this.description) }
    }
    return this.#known.document
  }

  async save(document: StoreDocument): Promise<void> {
    const bytes = await this.cipher.encrypt(formatDocument(document), this.#known?.bytes)
    const verify = async (draft: Place) => {
      if (!bytes.equals(readFileAt(draft, MAX_BYTES).bytes)) {
        throw new LockstepError({
          code: 'STORE_NOT_READ_BACK',
          reason: 'file',
          store: this.description,
        })
      }
      // The lock doesn't reach other hosts.
      const now = this.#readBytes()
      if (now !== null && !this.#known?.bytes.equals(now)) {
        throw new LockstepError({ code: 'STORE_CHANGED', store: this.description })
      }
    }
    // Otherwise one run as root would take the store from the account that uses it.
    const owner = isRoot() ? await requireReplaceable(this.path).catch(unwritable(this.path)) : null
    const options = { mode: 0o600, written: 'store', verify, ...(owner && { owner }) } as const
    await writeAtomically(this.path, bytes, options).catch(unwritable(this.path))
    this.#known = { bytes, document }
  }

  async withLock<T>(work: () => Promise<T>): Promise<T> {
    const lock = await lockStore(this.path).catch(unwritable(this.path))
    if (lock !== null) return work().finally(() => lock.release())
    throw new LockstepError({ code: 'STORE_BUSY', store: this.description })
  }

  #readBytes(): Buffer | null {
    try {
      return readWholeFile(this.path, MAX_BYTES).bytes
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
      throw new LockstepError({
        code: 'STORE_UNREADABLE',
        reason: 'file',
        path: this.path,
        fault: faultOf(error),
      })
    }
  }
}

/**
 * Locks a file against this host's other processes and containers. Returns null if it stays in use.
 */
const lockStore = async (path: string): Promise<SocketLock | null> => {
  using place = findPlace(path)
  const { folder, name } = place
  // Only they can read the store, so no other account has a reason to lock it.
  const counts = (claim: Claim) => isTrusted(claim) || claim.uid === ownerOf(place)
  try {
    // Without the folder's path, because containers may mount it at different ones.
    return await waitForLock({ folder: folder.path, name: sha256Of(name), counts }, LOCK_TIMEOUT_MS)
  } catch (error) {
    // After any other error, another writer may hold the lock beside the store.
    if (!takesNoSockets(error)) throw error
    makeFolder(locksFolder())
    return waitForLock(
      { folder: locksFolder(), name: sha256Of(`${folder.path}/${name}`) },
      LOCK_TIMEOUT_MS,
    )
  }
}

const ownerOf = ({ folder, name }: Place): number | null => {
  const stats = folder.stat(name)
  return stats?.isFile() ? stats.uid : null
}

/**
 * Checks that a store can be written at this absolute path. It needs no keys.
 * @throws {LockstepError} `STORE_UNWRITABLE`
 */
export const checkStoreFile = async (path: string): Promise<void> => {
  await requireReplaceable(path, 'store').catch(unwritable(path))
  await probeFolderOf(path).catch(unwritable(path))
}

const unwritable =
  (path: string) =>
  (error: unknown): never => {
    if (error instanceof LockstepError) throw error
    throw new LockstepError({
      code: 'STORE_UNWRITABLE',
      reason: 'file',
      path,
      fault: faultOf(error),
    })
  }
