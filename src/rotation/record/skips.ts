import type { KnownCluster } from '../../clusters/cluster.js'
import { LockstepError } from '../../common/errors.js'
import { type ClusterId, type HsmId, looksLikePlace } from '../../common/ids.js'
import { switchesUser } from './alternate.js'
import { clusterIdsOf, type Ending, type PendingRecord, type Skipped } from './pending-record.js'
import { rollbackVerdict } from './rollback-verdict.js'

/**
 * Finds the HSMs and clusters that the values of `skip` name.
 * @param earlier what earlier runs skipped; it stays skipped
 * @throws {LockstepError} `BAD_SKIP`
 */
export const resolveSkips = (
  values: readonly string[],
  clusters: readonly KnownCluster[],
  earlier: readonly Skipped[] = [],
): readonly Skipped[] => {
  const skipped = [...earlier]
  for (const value of values) {
    const named = [
      ...clusters.flatMap((cluster) => namedBy(value, cluster)),
      ...earlier.filter((e) => e.hsmId === value),
    ]
    if (named.length === 0) {
      const known = clusters.flatMap(({ region, clusterId, hsmIds }) => [
        region,
        clusterId,
        ...hsmIds,
      ])
      const shown = looksLikePlace(value) ? value : null
      throw new LockstepError({ code: 'BAD_SKIP', value: shown, known: [...new Set(known)] })
    }
    for (const { clusterId, hsmId } of named) {
      const at = skipped.findIndex(
        (other) => other.clusterId === clusterId && other.hsmId === hsmId,
      )
      const known = skipped[at]
      if (known === undefined) skipped.push({ clusterId, hsmId })
      // Otherwise a run would still wait for the Region of a cold cluster.
      else if (isColdSkip(known)) skipped[at] = { clusterId, hsmId }
    }
  }
  return skipped
}

/** Gives the skips of clusters in lost Regions their reason, since only a failback ends them. */
export const markLost = (
  skipped: readonly Skipped[],
  clusters: readonly KnownCluster[],
  lost: readonly string[],
): readonly Skipped[] =>
  skipped.map((skip) => {
    const { region = '' } = clusters.find(({ clusterId }) => clusterId === skip.clusterId) ?? {}
    return skip.hsmId === null && lost.includes(region)
      ? { ...skip, because: { reason: 'lost', hsmIds: [] } }
      : skip
  })

/** Whether a value of `skip` names the whole cluster. */
export const namesCluster = (value: string, { region, clusterId }: KnownCluster): boolean =>
  value === region || value.split('/').at(-1) === clusterId

const namedBy = (value: string, cluster: KnownCluster): Skipped[] => {
  const { clusterId, hsmIds } = cluster
  if (namesCluster(value, cluster)) return [{ clusterId, hsmId: null }]
  return hsmIds.filter((hsmId) => hsmId === value).map((hsmId) => ({ clusterId, hsmId }))
}

export const isClusterSkipped = (skipped: readonly Skipped[], clusterId: ClusterId): boolean =>
  skipped.some((skip) => skip.clusterId === clusterId && skip.hsmId === null)

/** Whether a cluster is skipped only because it is or was cold. Its Region is still asked. */
export const isColdSkip = ({ because }: Skipped): boolean =>
  because?.reason === 'cold' || because?.reason === 'started'

/** The Regions whose clusters are all skipped. A cold one isn't: a failover may need its replica. */
export const skippedRegions = ({ clusters, skipped }: PendingRecord): readonly string[] => {
  const forGood = skipped.filter((skip) => !isColdSkip(skip))
  const used = clusters.filter(({ clusterId }) => !isClusterSkipped(forGood, clusterId))
  const regions = clusters.map(({ region }) => region)
  return regions.filter((region) => !used.some((cluster) => cluster.region === region))
}

/** The skipped HSMs of a cluster. A null among them stands for the whole cluster. */
export const skippedIn = (skipped: readonly Skipped[], clusterId: ClusterId): (HsmId | null)[] =>
  skipped.filter((skip) => skip.clusterId === clusterId).map(({ hsmId }) => hsmId)

/** Whether a cluster is skipped, or any of its HSMs. */
export const hasSkips = (skipped: readonly Skipped[], clusterId: ClusterId): boolean =>
  skipped.some((skip) => skip.clusterId === clusterId)

/**
 * A password that no HSM was seen to accept becomes current only if there is no other way to end
 * the rotation.
 */
export const requireSomethingLeft = (record: PendingRecord): void => {
  const { clusters, skipped } = record
  const isSkipped = ({ clusterId, hsmIds }: (typeof clusters)[number]) =>
    isClusterSkipped(skipped, clusterId) ||
    hsmIds.every((id) => skipped.some(({ hsmId }) => hsmId === id))
  if (
    record.direction === 'forward' &&
    clusters.every(isSkipped) &&
    rollbackVerdict(record, false).possible
  ) {
    throw new LockstepError({ code: 'EVERYTHING_SKIPPED' })
  }
}

/** The clusters on which a rotation that ends has set a password, if only on some HSMs. */
export const clustersSet = (record: PendingRecord, outcome: Ending['outcome']): ClusterId[] => {
  const { repair, accepted, written, skipped } = record
  const isSet = (clusterId: ClusterId) => {
    if (outcome === 'completed') return true
    // It may have set only the standby's, and then a refusal of the user in use still holds.
    if (switchesUser(record)) return false
    // A rollback leaves a cluster alone that was never changed.
    return (repair ? accepted : written).includes(clusterId)
  }
  return clusterIdsOf(record).filter((id) => isSet(id) && !isClusterSkipped(skipped, id))
}

/** When any host last set a password on a cluster: UTC, ISO 8601. */
export const lastSetAt = (ending: Ending | null, clusterId: ClusterId): string | undefined =>
  ending?.set?.find((row) => row.clusterId === clusterId)?.at
