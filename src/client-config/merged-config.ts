import { chooseUtility, type UtilityChoice, type UtilityName } from '../clusters/choose-utility.js'
import { checkClones, otherClones } from '../clusters/clone-verdict.js'
import {
  activeHsms,
  type Cluster,
  type ClusterRef,
  type HsmEndpoint,
  hasAddress,
  inRegion,
  isEmpty,
  othersAt,
  requireDistinctAddresses,
  shortAddress,
} from '../clusters/cluster.js'
import { type Discovery, findCluster } from '../clusters/discovery/discovery.js'
import { gapNotices } from '../clusters/discovery/region-problems.js'
import { originNotices } from '../clusters/discovery/unseen-origins.js'
import { LockstepError } from '../common/errors.js'
import { groupBy } from '../common/group-by.js'
import type { ClusterId } from '../common/ids.js'
import type { InactiveHsm } from '../common/problems/client-config.js'
import type { Notice } from '../common/problems/problem.js'
import { CONNECT_MS } from '../host/connection.js'
import { chooseAddresses, hostnameOf, isHostname, type RoutedHsm } from './addresses.js'
import { updatedCliConfig, withoutKeyAvailabilityCheck } from './cloudhsm-cli.js'
import { updatedCmuConfig } from './cmu.js'
import { type ClientConfig, inheritFrom, PORTS } from './config-file.js'
import type { Surroundings } from './inheritance.js'

interface GenerateRequest {
  /** The source first. */
  readonly named: readonly ClusterRef[]
  /** Those of them that are left out while they have no HSMs. */
  readonly cold?: readonly ClusterId[]
  /** The family's clusters in lost Regions. An existing config loses them. */
  readonly lost?: readonly ClusterRef[]
  readonly existing: ClientConfig | null
  readonly utility: UtilityChoice
  readonly skipInactive: boolean
  readonly allowOneHsm?: boolean | undefined
}

/** An HSM of a merged config. Its `serverId` is its place in the file, counted from 0. */
interface Server extends HsmEndpoint, RoutedHsm, Pick<Cluster, 'clusterId' | 'region'> {
  readonly serverId: number
}

/** A merged client config, and what it lists. */
export interface GeneratedConfig {
  readonly config: ClientConfig
  readonly servers: readonly Server[]
  /** The HSMs that it leaves out. */
  readonly skipped: readonly InactiveHsm[]
  readonly warnings: readonly Notice[]
}

/**
 * The merged client config that lists every HSM of the named clones.
 * @throws {LockstepError} `CLUSTER_NOT_ACTIVE`, `HSM_NOT_ACTIVE`, `CONFIG_DISABLES_SERVER`,
 *   `CONFIG_OF_OTHER_UTILITY`, `DUPLICATE_ADDRESS`, and those of `findCluster`, `checkClones` and
 *   `chooseUtility`
 */
export const generateConfig = async (
  discovery: Discovery,
  { named, existing, ...request }: GenerateRequest,
): Promise<GeneratedConfig> => {
  const all = named.map((ref) => findCluster(discovery, ref))
  checkClones(discovery, all, 'refuse')
  const empty = all.filter((clone) => request.cold?.includes(clone.clusterId) && isEmpty(clone))
  // A config needs one cluster that runs.
  const cold = empty.length < all.length ? empty : []
  const clusters = all.filter((cluster) => !cold.includes(cluster))
  clusters.forEach(requireActive)
  requireDistinctAddresses(clusters)
  // CloudHSM CLI works with every HSM type, so its file never has to change format.
  const choice =
    request.utility === 'auto' && existing?.utility === 'cloudhsm-cli'
      ? existing.utility
      : request.utility
  const { utility, warnings } = chooseUtility(choice, all)
  if (existing !== null && existing.utility !== utility) {
    throw new LockstepError({
      code: 'CONFIG_OF_OTHER_UTILITY',
      reason: 'out',
      found: existing.utility,
      needed: utility,
    })
  }
  requireEnabled(existing)
  const skipped = clusters.flatMap(inactiveHsms)
  if (skipped.length > 0 && !request.skipInactive) {
    throw new LockstepError({ code: 'HSM_NOT_ACTIVE', reason: 'config', hsms: skipped })
  }

  const family = [...named, ...(request.lost ?? [])].map(({ clusterId }) => clusterId)
  const surroundings = { family, listed: discovery.clusters }
  const hostnamesOf = (cluster: Cluster) => inheritFrom(existing, cluster, surroundings).hostnames
  const routed = clusters.map((cluster) => {
    const { clusterId, region } = cluster
    const hostnames = hostnamesOf(cluster)
    const hsms = activeHsms(cluster).map((hsm) => ({ ...hsm, clusterId, region }))
    // A file must not change only because an address was slow once.
    return chooseAddresses(hsms, {
      port: PORTS[utility],
      hostnames,
      listed: discovery.clusters,
      headStartMs: CONNECT_MS,
    })
  })
  // HSMs are sorted by ID, so adding or removing one never reorders the others.
  const servers = (await Promise.all(routed))
    .flat()
    .map((server, serverId) => ({ serverId, ...server }))
  const byCluster = groupBy(servers, ({ clusterId }) => clusterId)
  const updated = withoutClusters(updatedConfig(existing ?? { utility }, byCluster, surroundings), [
    ...cold,
    ...(request.lost ?? []),
  ])
  const config = request.allowOneHsm ? allowingOneHsm(updated, clusters) : updated
  const allWarnings: Notice[] = [
    ...originNotices(discovery, all),
    ...gapNotices(discovery),
    ...otherClones(discovery, all).map(
      (clone): Notice => ({ code: 'CONFIG_LACKS_CLONE', cluster: inRegion(clone) }),
    ),
    ...warnings,
    ...cold.map((cluster): Notice => ({ code: 'CLUSTER_COLD', cluster: inRegion(cluster) })),
    ...skipped.map((hsm): Notice => ({ code: 'CONFIG_LACKS_HSM', hsm })),
    ...inheritanceWarnings(existing, clusters, surroundings),
    ...addressWarnings(servers, clusters.flatMap(hostnamesOf)),
    ...servers.flatMap((server) => sharingWarnings(server, discovery.clusters)),
    ...fileWarnings(config, clusters),
  ]
  return { config, servers, skipped, warnings: allWarnings }
}

/** These clusters' addresses lead nowhere. An update of CMU's servers drops them anyway. */
const withoutClusters = (
  config: ClientConfig,
  gone: readonly Pick<Cluster, 'clusterId'>[],
): ClientConfig => {
  if (config.utility === 'cmu') return config
  const clusters = config.document.clusters.filter(
    ({ cluster }) => !gone.some(({ clusterId }) => clusterId === cluster.cluster_id),
  )
  return { ...config, document: { ...config.document, clusters } }
}

const updatedConfig = (
  base: ClientConfig | { readonly utility: UtilityName; readonly document?: never },
  hsms: ReadonlyMap<ClusterId, readonly RoutedHsm[]>,
  surroundings: Surroundings,
): ClientConfig =>
  base.utility === 'cmu'
    ? { utility: 'cmu', document: updatedCmuConfig(hsms, base.document, surroundings) }
    : { utility: 'cloudhsm-cli', document: updatedCliConfig(hsms, base.document, surroundings) }

/** CMU has no such check. Other clusters of the file keep theirs. */
const allowingOneHsm = (config: ClientConfig, named: readonly Cluster[]): ClientConfig => {
  if (config.utility === 'cmu') return config
  const clusters = config.document.clusters.map((element) => {
    const isNamed = named.some(({ clusterId }) => clusterId === element.cluster.cluster_id)
    return isNamed ? withoutKeyAvailabilityCheck(element) : element
  })
  return { ...config, document: { ...config.document, clusters } }
}

/** AWS doesn't document whether a disabled server keeps its ID, and a wrong ID is the wrong HSM. */
const requireEnabled = (config: ClientConfig | null): void => {
  if (config?.utility !== 'cmu') return
  const disabled = config.document.servers.filter(({ enable }) => enable === 'no')
  const addresses = disabled.map(({ hostname }) => hostname)
  if (addresses.length > 0) throw new LockstepError({ code: 'CONFIG_DISABLES_SERVER', addresses })
}

const requireActive = (cluster: Cluster): void => {
  const { clusterId, region, state } = cluster
  if (state === 'ACTIVE' && activeHsms(cluster).length > 0) return
  throw new LockstepError({
    code: 'CLUSTER_NOT_ACTIVE',
    reason: 'config',
    cluster: { clusterId, region },
    state,
  })
}

const inactiveHsms = (cluster: Cluster): InactiveHsm[] =>
  cluster.hsms
    .filter(({ hsmId }) => !activeHsms(cluster).some((active) => active.hsmId === hsmId))
    .map(({ hsmId, state }) => ({ hsmId, state, ...inRegion(cluster) }))

/** If one cluster finds nothing of the family in the file, none does. */
const inheritanceWarnings = (
  existing: ClientConfig | null,
  [cluster]: readonly Cluster[],
  surroundings: Surroundings,
): Notice[] => {
  if (existing === null || cluster === undefined) return []
  const { from, hostnames, caFile } = inheritFrom(existing, cluster, surroundings)
  const address = hostnames.find(isHostname) ?? null
  const isUnsure = from === 'defaults' || (from === 'unidentified' && address !== null)
  return isUnsure ? [{ code: 'CONFIG_LACKS_FAMILY', address, caFile }] : []
}

/** The file may be meant for a host with other routes. */
const addressWarnings = (servers: readonly Server[], hostnames: readonly string[]): Notice[] =>
  servers.flatMap((server) => {
    const own = hostnames.filter((hostname) => hasAddress(server, hostname)).map(shortAddress)
    const [from, to] = [own[0], hostnameOf(server)]
    return from === undefined || own.includes(to)
      ? []
      : [{ code: 'CONFIG_CHANGES_ADDRESS', from, to }]
  })

/** Sessions trust an address that the client config has for a cluster. */
const sharingWarnings = (server: Server, listed: readonly Cluster[]): Notice[] =>
  othersAt(hostnameOf(server), server.clusterId, listed).map((other) => ({
    code: 'ADDRESS_SHARED',
    address: hostnameOf(server),
    cluster: inRegion(server),
    other: inRegion(other),
  }))

const fileWarnings = (config: ClientConfig, clusters: readonly Cluster[]): Notice[] => {
  if (config.utility === 'cmu') {
    const others = config.document.servers.slice(clusters.flatMap(activeHsms).length)
    return others.map(({ hostname }) => ({ code: 'CONFIG_HAS_OTHER_SERVER', address: hostname }))
  }
  const notices: Notice[] = []
  for (const { cluster } of config.document.clusters) {
    const { cluster_id: clusterId = null, servers } = cluster
    if (!clusters.some((named) => named.clusterId === clusterId)) {
      const address = servers[0]?.hostname ?? null
      notices.push({ code: 'CONFIG_HAS_OTHER_CLUSTER', clusterId, address })
    }
    for (const { hostname, enable } of servers) {
      if (enable === false) notices.push({ code: 'CONFIG_DISABLES_HSM', address: hostname })
    }
  }
  return notices
}
