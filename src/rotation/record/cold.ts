import { isEmpty, type Listing } from '../../clusters/cluster.js'
import type { ClusterId } from '../../common/ids.js'
import type { LeftAlone, PendingRecord, Skipped } from './pending-record.js'
import { isClusterSkipped, isColdSkip } from './skips.js'

// A cluster is cold if the settings list it as such, and AWS lists it without HSMs. A rotation skips
// it, and that is no issue. The record only says what an earlier run saw, so each run looks again.

/** The clusters that were cold when a run last looked. */
export const coldIn = (skipped: readonly Skipped[]): readonly ClusterId[] =>
  skipped.filter(({ because }) => because?.reason === 'cold').map(({ clusterId }) => clusterId)

/** Leaves out the rows of cold clusters. What remains is an issue. */
export const exceptCold = <Row extends { readonly clusterId: ClusterId }>(
  rows: readonly Row[],
  cold: readonly ClusterId[],
): readonly Row[] => rows.filter(({ clusterId }) => !cold.includes(clusterId))

/**
 * The clusters to ask AWS about, even if the run doesn't need their HSMs.
 * @param mayBeCold the clusters that the settings list as cold
 */
export const clustersToWatch = (
  { clusters, skipped }: PendingRecord,
  mayBeCold: readonly ClusterId[],
): PendingRecord['clusters'] => {
  const forGood = skipped.filter((skip) => !isColdSkip(skip))
  return clusters.filter(
    ({ clusterId }) => mayBeCold.includes(clusterId) && !isClusterSkipped(forGood, clusterId),
  )
}

/**
 * Returns a record's skips, with what AWS says now about the clusters that may be cold. One that was
 * started stays skipped: no preflight has seen it, and its applications weren't stopped.
 */
export const reviewCold = (
  record: PendingRecord,
  mayBeCold: readonly ClusterId[],
  listings: ReadonlyMap<ClusterId, Listing>,
): readonly Skipped[] => {
  const seen = clustersToWatch(record, mayBeCold).flatMap(({ clusterId }): Skipped[] => {
    const reason = reasonOf(listings.get(clusterId))
    const isEmptied = reason === 'cold' && !record.finishing
    if (!isEmptied && !isClusterSkipped(record.skipped, clusterId)) return []
    return [{ clusterId, hsmId: null, because: { reason, hsmIds: [] } }]
  })
  const others = record.skipped
    .filter(({ clusterId }) => !isClusterSkipped(seen, clusterId))
    .map((skip) => (isColdSkip(skip) ? { clusterId: skip.clusterId, hsmId: skip.hsmId } : skip))
  return [...others, ...seen]
}

const reasonOf = (listing: Listing | undefined): LeftAlone['reason'] => {
  if (listing?.kind !== 'listed') return 'unreachable'
  if (isEmpty(listing)) return 'cold'
  return listing.hsms.length > 0 ? 'started' : 'not-active'
}
