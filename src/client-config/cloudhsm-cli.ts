import { type HsmAddresses, hasAddress } from '../clusters/cluster.js'
import type { ClusterId } from '../common/ids.js'
import type { CliConfigDocument } from './schemas.js'

type CliCluster = CliConfigDocument['clusters'][number]
type CliSettings = CliCluster['cluster']
type CliServer = CliSettings['servers'][number]

/** Source: AWS CloudHSM User Guide, `choose-client-sdk`. */
export const CLI_PORT = 2223

/**
 * What AWS's configure tool writes on Linux. Users report `hsm1` as the type of hsm2m.medium
 * clusters too. Source of the paths: AWS CloudHSM User Guide, `configure-tool-params5`.
 */
export const CLI_DEFAULTS = {
  type: 'hsm1',
  hsmCaFile: '/opt/cloudhsm/etc/customerCA.crt',
  logging: {
    log_type: 'file',
    log_file: '/opt/cloudhsm/run/cloudhsm-cli.log',
    log_level: 'info',
    log_interval: 'daily',
  },
} as const

/**
 * One element of `clusters`, with exactly these HSMs, all enabled.
 * @param base supplies the settings. If it lacks the cluster, its first one does, since clones
 *   share a certificate.
 */
export const clusterElement = (
  clusterId: ClusterId,
  hsms: readonly HsmAddresses[],
  base: CliConfigDocument | undefined,
): CliCluster => {
  const own = findElement(base?.clusters ?? [], clusterId, hsms)
  const template = own ?? base?.clusters[0]
  const { cluster_id: _, servers, ...settings }: CliSettings = template?.cluster ?? { servers: [] }
  return {
    ...template,
    type: own?.type ?? CLI_DEFAULTS.type,
    cluster: {
      cluster_id: clusterId,
      ...settings,
      hsm_ca_file: settings.hsm_ca_file ?? CLI_DEFAULTS.hsmCaFile,
      servers: hsms.map((hsm) => serverElement(hsm, servers)),
    },
  }
}

/**
 * Otherwise the program refuses to list or replicate the keys of a cluster with one HSM. Source: AWS
 * CloudHSM User Guide, `troubleshoot-key-availability-check`.
 */
export const withoutKeyAvailabilityCheck = (element: CliCluster): CliCluster => {
  const options = { ...element.cluster.options, disable_key_availability_check: true }
  return { ...element, cluster: { ...element.cluster, options } }
}

/**
 * The client config with the current HSMs of these clusters. Its other clusters stay, because other
 * programs may use them.
 * @param existing without it, AWS's defaults apply
 */
export const updatedCliConfig = (
  hsmsByCluster: ReadonlyMap<ClusterId, readonly HsmAddresses[]>,
  existing: CliConfigDocument = { clusters: [], logging: CLI_DEFAULTS.logging },
): CliConfigDocument => {
  const clusters = [...existing.clusters]
  for (const [clusterId, hsms] of hsmsByCluster) {
    const element = findElement(clusters, clusterId, hsms) ?? clusters.find(isPlaceholder)
    if (element === undefined) {
      clusters.push(clusterElement(clusterId, hsms, existing))
      continue
    }
    const old = element.cluster.servers
    const kept = old.filter(({ hostname }) => hsms.some((hsm) => hasAddress(hsm, hostname)))
    const added = hsms.filter((hsm) => !old.some(({ hostname }) => hasAddress(hsm, hostname)))
    const servers = [...kept, ...added.map((hsm) => serverElement(hsm, old))]
    clusters[clusters.indexOf(element)] = {
      ...element,
      cluster: { ...element.cluster, cluster_id: clusterId, servers },
    }
  }
  return { ...existing, clusters }
}

/** An element without an ID belongs to the cluster whose address it lists. */
const findElement = (
  elements: readonly CliCluster[],
  clusterId: ClusterId,
  hsms: readonly HsmAddresses[],
) =>
  elements.find(({ cluster }) => cluster.cluster_id === clusterId) ??
  elements
    .filter(({ cluster }) => cluster.cluster_id === undefined)
    .find(({ cluster }) =>
      cluster.servers.some(({ hostname }) => hsms.some((hsm) => hasAddress(hsm, hostname))),
    )

/** A new installation has `%%HSM_IP_ADDRESS%%` or the like instead of an address. */
const isPlaceholder = ({ cluster }: CliCluster): boolean =>
  cluster.cluster_id === undefined &&
  cluster.servers.every(({ hostname }) => !/^[\w.:-]+$/.test(hostname))

const serverElement = (hsm: HsmAddresses, existing: readonly CliServer[]): CliServer => ({
  ...(existing.find(({ hostname }) => hasAddress(hsm, hostname)) ?? existing[0]),
  hostname: hsm.eniIp,
  port: CLI_PORT,
  enable: true,
})
