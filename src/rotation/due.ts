import { LockstepError } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import type { Problem } from '../common/problems/problem.js'
import { isPossiblePassword } from '../secrets/password.js'
import { isOfOtherClusters, type Labels, type Store, type Version } from '../store/store.js'
import type { UserPasswords } from './passwords/user-passwords.js'
import { readNextRetryAt } from './preflight/room.js'
import { secretsOf, userOf } from './record/alternate.js'
import { behindProblem, readBehind, type Subjects, usersIn } from './record/behind.js'
import { faultOfCopy } from './record/copy-faults.js'
import { firstUserOf, type PendingRecord, type Skipped } from './record/pending-record.js'
import { findOpenRecords, readLastEnding } from './record/record-store.js'
import { hasSkips } from './record/skips.js'

// The rules of `rotateIfDue`. Only the store decides, so every host gets the same answer.

const HOUR_MS = 3_600_000

/** A family, as far as it matters for its schedule. */
export interface Schedule extends Subjects {
  readonly alternate?: boolean
  /** How old its passwords may get; null without `every`. */
  readonly everyMs: number | null
}

/**
 * Reads how old a family's passwords are, whether a rotation of them is open, which clusters are
 * behind, and how the last rotation ended.
 * @throws {LockstepError} `RECORD_DAMAGED`
 */
export const readDue = async (store: Store, schedule: Schedule, now: Date) => {
  // The record first: a rotation that ends between the two reads has made its password current by
  // the second.
  const [open = null] = await findOpenRecords(store, secretsOf(schedule))
  const [secrets, behind, lastEnding] = await Promise.all([
    Promise.all(secretsOf(schedule).map(async (user) => ({ user, ...(await store.read(user)) }))),
    readBehind(store, schedule),
    readLastEnding(store, firstUserOf(schedule)),
  ])
  const versions = secrets.map(({ current }) => current)
  return { ...ageOf(versions, schedule, now), open, behind, secrets, lastEnding }
}

/** Why a secret can't be the family's. It's input: it chooses no user, and types no command. */
export const misfitsOf = (
  secret: UserKey,
  { current }: Labels,
  schedule: Schedule,
): readonly Problem[] => {
  const sharing = usersIn(schedule, secret)
  const user = userOf(sharing, current)
  if (!sharing.includes(user)) return [{ code: 'OTHER_USER_IN_USE', user: secret, inUse: user }]
  if (current !== null && isOfOtherClusters(current, schedule.clusterIds))
    return [{ code: 'STORE_OF_OTHER_CLUSTERS', user, clusters: current.clusters }]
  if (current?.password && !isPossiblePassword(current.password))
    return [{ code: 'STORED_PASSWORD_INVALID', user, label: 'current' }]
  return []
}

type LabeledSecret = Labels & { readonly user: UserKey }

/** The Region of one of a family's clusters, if that is known. */
interface ClusterPlace {
  readonly region?: RegionName | undefined
  readonly isSkipped: boolean
}

/**
 * Finds a secret that gives applications another password than lockstep's, or that wouldn't give
 * them the next one. A Region that doesn't answer isn't known to be wrong.
 */
export const findWrongSecret = async (
  store: Store,
  secrets: readonly LabeledSecret[],
  clusters: readonly ClusterPlace[],
): Promise<Problem | null> => {
  const claimed = secrets.find(({ claim }) => claim !== undefined)
  if (claimed !== undefined) return { code: 'SECRET_CHANGED', user: claimed.user }
  for (const { user } of secrets) {
    const keys = (await store.readDisagreeingKeys?.(user)) ?? []
    if (keys.length > 0) return { code: 'SECRET_KEYS_DISAGREE', user, keys }
  }
  const regions = regionsToAsk(store, secrets, clusters)
  const isOutOfSync = async (region: RegionName) => {
    const answers = secrets.map(async ({ user: secret, ...labels }) => {
      const copy = await store.readCopy?.(secret, region)
      // The primary can differ from itself only for a moment.
      if (copy === undefined || copy.kind === 'primary') return false
      return faultOfCopy(copy, { secret, labels }, null) !== null
    })
    return (await Promise.all(answers)).includes(true)
  }
  const answers = await Promise.all(regions.map(isOutOfSync))
  const wrong = regions.filter((_, index) => answers[index])
  return wrong.length === 0 ? null : { code: 'REPLICA_NOT_IN_SYNC', regions: wrong }
}

/** The Regions of the clusters that aren't skipped, and of the replicas that have no cluster. */
const regionsToAsk = (
  store: Store,
  secrets: readonly LabeledSecret[],
  clusters: readonly ClusterPlace[],
): readonly RegionName[] => {
  const unskipped = clusters.filter(({ isSkipped }) => !isSkipped).map(({ region }) => region)
  const others = secrets
    .flatMap(({ user }) => (store.replicaRegions?.(user) ?? []) as readonly RegionName[])
    .filter((region) => !clusters.some((cluster) => cluster.region === region))
  return [...new Set([...unskipped, ...others])].filter((region) => region !== undefined)
}

/**
 * `changedAt` is of the oldest password. Times are UTC, ISO 8601, and null if the age of a password
 * isn't known.
 */
const ageOf = (versions: readonly (Version | null)[], schedule: Schedule, now: Date) => {
  const oldest = Math.min(...versions.map((version) => dateOf(version, schedule, now)))
  const { everyMs } = schedule
  const changedAt: string | null = new Date(oldest).toJSON()
  if (changedAt === null || everyMs === null)
    return { changedAt, dueAt: null, isDue: everyMs !== null }
  // A password is stored a moment after its job has started. A daily job with `every: 1d` would
  // skip every other day.
  const dueAt = new Date(oldest + everyMs - Math.min(everyMs / 20, HOUR_MS))
  return { changedAt, dueAt: dueAt.toJSON(), isDue: dueAt <= now }
}

/** NaN if the version doesn't show how old the family's password is. */
const dateOf = (version: Version | null, { clusterIds }: Schedule, now: Date): number => {
  if (!version?.password) return Number.NaN
  const { clusters, rotationId, rotatedAt } = version
  const createdAt = rotatedAt ?? version.createdAt
  const isOurs = clusters.length > 0
  // Without a rotation, it's what `currentPasswords` gave: an old password in a new version.
  const isTyped = rotationId === null && rotatedAt === undefined
  if ((isOurs && isTyped) || isOfOtherClusters(version, clusterIds)) return Number.NaN
  // A host with a wrong clock must not stop rotations for years.
  return Date.parse(createdAt) > now.getTime() + 24 * HOUR_MS ? Number.NaN : Date.parse(createdAt)
}

/**
 * For a start that holds the lock, and has read the versions that it will replace.
 * @throws {LockstepError} `TAKEN_OVER` if another run has rotated since `readDue`; `SAME_PASSWORD`
 */
export const requireDue = (
  passwords: readonly UserPasswords[],
  schedule: Schedule,
  now: Date,
): void => {
  const versions = passwords.map(({ labels }) => labels.current)
  if (!ageOf(versions, schedule, now).isDue)
    throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
  const same = passwords.find(({ next, labels }) => labels.current?.password?.equals(next))
  if (same === undefined) return
  throw new LockstepError({ code: 'SAME_PASSWORD', user: same.user, isDue: true })
}

/**
 * A job never changes a cluster that is behind, because applications there may depend on the
 * password that it has. Nor does it skip one by itself: the cluster may have the current password,
 * and applications that need the next.
 * @throws {LockstepError} `CLUSTERS_BEHIND`
 */
export const requireNothingBehind = async (
  store: Store,
  schedule: Schedule,
  skipped: readonly Skipped[],
) => {
  const behind = await readBehind(store, schedule)
  const unskipped = behind.filter(({ clusterId }) => !hasSkips(skipped, clusterId))
  const problem = behindProblem(unskipped, schedule)
  if (problem !== null) throw new LockstepError(problem)
}

/**
 * A job would otherwise repeat, the next night, what a person has just undone.
 * @throws {LockstepError} `LAST_ROLLED_BACK`
 */
export const requireNotRolledBack = async (store: Store, schedule: Schedule): Promise<void> => {
  const at = (await readLastEnding(store, firstUserOf(schedule)))?.rolledBackAt
  if (at !== undefined) throw new LockstepError({ code: 'LAST_ROLLED_BACK', at })
}

/**
 * A repeated run would overrule a person, ask signers again, or spread a change that locks the
 * user.
 */
const NEED_A_PERSON: readonly Problem['code'][] = [
  'PAUSE_REQUESTED',
  'ADMIN_LOGIN_FAILED',
  'NOT_APPROVED',
  'USER_LOCKED',
]

/**
 * Why `rotateIfDue` must leave a rotation as it is, and until when; without an end it waits for a
 * person.
 */
export const heldBack = async (store: Store, record: PendingRecord, now: Date) => {
  const { held, owner } = record
  const problems: readonly Problem[] = held?.byCtrlC
    ? [{ code: 'INTERRUPTED' }]
    : (held?.problems ?? [{ code: 'KILLED', owner }])
  const forPerson = problems.filter(({ code }) => held?.byCtrlC || NEED_A_PERSON.includes(code))
  if (forPerson.length > 0) return { problems: forPerson, until: null }
  const until = await readNextRetryAt(store, record, now)
  return until === null ? null : { problems, until }
}
