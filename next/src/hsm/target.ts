import type { UtilityName } from '../clusters/choose-utility.js'
import type { HsmEndpoint } from '../clusters/cluster.js'
import type { ClusterId, HsmId, RegionName } from '../common/ids.js'

export type TargetId = ClusterId | HsmId

/** What one write reaches: a cluster with CloudHSM CLI, a single HSM with CMU. */
export interface Target {
  readonly id: TargetId
  readonly clusterId: ClusterId
  readonly region: RegionName
  /** A command counts only if it reached all of these. Never empty. */
  readonly hsms: readonly HsmEndpoint[]
  /**
   * Other HSMs that AWS lists in the cluster, skipped or not ACTIVE. CloudHSM CLI may find them by
   * itself.
   */
  readonly ignored: readonly HsmId[]
}

/** Splits the HSMs of one cluster into the targets of a utility. */
export function targetsOf(utility: UtilityName, cluster: Omit<Target, 'id'>): readonly Target[] {
  if (cluster.hsms.length === 0) return []
  if (utility === 'cloudhsm-cli') return [{ ...cluster, id: cluster.clusterId }]
  return cluster.hsms.map((hsm) => ({ ...cluster, id: hsm.hsmId, hsms: [hsm], ignored: [] }))
}

/**
 * Whether one command may reach several HSMs. Then the refusal that it shows may be that of only
 * one.
 */
export function hasSeveralHsms({ hsms, ignored }: Target): boolean {
  return hsms.length + ignored.length > 1
}

/** Some HSMs of one cluster, as messages and events name them. */
export interface Where {
  readonly region: RegionName
  readonly clusterId: ClusterId
  readonly hsmIds: readonly HsmId[]
}

export function whereOf({ region, clusterId, hsms }: Target): Where {
  return {
    region,
    clusterId,
    hsmIds: hsms.map(({ hsmId }) => hsmId),
  }
}

/** `hsm-a (eu-west-1)` for one HSM, otherwise the cluster. */
export function formatWhere({ region, clusterId, hsmIds }: Where): string {
  return `${hsmIds.length === 1 ? hsmIds[0] : clusterId} (${region})`
}
