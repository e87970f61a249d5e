import { type Cluster, hasAddress, shortAddress } from '../clusters/cluster.js'
import { hostnameOf, isHostname, type RoutedHsm } from './addresses.js'
import { DEFAULT_CA_FILE } from './certificates.js'
import { type Inheritance, inherit, type KnownClusters, type RoutedCluster } from './inheritance.js'
import type { CliConfigDocument } from './schemas.js'

type CliCluster = CliConfigDocument['clusters'][number]
type CliSettings = CliCluster['cluster']
type CliServer = CliSettings['servers'][number]

/** CloudHSM CLI connects to this port. Source: AWS CloudHSM User Guide, `choose-client-sdk`. */
export const CLI_PORT = 2223

/**
 * AWS's configure tool writes this on Linux. Users report `hsm1` as the type of hsm2m.medium
 * clusters too. Source of the paths: AWS CloudHSM User Guide, `configure-tool-params5`.
 */
const CLI_DEFAULTS = {
  type: 'hsm1',
  logging: {
    log_type: 'file',
    log_file: '/opt/cloudhsm/run/cloudhsm-cli.log',
    log_level: 'info',
    log_interval: 'daily',
  },
} as const

/** Finds the element whose settings a cluster gets. */
export function inheritFromCli(
  base: CliConfigDocument | undefined,
  member: RoutedCluster | Cluster,
  known: KnownClusters,
): Inheritance<CliCluster> {
  const entries = (base?.clusters ?? []).map((element) => ({
    element,
    clusterId: element.cluster.cluster_id,
    hostnames: element.cluster.servers.map(({ hostname }) => hostname),
    caFile: element.cluster.hsm_ca_file ?? DEFAULT_CA_FILE,
    keyFile: element.cluster.client_key_hsm_tls_path,
  }))
  return inherit(entries, member, known)
}

/**
 * Returns one element of `clusters`, with exactly these HSMs, all enabled.
 * @param base supplies the settings
 */
export function clusterElement(
  { clusterId, hsms }: RoutedCluster,
  base: CliConfigDocument | undefined,
  known: KnownClusters,
): CliCluster {
  const { from, element: template, caFile } = inheritFromCli(base, { clusterId, hsms }, known)
  const own = from === 'own' ? template : undefined
  const { cluster_id: _, servers, ...settings }: CliSettings = template?.cluster ?? { servers: [] }
  return {
    ...template,
    type: own?.type ?? CLI_DEFAULTS.type,
    cluster: {
      cluster_id: clusterId,
      ...settings,
      hsm_ca_file: caFile,
      servers: hsms.map((hsm) => serverElement(hsm, servers)),
    },
  }
}

/**
 * Turns off the check with which the program refuses to list the keys of a cluster with one HSM.
 * Source: AWS CloudHSM User Guide, `troubleshoot-key-availability-check`.
 */
export function withoutKeyAvailabilityCheck(element: CliCluster): CliCluster {
  const options = { ...element.cluster.options, disable_key_availability_check: true }
  return { ...element, cluster: { ...element.cluster, options } }
}

/**
 * Returns the client config with the current HSMs of these clusters. Its other clusters stay,
 * because other programs may use them.
 * @param existing without it, AWS's defaults apply
 */
export function updatedCliConfig(
  members: readonly RoutedCluster[],
  known: KnownClusters,
  existing: CliConfigDocument = { clusters: [], logging: CLI_DEFAULTS.logging },
): CliConfigDocument {
  // The addresses of the family's cold or skipped clusters lead nowhere.
  const omitted = known.family.filter((id) => !members.some(({ clusterId }) => clusterId === id))
  const clusters = existing.clusters.filter(
    ({ cluster }) => !omitted.some((id) => id === cluster.cluster_id),
  )
  for (const { clusterId, hsms } of members) {
    const { from, element } = inheritFromCli(existing, { clusterId, hsms }, known)
    // An earlier cluster may have taken an element without an ID.
    if (element && clusters.includes(element) && (from === 'own' || isPlaceholder(element))) {
      const servers = updatedServers(element.cluster.servers, hsms)
      const cluster = { ...element.cluster, cluster_id: clusterId, servers }
      clusters[clusters.indexOf(element)] = { ...element, cluster }
    } else clusters.push(clusterElement({ clusterId, hsms }, existing, known))
  }
  return { ...existing, clusters: clusters.filter((element) => !isPlaceholder(element)) }
}

/** A server keeps its place and the spelling of its address, unless the other one was chosen. */
function updatedServers(old: readonly CliServer[], hsms: readonly RoutedHsm[]): CliServer[] {
  const addresses = old.map(({ hostname }) => shortAddress(hostname))
  const kept = old.flatMap((server) => {
    const hsm = hsms.find((listed) => hasAddress(listed, server.hostname))
    if (hsm === undefined) return []
    const hostname = hostnameOf(hsm)
    return [addresses.includes(hostname) ? server : { ...server, hostname }]
  })
  const added = hsms.filter((hsm) => !addresses.some((address) => hasAddress(hsm, address)))
  return [...kept, ...added.map((hsm) => serverElement(hsm, old))]
}

function isPlaceholder({ cluster }: CliCluster): boolean {
  return (
    cluster.cluster_id === undefined &&
    cluster.servers.every(({ hostname }) => !isHostname(hostname))
  )
}

function serverElement(hsm: RoutedHsm, existing: readonly CliServer[]): CliServer {
  return {
    ...(existing.find(({ hostname }) => hasAddress(hsm, hostname)) ?? existing[0]),
    hostname: hostnameOf(hsm),
    port: CLI_PORT,
    enable: true,
  }
}
