// Generates a merged client config, which lists the HSMs of all of a family's clones, and the
// warnings that go with it.
import type { ClusterId } from '../core/ids.js'
import {
  activeHsms,
  type Cluster,
  formatCluster,
  type HsmEndpoint,
  hasAddress,
  otherClustersAt,
  requireDistinctAddresses,
} from '../core/model/cluster.js'
import { requireActive } from '../core/model/cluster-health.js'
import type { Skip } from '../core/model/skip.js'
import type { UtilityName } from '../core/model/utility.js'
import { ExternalCommand } from '../core/steps/command.js'
import type { Step } from '../core/steps/step.js'
import { shellQuote } from '../core/text/format.js'
import { chooseAddresses, hostnameOf, isHostname } from '../hsm/client-config/addresses.js'
import {
  allowingOneHsm,
  type CliDocument,
  checksKeyAvailability,
  newCliConfig,
  updatedCliConfig,
  withAvailabilityCheck,
} from '../hsm/client-config/cloudhsm-cli.js'
import { mergedCmuConfig, numberedServers } from '../hsm/client-config/cmu.js'
import {
  findConfigEntry,
  type KnownClusters,
  type RoutedCluster,
} from '../hsm/client-config/entries.js'
import type { ClientConfig, HostConfig } from '../hsm/client-config/host-config.js'
import {
  HSM_PORTS,
  type Installation,
  isHostConfig,
  programPath,
  UTILITY_LOCATIONS,
} from '../hsm/client-config/installation.js'

interface GenerateOptions {
  readonly utility: UtilityName
  /** The existing client config from which certificates, keys and server IDs are taken. */
  readonly base: HostConfig
  /** Whether to also keep the rest of `base`, such as its unrelated clusters. */
  readonly isUpdate: boolean
  /** Whether the result replaces the host's own config, which lockstep's sessions may have to use. */
  readonly isForHost?: boolean
  /** All clusters that AWS has listed, including those of other families. */
  readonly listed: readonly Cluster[]
  /** The family's clusters to leave out, because they have no HSMs or are skipped. */
  readonly omitted: readonly ClusterId[]
  /** The HSMs to leave out. At least one HSM of each cluster must remain. */
  readonly skip: Skip
}

/** An HSM as a merged config lists it. */
interface Server extends HsmEndpoint, Pick<Cluster, 'clusterId' | 'region'> {
  /** The server ID that CMU gives it. Null for CloudHSM CLI. */
  readonly serverId: number | null
}

/** A generated client config, the HSMs that it lists, and warnings of a sentence or two each. */
export interface GeneratedConfig {
  readonly config: ClientConfig
  readonly servers: readonly Server[]
  readonly warnings: readonly string[]
}

type RoutedClone = RoutedCluster & Pick<Cluster, 'region'>

const MERGERS = { cmu: mergeForCmu, 'cloudhsm-cli': mergeForCli } satisfies Record<
  UtilityName,
  unknown
>

/**
 * Returns the merged client config that lists every HSM of these clones.
 * @throws {LockstepError} `CLUSTER_UNUSABLE`
 */
export async function generateConfig(
  clones: readonly Cluster[],
  options: GenerateOptions,
): Promise<GeneratedConfig> {
  const { utility, base, listed, omitted, skip } = options
  for (const cluster of clones) requireActive(cluster, skip)
  const clusters = clones.map((cluster) => ({
    ...cluster,
    hsms: cluster.hsms.filter(({ hsmId }) => !skip.hsms.includes(hsmId)),
  }))
  requireDistinctAddresses(clusters)

  const known = {
    family: [...clusters.map(({ clusterId }) => clusterId), ...omitted],
    listedClusters: listed,
  }
  const members = await Promise.all(
    clusters.map(async (cluster) => {
      const entry = findConfigEntry(base.entries, cluster, known)
      const hsms = await chooseAddresses(activeHsms(cluster), {
        port: HSM_PORTS[utility],
        hostnames: entry.hostnames,
        listedClusters: listed,
      })
      return { ...cluster, hsms, entry }
    }),
  )
  const { config, servers, warnings } = MERGERS[utility](members, known, options)
  return {
    config,
    servers,
    warnings: [
      ...certificateWarnings(base, members),
      ...servers.flatMap((server) => sharedAddressWarnings(server, listed)),
      ...warnings,
    ],
  }
}

/**
 * Returns the steps that show how to try a generated config with its utility.
 * @param utilityPath the family's `utility-path` setting
 */
export function stepsToTry(
  { config, servers }: Omit<GeneratedConfig, 'warnings'>,
  path: string,
  { utilityPath, clientConfig }: Installation,
): Step[] {
  const program = shellQuote(programPath(config.utility, utilityPath))
  switch (config.utility) {
    case 'cmu':
      return [
        { instruction: 'Try it with CMU:', command: ExternalCommand.of(program, shellQuote(path)) },
        {
          instruction: 'Use its server IDs in "users sync":',
          command: ExternalCommand.of(
            `export ${UTILITY_LOCATIONS.cmu.configVariable}=${shellQuote(path)}`,
          ),
        },
      ]
    case 'cloudhsm-cli': {
      // Leave out `--config` for the host's own file, because some versions of CloudHSM CLI read
      // only that file, and have no such option.
      const option =
        !isHostConfig(path, config.utility, clientConfig) && `--config ${shellQuote(path)}`
      const cluster = `--cluster-id ${servers[0]?.clusterId}`
      const command = ExternalCommand.of(program, 'interactive', option, cluster)
      const instruction = option
        ? 'Try it with CloudHSM CLI:'
        : 'If a command of lockstep has asked for this update, repeat that command. Otherwise, try the file:'
      return [{ instruction, command }]
    }
  }
}

function mergeForCmu(
  members: readonly RoutedClone[],
  known: KnownClusters,
  { base, isUpdate }: GenerateOptions,
): GeneratedConfig {
  const oldDocument = base.content?.utility === 'cmu' ? base.content.document : undefined
  const document = mergedCmuConfig(members, known, base.entries, isUpdate ? oldDocument : undefined)
  const hostnames = numberedServers(document)
  const servers = serversOf(members)
    .map((hsm) => ({ ...hsm, serverId: hostnames.findIndex((name) => hasAddress(hsm, name)) }))
    .sort((a, b) => a.serverId - b.serverId)
  return {
    config: { utility: 'cmu', document },
    servers,
    warnings: cmuWarnings(hostnames, servers, base),
  }
}

function mergeForCli(
  clones: readonly RoutedClone[],
  known: KnownClusters,
  options: GenerateOptions,
): GeneratedConfig {
  const { base, isUpdate, isForHost } = options
  // An earlier update may have turned a check off for a single HSM. A larger clone must not inherit that.
  const members = clones.map((clone) =>
    clone.hsms.length > 1 && clone.entry.from !== 'own'
      ? { ...clone, entry: withAvailabilityCheck(clone.entry) }
      : clone,
  )
  const oldDocument = base.content?.utility === 'cloudhsm-cli' ? base.content.document : undefined
  const document =
    isUpdate && oldDocument
      ? updatedCliConfig(members, known, oldDocument)
      : newCliConfig(members, oldDocument)
  // Without `--config`, lockstep can list a single HSM's keys only if the host's own config allows it.
  const singleHsmIds = members
    .filter(({ hsms }) => isForHost && hsms.length === 1)
    .map(({ clusterId }) => clusterId)
  const uncheckedIds = members
    .filter(
      ({ clusterId, entry }) => singleHsmIds.includes(clusterId) || !checksKeyAvailability(entry),
    )
    .map(({ clusterId }) => clusterId)
  return {
    config: { utility: 'cloudhsm-cli', document: allowingOneHsm(document, singleHsmIds) },
    servers: serversOf(members),
    warnings: [
      ...cliWarnings(document, options),
      ...uncheckedIds.map(
        (id) =>
          `${id} has disable_key_availability_check, which allows keys that exist on only one HSM. lockstep needs that only while the cluster has a single HSM.`,
      ),
    ],
  }
}

function serversOf(members: readonly RoutedClone[]): Server[] {
  return members.flatMap(({ hsms, clusterId, region }) =>
    hsms.map((hsm) => ({ serverId: null, ...hsm, clusterId, region })),
  )
}

/**
 * Returns a warning if `base` lists servers, but none of this family, so that the certificates are
 * a guess. Checking the first cluster is enough, since any clone's entry would have matched it.
 */
function certificateWarnings(base: HostConfig, [member]: readonly RoutedCluster[]): string[] {
  const hasServers = base.entries.some(({ hostnames }) => hostnames.length > 0)
  if (!hasServers || !member || ['own', 'clone'].includes(member.entry.from)) return []
  return [
    `${base.path} listed none of these HSMs. Check that the new config has the right CA certificate (${member.entry.caFile}) and mutual TLS key for them.`,
  ]
}

/**
 * Returns a warning for each other cluster that has an HSM at the same address. Sessions trust that
 * an address in the client config leads to the cluster for which it's listed.
 */
function sharedAddressWarnings(server: Server, listed: readonly Cluster[]): string[] {
  const address = hostnameOf(server)
  return otherClustersAt(address, server.clusterId, listed).map(
    (cluster) =>
      `${formatCluster(cluster)} also has an HSM at ${address}. Check that this host routes that address to ${server.clusterId}.`,
  )
}

/**
 * Returns warnings about servers outside the family, and about server IDs that have changed.
 * @param hostnames the new config's servers, indexed by server ID
 */
function cmuWarnings(
  hostnames: readonly string[],
  familyServers: readonly Server[],
  base: HostConfig,
): string[] {
  const warnings: string[] = []
  for (const [serverId, hostname] of hostnames.entries()) {
    const hsm = familyServers.find((server) => server.serverId === serverId)
    if (hsm === undefined) {
      warnings.push(
        `Server ${serverId} is ${hostname}, which isn't in these clusters. In global mode, CMU changes users on that server too.`,
      )
    }
    const oldHostname = base.servers[serverId] ?? hostname
    const isSame = hsm ? hasAddress(hsm, oldHostname) : oldHostname === hostname
    if (isSame || !isHostname(oldHostname)) continue
    warnings.push(
      `Server ${serverId} was ${oldHostname} in ${base.path}, and is ${hostname} in the new config. Check scripts that use this server ID.`,
    )
  }
  return warnings
}

/** Returns warnings about disabled HSMs, and about scripts that will now need `--cluster-id`. */
function cliWarnings({ clusters }: CliDocument, { base, isUpdate }: GenerateOptions): string[] {
  const warnings: string[] = []
  for (const { cluster } of clusters) {
    for (const { hostname } of cluster.servers.filter(({ enable }) => enable === false)) {
      warnings.push(
        `${hostname} has "enable": false, so changes made with this file may miss that HSM.`,
      )
    }
  }
  if (isUpdate && base.entries.length === 1 && clusters.length > 1) {
    const id = clusters[0]?.cluster.cluster_id ?? 'ID'
    warnings.push(
      `With several clusters in the file, every call of CloudHSM CLI needs --cluster-id. Add --cluster-id ${id} to the scripts that use it.`,
    )
  }
  return warnings
}
