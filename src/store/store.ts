import type { Provider } from '../aws/provider.js'
import type { UserKey } from '../common/hsm-user.js'
import type { ClusterId, RegionName, RotationId } from '../common/ids.js'
import type { Problem } from '../common/problems/problem.js'
import type { ReplicaRef, StoreNotice } from '../common/problems/store.js'
import type { Secret } from '../common/secret.js'
import type { Where } from '../hsm/target.js'
import type { Note } from './note.js'
import type { Replication, Sighting } from './sightings.js'

/** In Secrets Manager: AWSPENDING, AWSCURRENT and AWSPREVIOUS. */
export type Label = 'pending' | 'current' | 'previous'

/** One version of one user's secret. It never changes once it's written. */
export interface Version {
  /** 32 to 64 characters, chosen by the writer. In Secrets Manager it's the `VersionId`. */
  readonly versionId: string
  /** Null if the version only fills an empty secret. */
  readonly password: Secret | null
  /**
   * Whose password it is, if two users alternate in one secret. Otherwise it's the secret's own
   * user.
   */
  readonly user?: UserKey
  /**
   * The other one of those two users, so that a command without `alternate` knows that they share
   * the secret.
   */
  readonly standby?: UserKey
  /** The rotation that set the password; null if it was typed, or written by another tool. */
  readonly rotationId: RotationId | null
  /** The clusters that the password is for; empty if only other tools have written. */
  readonly clusters: readonly ClusterId[]
  /**
   * Whether those clusters are on AWS or in the simulator. `keepApart` sets it, so other tools'
   * versions lack it.
   */
  readonly provider?: Provider
  /** UTC, ISO 8601. */
  readonly createdAt: string
  /**
   * For a claim that became the password: when lockstep last rotated. The age counts from then.
   */
  readonly rotatedAt?: string
  /** The version whose password this one restores. */
  readonly restores?: string
  /** JSON that belongs to the rotation engine, which checks it. It has no secrets. */
  readonly record?: unknown
}

/** Whether a version is for none of these clusters. Another tool's names none, and fits all. */
export const isOfOtherClusters = ({ clusters }: Version, own: readonly ClusterId[]): boolean =>
  clusters.length > 0 && !clusters.some((clusterId) => own.includes(clusterId))

/** The versions of one secret. One version can be both pending and current. */
export interface Labels extends Readonly<Record<Label, Version | null>> {
  /**
   * What another tool has put in the place of `current`, if that is another login. Applications
   * read it, but no HSM may have it, so it must never be set on one. Its password is null if it has
   * none for the secret's users. Only Secrets Manager has claims.
   */
  readonly claim?: Version
}

/** All passwords that a user may have on one cluster. */
export interface KeptPasswords {
  readonly clusterId: ClusterId
  readonly user: UserKey
  /** When the cluster was first left unverified: UTC, ISO 8601. */
  readonly since: string
  /** The likeliest first. Null is one that lockstep doesn't know. */
  readonly passwords: readonly (Secret | null)[]
}

/** A password that was once the current one. */
export interface DatedPassword {
  readonly password: Secret
  /** UTC, ISO 8601; null if it's older than the store. */
  readonly since: string | null
}

/**
 * What a secret keeps apart from what applications read. In Secrets Manager it's the version
 * LOCKSTEP_STATE.
 */
export interface SecretState {
  readonly versionId: string
  /** Null if the version is damaged, or its key is gone. */
  readonly kept: readonly KeptPasswords[] | null
  /** An admin's earlier passwords, which backups have. The oldest comes first. */
  readonly history?: readonly DatedPassword[]
  /** JSON that belongs to the rotation engine, or null. It has no secrets. */
  readonly ending: unknown
  /** It's absent until the first failover. */
  readonly note?: Note | undefined
}

/** What a secret gives the applications of one Region. */
export type Copy = Readonly<
  | {
      /**
       * `separate`: a secret with this ARN that doesn't follow the primary, as after a promotion.
       */
      kind: 'primary' | 'replica' | 'separate'
      /** What AWSCURRENT has there. Both are null if it has no login. */
      user: UserKey | null
      password: Secret | null
      /** Whether a key such as `pin` has a login there that the primary no longer has. */
      hasOutdatedKeys: boolean
      /** What the primary says about it. It's null for the primary, or if that didn't answer. */
      replication: Replication | null
      /** `COPY_DETACHED`, if it's separate and was once a copy of this very secret. */
      detached?: Problem
      ref: ReplicaRef
    }
  /** With `failed`, the primary lists a replica that AWS couldn't create, or that can't be read. */
  | { kind: 'none'; replication: 'failed' | null; ref: ReplicaRef }
  | { kind: 'unreadable'; problem: Problem }
>

/** A version that every Region should return, and under which label. */
export interface Wanted {
  readonly version: Version
  readonly label: 'pending' | 'current' | 'any'
  /** Ends the wait for the Regions. Their answers then say nothing. */
  readonly signal?: AbortSignal
}

/** What one Region answered when it was asked for a password. */
export interface ReadBack {
  readonly ref: ReplicaRef
  readonly hasPassword: boolean
  /** AWS has given up replicating there. */
  readonly hasFailed: boolean
  /** Why it couldn't be read, if so. */
  readonly problem: Problem | null
  /** Whether asking again may give another answer. */
  readonly mayChange: boolean
}

/**
 * In a store that reuses reads, a call may build on a request that began this long ago, also on one
 * that read a change back. AWS's own answers may be as stale, and it compares each label that
 * moves.
 */
export const REUSE_MS = 1_000

/**
 * One secret in all Regions of its family, for a failover or a failback. A change may take effect
 * although it throws, and one of the replication may fail after it has returned.
 */
export interface SecretCopies {
  readonly name: string
  /** The Region that the settings give it. */
  readonly home: RegionName
  /** Asks all Regions at once. Home comes first, and then the family's order. */
  look(): Promise<readonly Sighting[]>
  /** When a copy got its current version, or its newest, in milliseconds since 1970. */
  changedAt(region: RegionName, what: 'current' | 'any'): Promise<number>
  /** Like `Store.readState`, in one Region. */
  readState(region: RegionName): Promise<SecretState | null>
  /** Like `Store.putState`, in one Region. */
  putState(region: RegionName, state: SecretState, replaces: string | null): Promise<boolean>
  /** Gives a copy that follows none the labeled versions of another, except for the state. */
  copyVersions(from: RegionName, to: RegionName): Promise<void>
  /** Makes a replica a secret of its own. */
  promoteReplica(region: RegionName): Promise<void>
  /** Deletes what the Region has under this name, and replicates the primary there. */
  addReplica(primary: RegionName, region: RegionName, kmsKeyId: string | null): Promise<void>
  /** Takes a Region off a primary's list. That may delete the copy there, even a promoted one. */
  removeReplica(primary: RegionName, region: RegionName): Promise<void>
}

/** Other tools write to Secrets Manager too, it has quotas, and a change takes several requests. */
interface SecretsManagerOnly {
  /** It reads nothing, so it works without the primary. */
  copiesOf(user: UserKey): SecretCopies
  /**
   * Comes before each login and write on a cluster. A failover that this host can't see in its
   * primary shows in the copy of that cluster's Region, if there is one.
   * @throws {LockstepError} `COPY_NOT_RESPONDING`, `STORE_OUTDATED`
   */
  requireAuthority(user: UserKey, where: Where): Promise<void>
  /** The Regions in which the secret had a replica when it was last read, in whatever state. */
  replicaRegions(user: UserKey): readonly string[]
  /**
   * Reads AWSCURRENT in one Region, as an application there does. It never falls back. A replica
   * that is in progress first gets some seconds to catch up.
   */
  readCopy(user: UserKey, region: string): Promise<Copy>
  /**
   * Asks each of these Regions that has a replica for a password, once. For `current`, it also asks
   * the primary, whose reads may be stale.
   */
  readBack(user: UserKey, wanted: Wanted, regions: readonly string[]): Promise<readonly ReadBack[]>
  /** From now on, a replica in these Regions that doesn't catch up delays only one write. */
  skipRegions(regions: readonly string[]): void
  /**
   * When a secret will have room for this many more versions: UTC, ISO 8601. Null if it has now.
   */
  fullUntil(user: UserKey, versions: number): Promise<string | null>
  /**
   * From now on, `guard` runs just before each request that writes. It may read, and what it throws
   * ends the change.
   */
  guardWrites(guard: () => Promise<void>): void
  /**
   * For a rotation that ends, but whose pending version stays. From now on, a return to the old
   * password is a claim, as it is after `discard`.
   */
  settleCurrent(user: UserKey): Promise<void>
  /** Makes the next call ask AWS. It's for after anything that has given others their turn. */
  forgetReads(): void
  /** With these, lockstep in a hook gets no older answer than this store's last one. */
  hookVariables(): Readonly<Record<string, string>>
  /** Finds a missing permission to write. It changes nothing, but AWS logs the attempts. */
  checkPermissions(users: readonly UserKey[]): Promise<void>
  /**
   * Throws if another tool has a pending version. It may have taken the label from a paused
   * rotation.
   */
  checkPending(users: readonly UserKey[]): Promise<void>
  /**
   * For the plan.
   * @param regions of the clusters, the source's first
   * @param typed the old passwords that the operator has given, which count instead of the store's
   */
  warnings(
    users: readonly UserKey[],
    regions: readonly string[],
    typed?: ReadonlyMap<UserKey, Secret>,
  ): Promise<readonly StoreNotice[]>
  /**
   * For the end of a rotation. If there is a claim, it gives applications the current version
   * again. Otherwise it makes sure that this version will count beside a later claim.
   */
  restoreCurrent(user: UserKey): Promise<void>
  /**
   * The keys that applications read, such as `pin`, whose login isn't the current one. There are
   * none while there is a claim. Other tools choose their names.
   */
  readDisagreeingKeys(user: UserKey): Promise<readonly string[]>
  /** Gives those keys the current login. */
  alignKeys(user: UserKey): Promise<void>
}

/**
 * Keeps one secret for each user; names ignore case. Two users that alternate share the secret of
 * the first. Every change is a compare-and-set: it names the version that has the label now, and
 * returns false if another version has it. It returns true only after reading the change back.
 * Repeating the last change, or discarding when nothing is pending, returns true. Every method
 * throws `LockstepError` if the store can't be read or written. Calls may overlap.
 */
export interface Store extends Partial<SecretsManagerOnly> {
  /** Where it is, for messages. */
  readonly description: string
  /** Checks that the secrets of these users can be written, without changing them. */
  checkWritable(users: readonly UserKey[]): Promise<void>
  /** The users that have a secret. Empty if the store can't list them. */
  users(): Promise<readonly UserKey[]>
  /** No cache makes it older than `REUSE_MS`. It's called before each write to an HSM. */
  read(user: UserKey): Promise<Labels>
  /** Finds a version with or without a label. A store may forget old versions that have none. */
  find(user: UserKey, versionId: string): Promise<Version | null>
  /** Adds a version with a label. The version that was current becomes previous. */
  put(
    user: UserKey,
    label: 'pending' | 'current',
    version: Version,
    replaces: string | null,
  ): Promise<boolean>
  /**
   * Makes this version current if it's pending; it stays pending too. The version that was current
   * becomes previous.
   */
  promote(user: UserKey, versionId: string, replaces: string | null): Promise<boolean>
  /**
   * Makes this version current again if it's previous. The version that was current becomes
   * previous.
   */
  revert(user: UserKey, versionId: string, replaces: string): Promise<boolean>
  /** Removes the pending label from this version. */
  discard(user: UserKey, versionId: string): Promise<boolean>
  /** Null if the secret has none yet. */
  readState(user: UserKey): Promise<SecretState | null>
  /**
   * Finds an earlier state, for its ending. It's history, so it's null if it's gone or can't be
   * read.
   */
  findState(user: UserKey, versionId: string): Promise<SecretState | null>
  /** Replaces the state. The ID must be new. */
  putState(user: UserKey, state: SecretState, replaces: string | null): Promise<boolean>
}
