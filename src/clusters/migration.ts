import type { ClustersNotice } from '../common/problems/clusters.js'
import { type Cluster, inRegion } from './cluster.js'

/**
 * Warns about each cluster whose migration to another HSM type can still be rolled back, because
 * that restores the users and passwords from before it.
 * Source: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration`.
 */
export const migrationWarnings = (
  clusters: readonly Cluster[],
  now: Date,
): readonly ClustersNotice[] =>
  clusters.flatMap((cluster) => {
    const until = cluster.hsmTypeRollbackExpiration
    if (until === null || Date.parse(until) <= now.getTime()) return []
    return [{ code: 'MIGRATION_CAN_BE_ROLLED_BACK', cluster: inRegion(cluster), until }]
  })
