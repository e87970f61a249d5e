import { activeHsms, type Cluster, showCluster } from '../domain/cluster.js'
import type { UtilityConfig } from '../domain/config-files.js'
import { newConfig } from '../domain/config-files.js'
import { refusal } from '../domain/errors.js'
import { mergedRoster } from '../domain/merged-roster.js'
import type { Roster } from '../domain/roster.js'
import { updatedConfig } from '../domain/updated-config.js'
import { chooseUtility, type UtilityChoice } from '../domain/utility/utility.js'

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
