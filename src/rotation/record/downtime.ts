import type { PendingRecord } from './pending-record.js'
import { isClusterSkipped } from './skips.js'

// The record says whose applications the hooks stop and start, so that any host starts those that
// another one has stopped.

type Clusters = PendingRecord['clusters']

/** The clusters whose applications `beforeChange` stops: in a rotation, all that it changes. */
export const clustersToStop = ({ clusters, skipped, repair, downtime }: PendingRecord): Clusters =>
  clusters
    .filter(({ clusterId }) => !isClusterSkipped(skipped, clusterId))
    .filter(({ clusterId }) => !repair || downtime.includes(clusterId))

/**
 * The clusters whose applications `afterChange` starts. One that was skipped after they had stopped
 * is among them, unless the rotation leaves it behind: there they would lock the user, so they wait
 * for its repair.
 */
export const clustersToStart = (record: PendingRecord, isRolledBack: boolean): Clusters => {
  const { clusters, repair, alternate, downtime, written } = record
  // A switch never changes the user that its rollback returns to.
  const changed = alternate === null ? written : []
  const unskipped = clustersToStop(record)
  return clusters.filter((cluster) => {
    if (unskipped.includes(cluster)) return true
    const isAsBefore = repair || (isRolledBack && !changed.includes(cluster.clusterId))
    return isAsBefore && downtime.includes(cluster.clusterId)
  })
}
