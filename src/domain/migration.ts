import { type Cluster, showCluster } from './cluster.js'

/**
 * Rolling back a migration to another HSM type restores the users and passwords from before it.
 * Source: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration`.
 */
export const migrationWarnings = (clusters: readonly Cluster[], now: Date): readonly string[] =>
  clusters
    // A time that can't be parsed may be in the future.
    .filter(({ hsmTypeRollbackExpiration: until }) => until !== null && !(Date.parse(until) <= now.getTime()))
    .map(
      (cluster) =>
        `${showCluster(cluster)} was migrated to another HSM type. Rolling that back, which is possible until ${cluster.hsmTypeRollbackExpiration}, restores the old password.`,
    )
