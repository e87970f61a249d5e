import type { Clock } from '../../src/common/clock.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { ClusterId, RotationId } from '../../src/common/ids.js'
import { Secret } from '../../src/common/secret.js'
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
} from '../../src/store/document.js'
import type { Labels, SecretState, Store, Version } from '../../src/store/store.js'

/** A fixed identity for test stores, because generating one takes as long as a typical test. */
export const STORE_IDENTITY =
  'AGE-SECRET-KEY-1GNLW54N7QNGDZ2H72XA6QMM8PU02E5N7ZM0RN7RMDEGT9S3TTL7SES6M42'
export const STORE_RECIPIENT = 'age1mhqdq0dj9leltzdnlrsujhg9e39rayyd2ysz239mk29kgh9fc4rs9mw6nx'

export const APP = 'CU:app' as UserKey

/** For a store whose pauses don't matter. */
export const NO_WAITS: Clock = { now: () => new Date(), wait: async () => {} }

export const idOf = (name: string): string => name.padEnd(32, '-')

/** A version with the password `TEST-SECRET-name`. */
export const versionOf = (name: string, fields: Partial<Version> = {}): Version => ({
  versionId: idOf(name),
  password: new Secret(`TEST-SECRET-${name}`),
  rotationId: 'r-20260301-031500-aaaa' as RotationId,
  clusters: ['cluster-aaaaaaaaaaa' as ClusterId],
  createdAt: '2026-03-01T03:15:00.000Z',
  ...fields,
})

/** A state that keeps the password `TEST-SECRET-name` for one cluster. Its ending is that name. */
export const stateOf = (name: string): SecretState => ({
  versionId: idOf(name),
  kept: [
    {
      clusterId: 'cluster-bbbbbbbbbbb' as ClusterId,
      user: APP,
      since: '2026-03-01T03:15:00.000Z',
      passwords: [new Secret(`TEST-SECRET-${name}`), null],
    },
  ],
  ending: name,
})

/** The password under each label that has a version, without `TEST-SECRET-`. */
export const passwordsOf = async (
  store: Store,
  user = APP,
): Promise<Record<string, string | undefined>> =>
  Object.fromEntries(
    Object.entries(await store.read(user)).flatMap(([label, version]) =>
      version === null
        ? []
        : [[label, version.password?.reveal().replace('TEST-SECRET-', '') ?? 'none']],
    ),
  )

/** A store with the rules of the file store. Each call takes effect at once, without timers. */
export class MemoryStore implements Store {
  readonly description = 'file:test'
  /** `document.get(user)` shows a user's secret synchronously. */
  readonly document = new StoreDocument()
  /** By the ID of the current version that each has replaced. */
  readonly #claims = new Map<string | undefined, Version>()

  /** Writes over the current version, as another tool can in Secrets Manager. */
  claim(user: UserKey, version: Version): void {
    this.#claims.set(this.document.get(user).current?.versionId, version)
  }

  async restoreCurrent(user: UserKey): Promise<void> {
    this.#claims.delete(this.document.get(user).current?.versionId)
  }

  async checkWritable(_users: readonly UserKey[]): Promise<void> {}

  async users(): Promise<readonly UserKey[]> {
    return this.document.entries.map(([user]) => user)
  }

  async read(user: UserKey): Promise<Labels> {
    return this.labels(user)
  }

  /** The same as `read`, but synchronously. */
  labels(user: UserKey): Labels {
    const labels = labelsOf(this.document.get(user))
    const claim = this.#claims.get(labels.current?.versionId)
    return claim === undefined ? labels : { ...labels, claim }
  }

  async find(user: UserKey, versionId: string): Promise<Version | null> {
    return findVersion(this.document.get(user), versionId)
  }

  async put(
    user: UserKey,
    label: 'pending' | 'current',
    version: Version,
    replaces: string | null,
  ): Promise<boolean> {
    return this.#change(user, put(label, version, replaces))
  }

  async promote(user: UserKey, versionId: string, replaces: string | null): Promise<boolean> {
    return this.#change(user, promote(versionId, replaces))
  }

  async revert(user: UserKey, versionId: string, replaces: string): Promise<boolean> {
    return this.#change(user, revert(versionId, replaces))
  }

  async discard(user: UserKey, versionId: string): Promise<boolean> {
    return this.#change(user, discard(versionId))
  }

  async readState(user: UserKey): Promise<SecretState | null> {
    return this.document.get(user).state
  }

  async findState(user: UserKey, versionId: string): Promise<SecretState | null> {
    return findState(this.document.get(user), versionId)
  }

  async putState(user: UserKey, state: SecretState, replaces: string | null): Promise<boolean> {
    return this.#change(user, putState(state, replaces))
  }

  #change(user: UserKey, change: Change): boolean {
    const before = this.document.get(user)
    const after = change(before)
    if (after !== null && after !== before) this.document.set(user, after)
    return after !== null
  }
}
