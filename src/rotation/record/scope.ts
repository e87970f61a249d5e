import { type ClusterRef, showCluster } from '../../clusters/cluster.js'
import { LockstepError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { MAX_RESPONSE_TIMEOUT_MS } from '../../common/owner.js'
import { clusterIdsOf, firstUserOf, type PendingRecord } from './pending-record.js'
import { isClusterSkipped } from './skips.js'

// Settings decide what may change. A record only says how far a change has got.

/** What the operator has named, in `lockstep.yaml` or with flags. */
export interface Scope {
  /** Null without a family. Then flags may name only a part of a rotation, or nothing. */
  readonly family: string | null
  readonly users: readonly UserKey[]
  readonly clusters: readonly ClusterRef[]
  readonly alternate: boolean
}

/** The longest response timeout, and a quarter of an hour for the clock of another host. */
export const MAX_QUIET_MS = MAX_RESPONSE_TIMEOUT_MS + 15 * 60_000

export const hasCluster = (
  { clusters }: Scope,
  { clusterId, region }: PendingRecord['clusters'][number],
): boolean =>
  clusters.some((named) => named.clusterId === clusterId && (named.region ?? region) === region)

const otherUsers = ({ users }: PendingRecord, scope: Scope) =>
  users.filter((user) => !scope.users.some((named) => sameName(named, user)))

/** A cluster that a record skips isn't changed. */
export const changingClusters = ({ clusters, skipped }: PendingRecord) =>
  clusters.filter(({ clusterId }) => !isClusterSkipped(skipped, clusterId))

/** Null if a record would change only what the scope has. */
const misfitOf = (record: PendingRecord, scope: Scope) => {
  const clusters = changingClusters(record).filter((cluster) => !hasCluster(scope, cluster))
  const extra = [...otherUsers(record, scope), ...clusters.map(showCluster)]
  const alternation = (record.alternate !== null) !== scope.alternate
  return extra.length > 0 || alternation
    ? ({ code: 'RECORD_DOES_NOT_FIT', extra, alternation } as const)
    : null
}

/**
 * Whether a record that only a journal has may be shown with a family's advice. Its skipped
 * clusters count too, because commands name them. Without a family, there is nothing to compare it
 * with.
 */
export const isWithin = (record: PendingRecord, scope: Scope): boolean =>
  scope.family === null ||
  (otherUsers(record, scope).length === 0 &&
    record.clusters.every((cluster) => hasCluster(scope, cluster)) &&
    (record.alternate === null || scope.alternate))

/** Whether a record asks for a longer wait than any run can have caused. */
const waitsTooLong = ({ quietAt }: PendingRecord, now: Date): boolean =>
  quietAt !== null && Date.parse(quietAt) > now.getTime() + MAX_QUIET_MS

/** A record's `quietAt` in milliseconds since 1970. It's 0 if it has none, or a forged one. */
export const quietAtOf = (record: PendingRecord, now: Date): number =>
  record.quietAt === null || waitsTooLong(record, now) ? 0 : Date.parse(record.quietAt)

/**
 * Every record passes this before a run continues it.
 * @throws {LockstepError} `RECORD_DOES_NOT_FIT`, `RECORD_DAMAGED`
 */
export const requireFit = (record: PendingRecord, scope: Scope, now: Date): void => {
  const misfit = misfitOf(record, scope)
  if (misfit !== null) throw new LockstepError(misfit)
  if (!waitsTooLong(record, now)) return
  throw new LockstepError({
    code: 'RECORD_DAMAGED',
    user: firstUserOf(record),
    field: 'quietAt',
  })
}

/**
 * Returns the scope in which a record may be continued. Without a family, a person can agree to the
 * record's own.
 * @param ask shows the record's users and clusters; it returns null if there is no person, whatever
 *   `confirmed` says
 * @throws {LockstepError} as `requireFit`; `SCOPE_NOT_CONFIRMED`, `DECLINED`
 */
export const settleScope = async (
  record: PendingRecord,
  named: Scope,
  now: Date,
  ask: () => Promise<boolean | null>,
): Promise<Scope> => {
  const { users, alternate } = record
  const mustAsk = named.family === null && misfitOf(record, named) !== null
  const refs = changingClusters(record).map(({ clusterId, region }) => ({ clusterId, region }))
  const scope = mustAsk
    ? { family: null, users, clusters: refs, alternate: alternate !== null }
    : named
  requireFit(record, scope, now)
  if (!mustAsk) return scope

  const answer = await ask()
  if (answer === true) return scope
  if (answer === false) throw new LockstepError({ code: 'DECLINED' })
  throw new LockstepError({ code: 'SCOPE_NOT_CONFIRMED', users, clusters: refs.map(showCluster) })
}

/**
 * The clusters of the settings that a record lacks. Its rotation leaves them behind, as if it had
 * skipped them.
 */
export const clustersLeftOut = (
  record: Pick<PendingRecord, 'clusters'>,
  clusters: readonly ClusterRef[],
): readonly ClusterId[] => {
  const named = new Set(clusters.map(({ clusterId }) => clusterId))
  return [...named].filter((clusterId) => !clusterIdsOf(record).includes(clusterId))
}
