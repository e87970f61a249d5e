import { shortAddress } from './address.js'
import { type CliCluster, type CliConfigDocument, clusterElement, serverElement } from './cli-config.js'
import type { UtilityConfig } from './config-files.js'
import type { ConfigDocument } from './merged-config.js'
import type { Roster, RosterEntry } from './roster.js'

/** An existing client config with these HSMs. Settings stay, and a new HSM gets those of its cluster. */
export const updatedConfig = (config: UtilityConfig, hsms: Roster): UtilityConfig =>
  config.utility === 'cmu'
    ? { ...config, document: updatedCmuConfig(config.document, hsms) }
    : { ...config, document: updatedCliConfig(config.document, hsms) }

const isOneOf =
  (hsms: readonly RosterEntry[]) =>
  ({ hostname }: { readonly hostname: string }): boolean =>
    hsms.some(({ eniIp, eniIpV6 }) => [eniIp, eniIpV6].some((address) => address === shortAddress(hostname)))

/** CMU's file names no clusters, so it lists exactly these HSMs. Their position is their server ID. */
const updatedCmuConfig = (document: ConfigDocument, hsms: Roster): ConfigDocument => ({
  ...document,
  servers: hsms.map((hsm) => {
    const siblings = hsms.filter(({ clusterId }) => clusterId === hsm.clusterId)
    const template = document.servers.find(isOneOf(siblings)) ?? document.servers[0]
    return document.servers.find(isOneOf([hsm])) ?? { ...template, hostname: hsm.eniIp, name: hsm.eniIp }
  }),
})

/** Other clusters in the file stay as they are, because other programs may use them. */
const updatedCliConfig = (document: CliConfigDocument, hsms: Roster): CliConfigDocument => {
  const clusters = [...document.clusters]
  for (const clusterId of new Set(hsms.map((hsm) => hsm.clusterId))) {
    const members = hsms.filter((hsm) => hsm.clusterId === clusterId)
    const unnamed = clusters.filter(({ cluster }) => cluster.cluster_id === undefined)
    const listed =
      clusters.find(({ cluster }) => cluster.cluster_id === clusterId) ??
      unnamed.find(({ cluster }) => cluster.servers.some(isOneOf(members))) ??
      unnamed.find(isPlaceholder)
    if (listed === undefined) {
      clusters.push(clusterElement(clusterId, members, document))
      continue
    }
    const old = listed.cluster.servers
    const added = members.filter((hsm) => !old.some(isOneOf([hsm]))).map(({ eniIp }) => serverElement(eniIp, old))
    const servers = [...old.filter(isOneOf(members)), ...added]
    clusters[clusters.indexOf(listed)] = { ...listed, cluster: { ...listed.cluster, cluster_id: clusterId, servers } }
  }
  return { ...document, clusters }
}

/** A new installation has a placeholder, such as %%HSM_IP_ADDRESS%%, instead of an address. */
const isPlaceholder = ({ cluster }: CliCluster): boolean =>
  cluster.servers.every(({ hostname }) => !/^[\w.:-]+$/.test(hostname))
