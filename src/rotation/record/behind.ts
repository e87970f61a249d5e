import type { Clock } from '../../common/clock.js'
import { LockstepError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Secret } from '../../common/secret.js'
import { isPossiblePassword } from '../../secrets/password.js'
import type { DatedPassword, KeptPasswords, Labels, Store, Version } from '../../store/store.js'
import { secretsOf, userOf } from './alternate.js'
import { type Alternation, clusterIdsOf, type PendingRecord } from './pending-record.js'
import { isOrphan } from './record-store.js'

// The store never forgets a password that an HSM may have. Where a cluster may have another one
// than a label gives, the state of the secret has a row with all that it may have. A row is written
// before a password loses its label, and removed once a rotation has verified the whole cluster.
// Being behind isn't stored: it follows from a row and the current password, so it's also right
// after a rollback or a kill.

/** A cluster that may not accept the current password of a user that applications log in as. */
export interface Behind {
  readonly clusterId: ClusterId
  readonly user: UserKey
  /** UTC, ISO 8601; null if the store's state can't be read. */
  readonly since: string | null
}

/**
 * The users and clusters to ask about. Rows of a cluster that has left the family stay in the
 * store, unseen.
 */
export interface Subjects {
  readonly users: readonly UserKey[]
  readonly alternate?: Alternation | boolean | null
  readonly clusterIds: readonly ClusterId[]
}

/** The users and clusters of a record. @param leftOut clusters of the settings that it lacks */
export const subjectsOf = (
  record: PendingRecord,
  leftOut: readonly ClusterId[] = [],
): Subjects => ({
  users: record.users,
  alternate: record.alternate,
  clusterIds: [...clusterIdsOf(record), ...leftOut],
})

/** The users whose passwords are in one secret. */
export const usersIn = (
  { users, alternate }: Pick<Subjects, 'users' | 'alternate'>,
  secret: UserKey,
) => (alternate ? users : [secret])

const isRowOf = (clusterId: ClusterId, user: UserKey) => (row: KeptPasswords) =>
  row.clusterId === clusterId && sameName(row.user, user)

/**
 * Reads which clusters are behind. All are if the state of a secret can't be read, or its rotation
 * lost its record.
 */
export const readBehind = async (store: Store, subjects: Subjects): Promise<readonly Behind[]> => {
  const ofSecret = async (secret: UserKey): Promise<readonly Behind[]> => {
    const [state, { current, pending }] = await Promise.all([
      store.readState(secret),
      store.read(secret),
    ])
    const user = userOf(usersIn(subjects, secret), current)
    const all = (since: string | null) =>
      subjects.clusterIds.map((clusterId) => ({ clusterId, user, since }))
    const isCurrent = (password: Secret | null) =>
      password !== null && current?.password?.equals(password) === true
    if (state?.kept === null) return all(null)
    if (pending && !isCurrent(pending.password) && (await isOrphan(store, secret, pending)))
      return all(pending.createdAt)

    return (state?.kept ?? [])
      .filter((row) => subjects.clusterIds.includes(row.clusterId) && sameName(row.user, user))
      .filter((row) => !row.passwords.every(isCurrent))
      .map(({ clusterId, since }) => ({ clusterId, user, since }))
  }
  return (await Promise.all(secretsOf(subjects).map(ofSecret))).flat()
}

/** The problem that says so, if any cluster is behind. */
export const behindProblem = (
  behind: readonly Behind[],
  { alternate }: Pick<Subjects, 'alternate'>,
) => {
  const [first] = behind
  if (first === undefined) return null
  const clusters = [...new Set(behind.map(({ clusterId }) => clusterId))]
  // Of two users that alternate, a cluster may need either.
  return { code: 'CLUSTERS_BEHIND', clusters, ...(!alternate && { user: first.user }) } as const
}

/** The rows of one secret, while they're being changed. */
export class KeptRows {
  isChanged = false

  /** @param now UTC, ISO 8601 */
  constructor(
    public rows: readonly KeptPasswords[],
    private readonly now: string,
  ) {}

  /**
   * Makes sure that a cluster has a row, and adds passwords to it.
   * @param known the user's passwords on a cluster that has no row
   * @param more likelier than those of the row, or less likely
   */
  keep(
    clusterId: ClusterId,
    user: UserKey,
    known: Passwords,
    more: { first?: Passwords; last?: Passwords } = {},
  ): void {
    const row = this.rows.find(isRowOf(clusterId, user))
    const passwords = distinct([
      ...(more.first ?? []),
      ...(row?.passwords ?? known),
      ...(more.last ?? []),
    ])
    if (row?.passwords.length === passwords.length) return
    this.#replace(clusterId, user, [{ clusterId, user, since: row?.since ?? this.now, passwords }])
  }

  /** Undefined if the cluster has no row. */
  passwordsOf(clusterId: ClusterId, user: UserKey): Passwords | undefined {
    return this.rows.find(isRowOf(clusterId, user))?.passwords
  }

  /** For a cluster whose HSMs were all verified. */
  forget(clusterId: ClusterId, user: UserKey): void {
    if (this.rows.some(isRowOf(clusterId, user))) this.#replace(clusterId, user, [])
  }

  #replace(clusterId: ClusterId, user: UserKey, rows: readonly KeptPasswords[]): void {
    this.rows = [...this.rows.filter((row) => !isRowOf(clusterId, user)(row)), ...rows]
    this.isChanged = true
  }
}

/** Null is a password that lockstep doesn't know. */
type Passwords = readonly (Secret | null)[]

/** What no HSM can have as a password isn't known, and could fill the secret. */
const distinct = (passwords: Passwords): Passwords => {
  const possible = passwords.map((password) =>
    password !== null && isPossiblePassword(password) ? password : null,
  )
  return [...new Map(possible.map((password) => [password?.reveal(), password])).values()]
}

/**
 * What a user has on a cluster without a row: the password under a label. It may also be that
 * of a claim, since a person can change the HSMs too.
 * @param sharing the users of the secret
 */
export const labeledPasswords = (
  labels: Labels,
  sharing: readonly UserKey[],
  user: UserKey,
): Passwords => {
  const { current, previous, claim } = labels
  const isOfUser = (version: Version | null) => userOf(sharing, version) === user
  const claimed = claim?.password && isOfUser(claim) ? [claim.password] : []
  const labeled = isOfUser(current) ? current : previous
  return [isOfUser(labeled) ? (labeled?.password ?? null) : null, ...claimed]
}

/** If the rows can't be read, any cluster may have any password. */
const keepAllAsUnknown = (rows: KeptRows, subjects: Subjects, secret: UserKey): void => {
  for (const user of usersIn(subjects, secret)) {
    for (const clusterId of subjects.clusterIds) rows.keep(clusterId, user, [null])
  }
}

/** Only a run that was taken over can write at the same time, and only once. */
const MAX_ATTEMPTS = 3

interface StatePorts {
  readonly store: Store
  readonly clock: Clock
  uuid(): string
}

/** What `changeState` changes. */
export interface StateChange {
  readonly change?: (rows: KeptRows) => void
  /** Replaces an admin's earlier passwords. */
  readonly history?: readonly DatedPassword[]
  /** Replaces the last ending. It's written even if no row changes, in a version with this ID. */
  readonly ending?: {
    readonly versionId: string
    readonly json: unknown
    /** Whether no version had that ID just now. */
    readonly isNew: boolean
  }
  /** Throws if this run may no longer write. */
  readonly guard: () => Promise<unknown>
}

/**
 * Changes the state of one secret by compare-and-set. It writes nothing if nothing changes.
 * @throws {LockstepError} `TAKEN_OVER`
 */
export const changeState = async (
  { store, uuid, clock }: StatePorts,
  subjects: Subjects,
  secret: UserKey,
  { change, ending, guard, ...replaced }: StateChange,
): Promise<void> => {
  for (let attempts = 1; attempts <= MAX_ATTEMPTS; attempts++) {
    const state = await store.readState(secret)
    const rows = new KeptRows(state?.kept ?? [], clock.now().toISOString())
    if (state?.kept === null) keepAllAsUnknown(rows, subjects, secret)
    change?.(rows)
    if (!rows.isChanged && !replaced.history?.length && ending === undefined) return

    // A version never changes, and an earlier attempt may have added this one with other rows.
    const isFree =
      ending?.isNew &&
      (attempts === 1 || (await store.findState(secret, ending.versionId)) === null)
    const versionId = isFree ? ending.versionId : uuid()
    await guard()
    const changed = {
      ...state,
      ...replaced,
      versionId,
      kept: rows.rows,
      ending: ending?.json ?? state?.ending ?? null,
    }
    if (await store.putState(secret, changed, state?.versionId ?? null)) return
  }
  throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
}
