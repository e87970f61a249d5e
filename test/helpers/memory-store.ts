import type { UserKey } from '../../src/common/hsm-user.js'
import { StoreDocument } from '../../src/store/document.js'
import type { Labels, Store, Version } from '../../src/store/store.js'
import { archive, type Change, discard, findVersion, labelsOf, promote, put } from '../../src/store/user-secret.js'

/** A store with the rules of the file store. Each call takes effect at once, without timers. */
export class MemoryStore implements Store {
  readonly description = 'file:test'
  readonly onThisMachine = true
  /** `document.get(user)` shows a user's secret synchronously. */
  readonly document = new StoreDocument()

  async checkWritable(_users: readonly UserKey[]): Promise<void> {}

  async users(): Promise<readonly UserKey[]> {
    return this.document.entries.map(([user]) => user)
  }

  async read(user: UserKey): Promise<Labels> {
    return labelsOf(this.document.get(user))
  }

  async find(user: UserKey, versionId: string): Promise<Version | null> {
    return findVersion(this.document.get(user), versionId)
  }

  async put(user: UserKey, label: 'pending' | 'current', version: Version, replaces: string | null): Promise<boolean> {
    return this.#change(user, put(label, version, replaces))
  }

  async promote(user: UserKey, versionId: string, replaces: string | null): Promise<boolean> {
    return this.#change(user, promote(versionId, replaces))
  }

  async discard(user: UserKey, versionId: string): Promise<boolean> {
    return this.#change(user, discard(versionId))
  }

  async archive(user: UserKey, version: Version): Promise<void> {
    this.#change(user, archive(version))
  }

  #change(user: UserKey, change: Change): boolean {
    const before = this.document.get(user)
    const after = change(before)
    if (after !== null && after !== before) this.document.set(user, after)
    return after !== null
  }
}
