import type { ClusterId, HsmId, RegionName } from '../../core/ids.js'
import { isHsmId } from '../../core/ids.js'
import { activeHsms, type Cluster, type HsmEndpoint, hsmIdsOf } from '../../core/model/cluster.js'
import { Skip } from '../../core/model/skip.js'
import type { UtilityName } from '../../core/model/utility.js'
import { pluralize } from '../../core/text/format.js'
import { capabilitiesOf } from './capabilities.js'

/** A cluster's ID with CloudHSM CLI, and an HSM's ID with CMU. */
export type TargetId = ClusterId | HsmId

/** What one login or write reaches: a whole cluster with CloudHSM CLI, a single HSM with CMU. */
export interface Target {
  readonly id: TargetId
  readonly clusterId: ClusterId
  readonly region: RegionName
  /** The HSMs that a command must reach to count as done. Never empty. */
  readonly hsms: readonly HsmEndpoint[]
  /**
   * The cluster's other HSMs, which are skipped or not ACTIVE. CloudHSM CLI may still discover them
   * and connect to them. Empty with CMU.
   */
  readonly ignored: readonly HsmId[]
}

/** Returns the targets for the HSMs of a cluster that are ACTIVE and not skipped. */
export function activeTargets(
  utility: UtilityName,
  cluster: Cluster,
  skip = Skip.NOTHING,
): readonly Target[] {
  return targetsOf(utility, clusterTarget(cluster, skip))
}

/** Returns one target for all HSMs of a cluster that are ACTIVE and not skipped. */
export function clusterTarget(cluster: Cluster, skip = Skip.NOTHING): Target {
  const { clusterId, region, leavingHsmIds = [] } = cluster
  const hsms = activeHsms(cluster, skip)
  const otherHsmIds = hsmIdsOf([cluster]).filter((id) => !hsms.some(({ hsmId }) => hsmId === id))
  return { id: clusterId, clusterId, region, hsms, ignored: [...otherHsmIds, ...leavingHsmIds] }
}

/**
 * Splits the HSMs of one cluster into targets: one for the whole cluster with CloudHSM CLI, and one
 * for each HSM with CMU. A cluster without HSMs has no targets.
 */
export function targetsOf(utility: UtilityName, cluster: Omit<Target, 'id'>): readonly Target[] {
  if (cluster.hsms.length === 0) return []
  if (capabilitiesOf(utility).target === 'cluster') return [{ ...cluster, id: cluster.clusterId }]
  return cluster.hsms.map((hsm) => ({ ...cluster, id: hsm.hsmId, hsms: [hsm], ignored: [] }))
}

/** Tells whether a target is a whole cluster, and not one of its HSMs. */
export function isCluster({ id, clusterId }: Target): boolean {
  return id === clusterId
}

/**
 * Tells whether one command may reach several HSMs. If so, a refusal may come from only one of
 * them.
 */
export function hasSeveralHsms({ hsms, ignored }: Target): boolean {
  return hsms.length + ignored.length > 1
}

/** Some HSMs of one cluster, as messages and events name them. */
export interface HsmLocation {
  readonly region: RegionName
  readonly clusterId: ClusterId
  readonly hsmIds: readonly HsmId[]
}

/**
 * Returns a target's Region, cluster and HSM IDs, for a message or an event. Ignored HSMs are left
 * out.
 */
export function locationOf({ region, clusterId, hsms }: Target): HsmLocation {
  return {
    region,
    clusterId,
    hsmIds: hsms.map(({ hsmId }) => hsmId),
  }
}

/**
 * Tells whether a failure concerns only some of a cluster's HSMs, so that the others may work if
 * those are skipped. A failure that names no HSM concerns the whole cluster.
 * @param targets what the command works on, which may include other clusters. An HSM that is already
 *   skipped, or inactive, thus doesn't count as one that is left.
 */
export function failsOnlySomeHsms(
  { clusterId, hsmIds }: HsmLocation,
  targets: readonly Target[],
): boolean {
  const inUse = hsmIdsOf(targets.filter((target) => target.clusterId === clusterId))
  return hsmIds.length > 0 && inUse.some((hsmId) => !hsmIds.includes(hsmId))
}

/**
 * Formats a location as `hsm-a (eu-west-1)` if it has exactly one HSM, and otherwise as
 * `cluster-a (eu-west-1)`.
 */
export function formatLocation({ region, clusterId, hsmIds }: HsmLocation): string {
  return `${hsmIds.length === 1 ? hsmIds[0] : clusterId} (${region})`
}

/** Names a target as `formatLocation` does. */
export function formatTarget(target: Target): string {
  return formatLocation(locationOf(target))
}

/**
 * Formats the number of targets as `5 HSMs` or `2 clusters`, depending on the kind of their IDs. A
 * result thus claims no more than its logins have reached.
 */
export function formatTargetCount(ids: readonly string[]): string {
  return pluralize(ids.length, ids.some(isHsmId) ? 'HSM' : 'cluster')
}
