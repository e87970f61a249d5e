import { requireActive } from '../clusters/active.js'
import { chooseUtility, type UtilityName } from '../clusters/choose-utility.js'
import {
  activeHsms,
  type Cluster,
  type HsmEndpoint,
  othersAt,
  requireDistinctAddresses,
  showCluster,
} from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import type { ClusterId } from '../common/ids.js'
import { CONNECT_MS, chooseAddresses, hostnameOf, isHostname, type RoutedHsm } from './addresses.js'
import { updatedCliConfig } from './cloudhsm-cli.js'
import { updatedCmuConfig } from './cmu.js'
import { type ClientConfig, inheritFrom, PORTS } from './config-file.js'
import type { KnownClusters } from './inheritance.js'

interface GenerateOptions {
  /** The new config keeps this one's settings and its unrelated clusters. */
  readonly base: ClientConfig | null
  /** By default, it's the utility of `base`, or else the one that fits the clusters. */
  readonly utility?: UtilityName | undefined
  /** These are all clusters that AWS has listed, in any family. */
  readonly listed?: readonly Cluster[]
  /** These members of the family are cold or skipped. The new config doesn't have them. */
  readonly omitted?: readonly ClusterId[]
  /** The new config doesn't have these HSMs either. Each cluster must keep one. */
  readonly skip?: readonly string[]
}

/**
 * This is an HSM of a merged config. For CMU, `serverId` is its place in the file, counted from 0.
 */
interface Server extends HsmEndpoint, RoutedHsm, Pick<Cluster, 'clusterId' | 'region'> {
  readonly serverId: number
}

/** This is a merged client config, with what it lists. Each warning is a sentence or two. */
export interface GeneratedConfig {
  readonly config: ClientConfig
  readonly servers: readonly Server[]
  readonly warnings: readonly string[]
}

/**
 * Returns the merged client config that lists every HSM of these clones, in their order.
 * @throws {LockstepError} `CLUSTER_UNUSABLE`, `CLIENT_CONFIG_UNUSABLE`
 */
export async function generateConfig(
  clones: readonly Cluster[],
  { base, utility: choice, listed = clones, omitted = [], skip = [] }: GenerateOptions,
): Promise<GeneratedConfig> {
  for (const cluster of clones) requireActive(cluster, skip)
  const clusters = clones.map((cluster) => ({
    ...cluster,
    hsms: cluster.hsms.filter(({ hsmId }) => !skip.includes(hsmId)),
  }))
  requireDistinctAddresses(clusters)
  const utility = chooseUtility(choice ?? base?.utility, clusters)
  if (base !== null) requireUsable(base, utility)

  const known = { family: [...clusters.map(({ clusterId }) => clusterId), ...omitted], listed }
  const members = await Promise.all(
    clusters.map(async (cluster) => {
      const { hostnames } = inheritFrom(base, cluster, known)
      // A file must not change only because an address was slow once.
      const options = { port: PORTS[utility], hostnames, listed, headStartMs: CONNECT_MS }
      return { ...cluster, hsms: await chooseAddresses(activeHsms(cluster), options) }
    }),
  )
  const config: ClientConfig =
    utility === 'cmu'
      ? {
          utility,
          document: updatedCmuConfig(
            members,
            known,
            base?.utility === utility ? base.document : undefined,
          ),
        }
      : {
          utility,
          document: updatedCliConfig(
            members,
            known,
            base?.utility === utility ? base.document : undefined,
          ),
        }
  // HSMs are sorted by ID, so adding or removing one never reorders the others.
  const servers = members
    .flatMap(({ hsms, clusterId, region }) => hsms.map((hsm) => ({ ...hsm, clusterId, region })))
    .map((server, serverId) => ({ serverId, ...server }))
  const warnings = [
    ...inheritanceWarnings(base, clusters, known),
    ...servers.flatMap((server) => sharingWarnings(server, listed)),
    ...leftoverWarnings(config, servers),
  ]
  return { config, servers, warnings }
}

function requireUsable(base: ClientConfig, utility: UtilityName): void {
  if (base.utility !== utility) {
    throw new LockstepError(
      'CLIENT_CONFIG_UNUSABLE',
      `the file is a client config of ${base.utility}, not of ${utility}`,
      { hints: ['Name another file.'] },
    )
  }
  // A wrong server ID is the wrong HSM.
  const disabled =
    base.utility === 'cmu' && base.document.servers.find(({ enable }) => enable === 'no')
  if (!disabled) return
  throw new LockstepError(
    'CLIENT_CONFIG_UNUSABLE',
    `the file has "enable": "no" for ${disabled.hostname}`,
    {
      hints: [
        "AWS doesn't document how CMU numbers the servers of such a file. Enable or remove that server.",
      ],
    },
  )
}

/** If one cluster finds nothing of the family in the file, none does. */
function inheritanceWarnings(
  base: ClientConfig | null,
  [cluster]: readonly Cluster[],
  known: KnownClusters,
): string[] {
  if (base === null || cluster === undefined) return []
  const { from, hostnames, caFile } = inheritFrom(base, cluster, known)
  const isUnsure = from === 'defaults' || (from === 'unidentified' && hostnames.some(isHostname))
  if (!isUnsure) return []
  return [
    `The client config had none of these clusters. Check their CA file, ${caFile}, and their key for mutual TLS.`,
  ]
}

/** Sessions trust an address that the client config has for a cluster. */
function sharingWarnings(server: Server, listed: readonly Cluster[]): string[] {
  const address = hostnameOf(server)
  return othersAt(address, server.clusterId, listed).map(
    (other) =>
      `${showCluster(other)} also has an HSM at ${address}. Check that your route leads to ${server.clusterId}.`,
  )
}

function leftoverWarnings(config: ClientConfig, servers: readonly Server[]): string[] {
  if (config.utility === 'cmu') {
    return config.document.servers
      .slice(servers.length)
      .map(
        ({ hostname }) =>
          `The file also lists ${hostname}, which isn't in these clusters. In global mode, CMU changes users there too.`,
      )
  }
  return config.document.clusters.flatMap(({ cluster }) => {
    if (!servers.some(({ clusterId }) => clusterId === cluster.cluster_id)) {
      return `The file also lists ${cluster.cluster_id ?? 'a cluster without an ID'}, which wasn't checked or changed.`
    }
    return cluster.servers
      .filter(({ enable }) => enable === false)
      .map(
        ({ hostname }) =>
          `${hostname} has "enable": false, so changes made with this file may miss that HSM.`,
      )
  })
}
