import { type Cluster, hasAddress } from '../clusters/cluster.js'
import type { ClusterId } from '../common/ids.js'
import { isHostname, type RoutedHsm } from './addresses.js'
import { checkIssuer, DEFAULT_CA_FILE } from './certificates.js'

/** This tells a family's entries in a client config from those of unrelated clusters. */
export interface KnownClusters {
  /** The source comes first. Clusters that are skipped, cold or lost count too. */
  readonly family: readonly ClusterId[]
  /** These are all clusters that AWS has listed, in any family. */
  readonly listed: readonly Cluster[]
}

/** This is a cluster, with the HSMs that a client config is to list. */
export interface RoutedCluster {
  readonly clusterId: ClusterId
  readonly hsms: readonly RoutedHsm[]
}

/**
 * An entry is a part of a client config with its own certificates: a cluster, or with CMU a server.
 */
interface Entry<Element> {
  readonly element: Element
  readonly clusterId?: string | undefined
  readonly hostnames: readonly string[]
  readonly caFile: string
  readonly keyFile: string | undefined
}

/**
 * An inheritance is what a cluster takes from a client config. Without an `element`, AWS's defaults
 * apply.
 */
export interface Inheritance<Element>
  extends Pick<Entry<Element>, 'clusterId' | 'hostnames' | 'caFile'> {
  readonly from: 'own' | 'clone' | 'unidentified' | 'defaults'
  readonly element?: Element
  readonly keyFile?: string | undefined
  /**
   * This is the CA file of an entry that could be the family's, except that it has the wrong CA.
   */
  readonly wrongCaFile?: string | undefined
}

/**
 * Finds the settings of a cluster: its own, else a clone's, since clones share their certificate
 * and their trust anchors for mutual TLS. It never takes the key or the options of an unrelated
 * cluster.
 */
export function inherit<Element>(
  entries: readonly Entry<Element>[],
  member: RoutedCluster | Cluster,
  { family, listed }: KnownClusters,
): Inheritance<Element> {
  const ownerOf = ({ clusterId, hostnames }: Entry<Element>) =>
    clusterId ??
    [member, ...listed].find(({ hsms }) =>
      hsms.some((hsm) => hostnames.some((hostname) => hasAddress(hsm, hostname))),
    )?.clusterId
  const entryOf = (id: ClusterId) =>
    entries.find(({ clusterId }) => clusterId === id) ??
    entries.find((entry) => ownerOf(entry) === id)

  const own = entryOf(member.clusterId)
  if (own !== undefined) return { ...own, from: 'own' }

  const cluster = listed.find(({ clusterId }) => clusterId === member.clusterId)
  const fingerprint = cluster?.certificateFingerprint
  const clones = listed.filter(
    (other) => fingerprint && other.certificateFingerprint === fingerprint,
  )
  for (const id of [...family, ...clones.map(({ clusterId }) => clusterId)]) {
    const entry = entryOf(id)
    if (entry !== undefined) return { ...entry, from: 'clone' }
  }

  // `configure-cli -a` writes no ID, and its HSM may have been replaced, or be in a lost Region.
  const unidentified = entries.filter((entry) => ownerOf(entry) === undefined)
  const wrong = unidentified.filter(
    ({ hostnames, caFile }) => hostnames.some(isHostname) && checkIssuer(caFile, cluster) === false,
  )
  const [first, ...others] = unidentified.filter((entry) => !wrong.includes(entry))
  const agrees = ({ caFile, keyFile }: Entry<Element>) =>
    caFile === first?.caFile && keyFile === first.keyFile
  if (first !== undefined && others.every(agrees)) return { ...first, from: 'unidentified' }

  // One CA may sign unrelated clusters, so this says nothing about the rest of its entry.
  const caFiles = [DEFAULT_CA_FILE, ...entries.map(({ caFile }) => caFile)]
  const caFile = caFiles.find((path) => checkIssuer(path, cluster))
  if (caFile !== undefined) return { from: 'defaults', hostnames: [], caFile }
  return { from: 'defaults', hostnames: [], caFile: DEFAULT_CA_FILE, wrongCaFile: wrong[0]?.caFile }
}
