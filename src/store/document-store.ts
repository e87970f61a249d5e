import { setImmediate } from 'node:timers/promises'
import type { UserKey } from '../common/hsm-user.js'
import {
  type Change,
  discard,
  findState,
  findVersion,
  labelsOf,
  promote,
  put,
  putState,
  revert,
  StoreDocument,
} from './document.js'
import type { Labels, SecretState, Store, Version } from './store.js'

/** Where a document is kept. */
export interface Medium extends Pick<Store, 'description' | 'checkWritable'> {
  load(): Promise<StoreDocument>
  /** Returns after reading it back. */
  save(document: StoreDocument): Promise<void>
  /** Keeps other writers out, if the medium can. */
  withLock<T>(work: () => Promise<T>): Promise<T>
}

/** A document that was loaded longer ago than this is loaded again before it's saved. */
const FRESH_MS = 5_000
const MAX_ATTEMPTS = 3

interface Request {
  readonly user: UserKey
  readonly change: Change
  accepted: boolean
}

interface Batch {
  readonly requests: Request[]
  readonly result: Promise<StoreDocument>
}

/**
 * A store that is one document. Calls join the next batch, which loads once and saves at most once.
 * Batches run one at a time, so no call is answered from a load that began before it.
 */
export class DocumentStore implements Store {
  readonly description: string
  #next: Batch | null = null
  #last: Promise<unknown> = Promise.resolve()

  constructor(private readonly medium: Medium) {
    this.description = medium.description
  }

  checkWritable(users: readonly UserKey[]): Promise<void> {
    return this.medium.checkWritable(users)
  }

  async users(): Promise<readonly UserKey[]> {
    return (await this.#batch().result).entries.map(([user]) => user)
  }

  async read(user: UserKey): Promise<Labels> {
    return labelsOf((await this.#batch().result).get(user))
  }

  async find(user: UserKey, versionId: string): Promise<Version | null> {
    return findVersion((await this.#batch().result).get(user), versionId)
  }

  put(
    user: UserKey,
    label: 'pending' | 'current',
    version: Version,
    replaces: string | null,
  ): Promise<boolean> {
    return this.#change(user, put(label, version, replaces))
  }

  promote(user: UserKey, versionId: string, replaces: string | null): Promise<boolean> {
    return this.#change(user, promote(versionId, replaces))
  }

  revert(user: UserKey, versionId: string, replaces: string): Promise<boolean> {
    return this.#change(user, revert(versionId, replaces))
  }

  discard(user: UserKey, versionId: string): Promise<boolean> {
    return this.#change(user, discard(versionId))
  }

  async readState(user: UserKey): Promise<SecretState | null> {
    return (await this.#batch().result).get(user).state
  }

  async findState(user: UserKey, versionId: string): Promise<SecretState | null> {
    return findState((await this.#batch().result).get(user), versionId)
  }

  putState(user: UserKey, state: SecretState, replaces: string | null): Promise<boolean> {
    return this.#change(user, putState(state, replaces))
  }

  async #change(user: UserKey, change: Change): Promise<boolean> {
    const request = { user, change, accepted: false }
    const { requests, result } = this.#batch()
    requests.push(request)
    await result
    return request.accepted
  }

  #batch(): Batch {
    if (this.#next !== null) return this.#next
    const requests: Request[] = []
    const result = this.#last.then(async () => {
      // Lets the callers that the last batch answered join this one.
      await setImmediate()
      this.#next = null
      return requests.length === 0
        ? this.medium.load()
        : this.medium.withLock(() => this.#apply(requests))
    })
    this.#last = result.catch(() => undefined)
    this.#next = { requests, result }
    return this.#next
  }

  async #apply(requests: readonly Request[], attempt = 1): Promise<StoreDocument> {
    const startedAt = Date.now()
    // A copy, because the medium may have cached what it loaded.
    const document = new StoreDocument((await this.medium.load()).entries)
    let isChanged = false
    for (const request of requests) {
      const before = document.get(request.user)
      const after = request.change(before)
      request.accepted = after !== null
      if (after === null || after === before) continue
      document.set(request.user, after)
      isChanged = true
    }
    // A process that has slept since it loaded would overwrite what another has written meanwhile.
    if (isChanged && attempt < MAX_ATTEMPTS && Date.now() - startedAt > FRESH_MS)
      return this.#apply(requests, attempt + 1)
    if (isChanged) await this.medium.save(document)
    return document
  }
}
