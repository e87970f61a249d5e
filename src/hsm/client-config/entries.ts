import { isDeepStrictEqual } from 'node:util'
import type { ClusterId } from '../../core/ids.js'
import { type Cluster, type HsmEndpoint, hasAddress } from '../../core/model/cluster.js'
import { type Certificates, checkIssuer, DEFAULT_CA_FILE } from './certificates.js'

/**
 * A part of a client config that has its own certificates: a cluster for CloudHSM CLI, or a server
 * for CMU.
 */
export interface ConfigEntry extends Certificates {
  /** The position in the file, counted from 0. */
  readonly position?: number
  /**
   * The ID of the entry's cluster. It's missing for CMU's servers, and for a cluster that
   * `configure-cli -a` has written.
   */
  readonly clusterId?: string | undefined
  /** The cluster's type, such as `hsm1`. CloudHSM CLI only. */
  readonly type?: string
  /** The hostnames of the enabled servers, without a new installation's placeholder. */
  readonly hostnames: readonly string[]
  /** The entry's other settings, such as TLS options, which aren't specific to one server. */
  readonly settings: Readonly<Record<string, unknown>>
}

/**
 * The entry from which a cluster takes its certificates and settings. `from` says whose it is: the
 * cluster's own, a clone's, one that matches no known cluster, or none (the defaults).
 */
export interface InheritedEntry extends ConfigEntry {
  readonly from: 'own' | 'clone' | 'unidentified' | 'defaults'
}

/** What is needed to tell a family's entries from those of unrelated clusters. */
export interface KnownClusters {
  /** All of the family's clusters, source first, including the skipped, cold and lost ones. */
  readonly family: readonly ClusterId[]
  /** All clusters that AWS has listed, including those of other families. */
  readonly listedClusters: readonly Cluster[]
}

/**
 * All that is needed to write a cluster into a client config: its HSMs with their chosen addresses,
 * and the entry that supplies its certificates and settings.
 */
export interface RoutedCluster {
  readonly clusterId: ClusterId
  readonly hsms: readonly HsmEndpoint[]
  readonly entry: InheritedEntry
}

/**
 * Finds the entry from which a cluster takes its certificates and settings. The cluster's own entry
 * comes first. Next is a clone's, since clones share their certificate and their trust anchors for
 * mutual TLS. Then comes an entry that matches no known cluster, and last the defaults. The private
 * key and options of an unrelated cluster are never used.
 */
export function findConfigEntry(
  entries: readonly ConfigEntry[],
  cluster: Cluster | Omit<RoutedCluster, 'entry'>,
  { family, listedClusters }: KnownClusters,
): InheritedEntry {
  // Prefer an entry with a cluster ID to one with only addresses, because an address is ambiguous
  // if networks overlap.
  const entriesWithOwner = entries
    .toSorted((a, b) => Number(a.clusterId === undefined) - Number(b.clusterId === undefined))
    .map((entry) => ({
      entry,
      owner: entry.clusterId ?? ownerOf(entry, [cluster, ...listedClusters]),
    }))
  const listedCluster = listedClusters.find(({ clusterId }) => clusterId === cluster.clusterId)

  for (const id of [cluster.clusterId, ...family, ...cloneIds(listedCluster, listedClusters)]) {
    const matches = entriesWithOwner.filter(({ owner }) => owner === id).map(({ entry }) => entry)
    const [first] = matches
    if (first === undefined) continue
    const hostnames = first.clusterId
      ? first.hostnames
      : matches.flatMap((entry) => entry.hostnames)
    return { ...first, hostnames, from: id === cluster.clusterId ? 'own' : 'clone' }
  }

  // An entry that matches no known cluster may still be the family's: its HSM may have been
  // replaced, or be in a lost Region. Use such entries only if they agree on their files.
  const unidentified = entriesWithOwner
    .filter(({ owner }) => owner === undefined)
    .map(({ entry }) => entry)
  const candidates = unidentified.filter(
    ({ caFile }) => checkIssuer(caFile, listedCluster) !== false,
  )
  const [first] = candidates
  if (first && candidates.every((entry) => hasSameFiles(entry, first))) {
    return { ...first, from: 'unidentified' }
  }

  // Take only the CA file. One CA may sign unrelated clusters, so a matching CA file doesn't show
  // that the rest of its entry fits this cluster.
  const caFiles = [DEFAULT_CA_FILE, ...entries.map(({ caFile }) => caFile)]
  const issuer = caFiles.find((path) => checkIssuer(path, listedCluster))
  const caFile = issuer ?? unidentified[0]?.caFile ?? DEFAULT_CA_FILE
  return { from: 'defaults', hostnames: [], caFile, files: {}, settings: {} }
}

/** Returns the ID of the first cluster that has an HSM at one of an entry's addresses. */
function ownerOf(
  { hostnames }: ConfigEntry,
  clusters: readonly (Cluster | Omit<RoutedCluster, 'entry'>)[],
): ClusterId | undefined {
  const owner = clusters.find(({ hsms }) =>
    hsms.some((hsm) => hostnames.some((hostname) => hasAddress(hsm, hostname))),
  )
  return owner?.clusterId
}

/** Returns the IDs of the clusters with the same certificate as this one, including its own. */
function cloneIds(cluster: Cluster | undefined, listedClusters: readonly Cluster[]): ClusterId[] {
  if (!cluster?.certificateFingerprint) return []
  return listedClusters
    .filter((candidate) => candidate.certificateFingerprint === cluster.certificateFingerprint)
    .map(({ clusterId }) => clusterId)
}

function hasSameFiles(a: ConfigEntry, b: ConfigEntry): boolean {
  return a.caFile === b.caFile && isDeepStrictEqual(a.files, b.files)
}
