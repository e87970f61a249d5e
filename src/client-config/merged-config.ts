import { chooseUtility, type UtilityChoice, type UtilityName } from '../clusters/choose-utility.js'
import {
  activeHsms,
  type Cluster,
  type ClusterRef,
  type HsmAddresses,
  requireDistinctAddresses,
  showCluster,
} from '../clusters/cluster.js'
import { type Discovery, findCluster } from '../clusters/discovery/discovery.js'
import { gapsIn } from '../clusters/discovery/region-problems.js'
import { checkClones, otherClones } from '../clusters/lineage/verdict.js'
import { refusal } from '../common/errors.js'
import { groupBy } from '../common/group-by.js'
import type { ClusterId } from '../common/ids.js'
import { counted } from '../common/text.js'
import { updatedCliConfig } from './cloudhsm-cli.js'
import { updatedCmuConfig } from './cmu.js'
import type { ClientConfig } from './config-file.js'

interface GenerateRequest {
  /** The source first. */
  readonly named: readonly ClusterRef[]
  readonly existing: ClientConfig | null
  readonly utility: UtilityChoice
  readonly skipInactive: boolean
}

export type GeneratedConfig = ReturnType<typeof generateConfig>

/**
 * The merged client config that lists every HSM of the named clones.
 * @throws {OperatorError} exit 3: `CLUSTER_NOT_ACTIVE`, `HSM_NOT_ACTIVE`,
 *   `CONFIG_OF_OTHER_UTILITY`, `DUPLICATE_ADDRESS`, and those of `findCluster`, `checkClones` and
 *   `chooseUtility`
 */
export const generateConfig = (
  discovery: Discovery,
  { named, existing, ...request }: GenerateRequest,
) => {
  const clusters = named.map((ref) => findCluster(discovery, ref))
  checkClones(discovery, clusters, 'refuse')
  clusters.forEach(requireActive)
  requireDistinctAddresses(clusters)
  // CloudHSM CLI works with every HSM type, so its file never has to change format.
  const choice =
    request.utility === 'auto' && existing?.utility === 'cloudhsm-cli'
      ? existing.utility
      : request.utility
  const { utility, warnings } = chooseUtility(choice, clusters)
  if (existing !== null && existing.utility !== utility) {
    throw refusal(
      'CONFIG_OF_OTHER_UTILITY',
      `the file is a client config of ${existing.utility}, not of ${utility}`,
      [{ text: 'Write another file', flags: { out: `merged-${utility}.cfg` } }],
    )
  }
  const skipped = clusters.flatMap(inactiveHsms)
  const inactive = skipped.map(({ hsmId, state, ...cluster }) => {
    return `${hsmId} (${showCluster(cluster)}) ${state === 'ACTIVE' ? 'has no address yet' : `is ${state}`}.`
  })
  if (skipped.length > 0 && !request.skipInactive) {
    throw refusal(
      'HSM_NOT_ACTIVE',
      `${counted(skipped.length, 'HSM')} can't be listed in the client config`,
      [
        ...inactive,
        {
          text: 'Wait for AWS, or accept that changes made with the file may miss an HSM',
          flags: { 'skip-inactive': true },
        },
      ],
    )
  }

  // HSMs are sorted by ID, so adding or removing one never reorders the others.
  const servers = clusters
    .flatMap((cluster) =>
      activeHsms(cluster).map((hsm) => ({
        ...hsm,
        clusterId: cluster.clusterId,
        region: cluster.region,
      })),
    )
    .map((server, serverId) => ({ serverId, ...server }))
  const byCluster = groupBy(servers, ({ clusterId }) => clusterId)
  const config = updatedConfig(existing ?? { utility }, byCluster)
  const allWarnings = [
    ...gapsIn(discovery).map((gap) => `Can't check for more clones: ${gap}`),
    ...otherClones(discovery, clusters).map(
      (clone) => `${showCluster(clone)} is also a clone, and isn't included.`,
    ),
    ...warnings,
    ...inactive.map((text) => `${text} It isn't included.`),
    ...fileWarnings(config, clusters),
  ]
  return { config, servers, skipped, warnings: allWarnings }
}

const updatedConfig = (
  base: ClientConfig | { readonly utility: UtilityName; readonly document?: never },
  hsms: ReadonlyMap<ClusterId, readonly HsmAddresses[]>,
): ClientConfig =>
  base.utility === 'cmu'
    ? { utility: 'cmu', document: updatedCmuConfig(hsms, base.document) }
    : { utility: 'cloudhsm-cli', document: updatedCliConfig(hsms, base.document) }

const requireActive = (cluster: Cluster): void => {
  if (cluster.state === 'ACTIVE' && activeHsms(cluster).length > 0) return
  const state = cluster.state === 'ACTIVE' ? 'has no ACTIVE HSM' : `is ${cluster.state}`
  throw refusal('CLUSTER_NOT_ACTIVE', `${showCluster(cluster)} ${state}`, [
    {
      text: 'See its HSMs',
      command: `lockstep clusters list --region ${cluster.region} --verbose`,
    },
  ])
}

const inactiveHsms = (cluster: Cluster) =>
  cluster.hsms
    .filter(({ hsmId }) => !activeHsms(cluster).some((active) => active.hsmId === hsmId))
    .map(({ hsmId, state }) => ({
      hsmId,
      state,
      clusterId: cluster.clusterId,
      region: cluster.region,
    }))

const fileWarnings = (config: ClientConfig, clusters: readonly Cluster[]): string[] =>
  (config.utility === 'cmu' ? [] : config.document.clusters).flatMap(
    ({ cluster: { cluster_id: id, servers } }) => [
      ...(clusters.some(({ clusterId }) => clusterId === id)
        ? []
        : [
            `The file also lists ${id ?? `a cluster at ${servers[0]?.hostname}`}, which wasn't checked or changed.`,
          ]),
      ...servers
        .filter(({ enable }) => enable === false)
        .map(
          ({ hostname }) =>
            `${hostname} has "enable": false, so changes made with this file may miss that HSM.`,
        ),
    ],
  )
