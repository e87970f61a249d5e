import type { UserKey } from '../common/hsm-user.js'
import type { ClusterId } from '../common/ids.js'
import type { Labels, Version } from '../store/store.js'
import type { Knowledge } from './next-steps.js'
import type { Ownership } from './ownership.js'
import type { Run } from './run.js'

/** A run that owns the pending record, and so may change HSMs and move labels. */
export interface OwningRun extends Run {
  readonly ownership: Ownership
  /** Returns the version to store for a user that needs a pending password. */
  readonly newPending: (user: UserKey) => Promise<Version>
  /** The store, by user, as it was read after the previous owner's commands had run out. */
  labels: Labels[]
  /** No command that was sent can arrive after this time, in milliseconds since 1970. */
  quietAt: number
  /** The clusters that may have been changed. Unlike the record, it leaves out those that refused every write. */
  readonly changed: Set<ClusterId>
  /** The clusters that earlier runs may have changed. */
  readonly changedEarlier: readonly ClusterId[]
  readonly did: { -readonly [Key in keyof Knowledge['did']]: Knowledge['did'][Key] }
  /** When this group stops waiting for users to log out, in milliseconds since 1970. */
  drainUntil: number | null
}
