import { activeHsms, type Cluster, shortAddress, showCluster } from '../clusters/cluster.js'
import { chooseUtility, type UtilityChoice } from '../clusters/utility.js'
import { refusal } from '../common/errors.js'
import { type CliCluster, type CliConfigDocument, clusterElement, serverElement } from './cloudhsm-cli.js'
import type { ConfigDocument } from './cmu.js'
import { newConfig, type UtilityConfig } from './config-file.js'
import { mergedRoster, type Roster, type RosterEntry } from './merged-hsms.js'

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

interface GenerateRequest {
  /** The client config to update. */
  readonly existing: UtilityConfig | null
  readonly utility: UtilityChoice
  readonly skipInactive: boolean
}

/**
 * The client config that lists every HSM of these clusters.
 * @throws {OperatorError} exit 3: `CONFIG_OF_OTHER_UTILITY`, `HSM_NOT_ACTIVE`, `HSM_TYPE_NOT_SUPPORTED`, `DUPLICATE_ADDRESS`
 */
export const generateConfig = (all: readonly [Cluster, ...Cluster[]], { existing, ...request }: GenerateRequest) => {
  all.forEach(requireUsable)
  const [source, ...destinations] = all
  const clusters = { source, destinations }
  // cloudhsm-cli works with every HSM type, so its file never has to change format.
  const choice = request.utility === 'auto' && existing?.utility === 'cloudhsm-cli' ? existing.utility : request.utility
  const { utility, warnings } = chooseUtility(choice, all)
  if (existing !== null && existing.utility !== utility) {
    throw refusal('CONFIG_OF_OTHER_UTILITY', `the file is a client config of ${existing.utility}, not of ${utility}`, [
      'name another file with --out',
    ])
  }
  const { roster, skipped } = mergedRoster(clusters)
  const inactive = skipped.map((hsm) => `${hsm.hsmId} in ${showCluster(hsm)} ${hsm.reason}`)
  if (inactive.length > 0 && !request.skipInactive) {
    throw refusal('HSM_NOT_ACTIVE', inactive.join('; '), [
      'wait until AWS has replaced or removed it',
      'or add --skip-inactive: changes made with this file may then miss that HSM',
    ])
  }
  const config = existing === null ? newConfig(clusters, { utility }) : updatedConfig(existing, roster)
  const notes = [
    ...inactive.map((text) => `skipped: ${text}`),
    ...otherClusters(config, roster),
    ...disabledServers(config),
  ]
  return { config, servers: roster, skipped, warnings: [...warnings, ...notes] }
}

const requireUsable = (cluster: Cluster): void => {
  if (cluster.state === 'ACTIVE' && activeHsms(cluster).length > 0) return
  const state = cluster.state === 'ACTIVE' ? 'has no ACTIVE HSM' : `is ${cluster.state}, not ACTIVE`
  throw refusal('CLUSTER_NOT_ACTIVE', `${showCluster(cluster)} ${state}`, [
    `lockstep clusters list --region ${cluster.region}`,
  ])
}

const otherClusters = (config: UtilityConfig, hsms: Roster): string[] =>
  (config.utility === 'cmu' ? [] : config.document.clusters)
    .map(({ cluster }) => cluster.cluster_id ?? `a cluster at ${cluster.servers[0]?.hostname}`)
    .filter((name) => !hsms.some(({ clusterId }) => clusterId === name))
    .map((name) => `the file also lists ${name}, which wasn't checked or changed`)

const disabledServers = (config: UtilityConfig): string[] =>
  (config.utility === 'cmu' ? [] : config.document.clusters)
    .flatMap(({ cluster }) => cluster.servers.filter(({ enable }) => enable === false))
    .map(({ hostname }) => `${hostname} has "enable": false, so changes made with this file may miss that HSM`)
