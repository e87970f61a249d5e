import type { Behind } from './behind.js'
import type { PendingRecord } from './pending-record.js'
import { changingClusters } from './scope.js'

// The record says whose applications the hooks stop and start, so that any host starts those that
// another one has stopped.

type Clusters = PendingRecord['clusters']

/** The clusters whose applications `beforeChange` stops: in a rotation, all that it changes. */
export const clustersToStop = (record: PendingRecord): Clusters =>
  changingClusters(record).filter(
    ({ clusterId }) => !record.repair || record.downtime.includes(clusterId),
  )

/**
 * The clusters whose applications `afterChange` starts. One that was skipped after they had stopped
 * is among them, unless the rotation leaves it behind: there they would lock the user, so they wait
 * for its repair.
 * @param behind as the store says after its labels have moved. The record alone can't tell, since a
 *   later rotation may have changed the user that a switch back returns to.
 */
export const clustersToStart = (record: PendingRecord, behind: readonly Behind[]): Clusters => {
  const { clusters, repair, downtime } = record
  const unskipped = clustersToStop(record)
  return clusters.filter((cluster) => {
    if (unskipped.includes(cluster)) return true
    const waitsForRepair = !repair && behind.some((row) => row.clusterId === cluster.clusterId)
    return !waitsForRepair && downtime.includes(cluster.clusterId)
  })
}
