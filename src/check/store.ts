import { stopAt } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { ClusterId, RegionName } from '../common/ids.js'
import { misfitsOf, readDue, type Schedule } from '../rotation/due.js'
import { secretsOf, userOf } from '../rotation/record/alternate.js'
import { type Behind, usersIn } from '../rotation/record/behind.js'
import { faultOfCopy, servesSameLogin } from '../rotation/record/copy-faults.js'
import type { Ending, PendingRecord } from '../rotation/record/pending-record.js'
import type { Copy, Labels, Store } from '../store/store.js'
import { error, type Finding, findingOf, warning } from './findings.js'
import type { PasswordAge, RegionCheck } from './result.js'

/** One secret of a family. */
export interface StoredSecret {
  /** Whose secret it is. */
  readonly secret: UserKey
  /** Whom applications log in as. It differs from `secret` only if two users alternate. */
  readonly user: UserKey
  readonly labels: Labels
  /** Keys such as `pin` that give applications another login than the current one. */
  readonly disagreeingKeys: readonly string[]
  /** It's empty for a store that has no Regions. */
  readonly copies: ReadonlyMap<RegionName, Copy>
}

/** What the store says about a family. */
export interface StoreReading {
  readonly secrets: readonly StoredSecret[]
  /** The rotation that hasn't ended. */
  readonly open: PendingRecord | null
  readonly lastEnding: Ending | null
  readonly behind: readonly Behind[]
  readonly age: PasswordAge
  readonly isDue: boolean
}

/**
 * A password is due when `every` has passed, and a daily job comes up to a day later. Only then is
 * it overdue. A short `every` has a more frequent job, so its grace is at most half of it.
 */
const GRACE_MS = 25 * 3_600_000

/** @throws {LockstepError} if the store can't be read, or doesn't fit the family */
export const readStore = async (
  store: Store,
  schedule: Schedule,
  regions: readonly RegionName[],
  now: Date,
): Promise<StoreReading> => {
  // First, because it reads the record first. What is read later is no older than that.
  const { open, behind, changedAt, isDue, lastEnding } = await readDue(store, schedule, now)
  const secrets = await Promise.all(
    secretsOf(schedule).map((secret) => readSecret(store, secret, schedule, regions)),
  )
  const { everyMs } = schedule
  const ageMs = changedAt === null ? null : Math.max(0, now.getTime() - Date.parse(changedAt))
  const isOverdue =
    everyMs !== null && (ageMs === null || ageMs > everyMs + Math.min(GRACE_MS, everyMs / 2))
  return {
    secrets,
    open,
    lastEnding,
    behind,
    age: { changedAt, ageMs, everyMs, isOverdue },
    isDue,
  }
}

const readSecret = async (
  store: Store,
  secret: UserKey,
  schedule: Schedule,
  regions: readonly RegionName[],
): Promise<StoredSecret> => {
  const readCopy = async (region: RegionName) => {
    const copy = await store.readCopy?.(secret, region)
    // lockstep's policy doesn't cover a Region without a cluster.
    const isBeyondReach = copy?.kind === 'unreadable' && !regions.includes(region)
    return copy === undefined || isBeyondReach ? [] : [[region, copy] as const]
  }
  const replicas = (store.replicaRegions?.(secret) ?? []) as readonly RegionName[]
  const [labels, disagreeingKeys = [], ...copies] = await Promise.all([
    store.read(secret),
    store.readDisagreeingKeys?.(secret),
    ...[...new Set([...regions, ...replicas])].map(readCopy),
  ])
  const user = userOf(usersIn(schedule, secret), labels.current)
  stopAt(misfitsOf(secret, labels, schedule))
  return { secret, user, labels, disagreeingKeys, copies: new Map(copies.flat()) }
}

/** What the store knows to be wrong, apart from an open rotation. It takes no login. */
export const storeFindings = (
  reading: StoreReading,
  regionOf: (clusterId: ClusterId) => RegionName | null,
): readonly Finding[] => {
  const { secrets, behind, open } = reading
  const isEmpty = secrets.some(({ labels }) => !labels.current?.password)
  return [
    ...secrets.flatMap((secret) => secretFindings(secret, open !== null)),
    ...behind.map((row) => error(regionOf(row.clusterId), { code: 'CLUSTER_BEHIND', ...row })),
    ...secrets.flatMap((secret) => copyFindings(secret, open)),
    ...(isEmpty || open !== null ? [] : scheduleFindings(reading)),
  ]
}

const scheduleFindings = ({ age, isDue, lastEnding }: StoreReading): readonly Finding[] => {
  const at = lastEnding?.rolledBackAt
  if (at === undefined || age.everyMs === null) return isDue ? [dueFinding(age)] : []
  const onHold = { code: 'SCHEDULE_ON_HOLD', at } as const
  if (!isDue) return [warning(null, onHold)]
  return age.isOverdue ? [error(null, onHold), dueFinding(age)] : [error(null, onHold)]
}

const dueFinding = ({ ageMs, everyMs, isOverdue }: PasswordAge): Finding => {
  const facts = { ageMs, everyMs: everyMs ?? 0 }
  if (isOverdue) return error(null, { code: 'PASSWORD_OVERDUE', ...facts })
  return warning(null, { code: 'PASSWORD_DUE', ...facts })
}

const secretFindings = (secret: StoredSecret, isRotating: boolean): Finding[] => {
  const { user, labels, disagreeingKeys: names } = secret
  const { current, claim } = labels
  if (claim) {
    const facts = { hasPassword: claim.password !== null, isRotating }
    return [error(null, { code: 'SECRET_CHANGED', user, at: claim.createdAt, ...facts })]
  }
  if (names.length > 0) return [error(null, { code: 'SECRET_KEYS_DISAGREE', user, names })]
  return current?.password ? [] : [error(null, { code: 'PASSWORD_NOT_STORED', user })]
}

const COPY_CODES = {
  separate: 'COPY_SEPARATE',
  failed: 'REPLICA_FAILED',
  differs: 'COPY_DIFFERS',
  stuck: 'REPLICA_STUCK',
} as const

const copyFindings = (secret: StoredSecret, open: PendingRecord | null): Finding[] =>
  [...secret.copies].flatMap(([region, copy]) => {
    if (copy.kind === 'unreadable') return [findingOf(copy.problem, region)]
    if (copy.kind === 'separate' && copy.detached) return [findingOf(copy.detached, region)]
    const fault = faultOfCopy(copy, secret, open)
    if (fault !== null) return [error(region, { code: COPY_CODES[fault], copy: copy.ref })]
    return copy.kind === 'none' ? [warning(region, { code: 'NO_REPLICA', copy: copy.ref })] : []
  })

/**
 * Whether a login with the current password shows what a Region's applications would get. Without
 * a replica, they can only read the primary.
 */
export const servesCurrent = (secret: StoredSecret, region: RegionName): boolean => {
  const copy = secret.copies.get(region)
  if (secret.labels.claim) return false
  return copy === undefined || !('password' in copy) || servesSameLogin(copy, secret)
}

/** From the worst to the best. */
const COPY_STATES = ['outdated', null, 'none', 'replica', 'primary'] as const

/** The worst of a Region's copies. */
export const copyStateIn = (
  { secrets, open }: StoreReading,
  region: RegionName,
): RegionCheck['secret'] => {
  const states = secrets.map((secret): RegionCheck['secret'] => {
    const copy = secret.copies.get(region)
    if (copy === undefined || copy.kind === 'unreadable') return null
    if (copy.kind === 'separate' || faultOfCopy(copy, secret, open) !== null) return 'outdated'
    return copy.kind
  })
  return COPY_STATES.find((state) => states.includes(state)) ?? null
}
