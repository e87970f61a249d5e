import { refOf, showClusterRef } from '../../clusters/cluster.js'
import type { Discovery } from '../../clusters/discovery/discovery.js'

/** A family as it is written into a new file. */
export interface FoundFamily {
  readonly name: string
  /** As an operator names them: the one that the others descend from first, as far as that is known. */
  readonly source: string
  readonly destinations: readonly string[]
}

/** The families that discovery finds, for people to name and to complete. Clusters that are deleted are none. */
export const describeFound = ({
  clusters,
  families,
}: Pick<Discovery, 'clusters' | 'families'>): readonly FoundFamily[] =>
  families.flatMap(({ family, clusterIds }) => {
    const members = clusters.filter(({ clusterId, hsms }) => clusterIds.includes(clusterId) && hsms.length > 0)
    const [source, ...others] = members.toSorted(
      (a, b) => Number(a.sourceBackupId !== null) - Number(b.sourceBackupId !== null),
    )
    if (source === undefined) return []
    const show = (cluster: typeof source) => showClusterRef(refOf(cluster))
    return [{ name: family, source: show(source), destinations: others.map(show) }]
  })
