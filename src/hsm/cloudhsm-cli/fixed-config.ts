import { NO_SURROUNDINGS } from '../../client-config/inheritance.js'
import type { CliConfigDocument } from '../../client-config/schemas.js'
import { activeHsms, hasAddress, inRegion, shortAddress } from '../../clusters/cluster.js'
import { LockstepError } from '../../common/errors.js'
import type { ConfigDifference } from '../../common/problems/hsm.js'
import { configPath, installedConfig } from '../installed-config.js'
import type { Target } from '../target.js'

/**
 * For a program without `--config`: checks that its client config lists these clusters with AWS's
 * addresses and no others. Other clusters don't matter, because every command names its cluster.
 * @throws {LockstepError} `CLI_CONFIG_DIFFERS`, and those of `installedConfig`
 */
export const requireFixedConfig = async (
  env: NodeJS.ProcessEnv,
  targets: readonly Target[],
  { family, listed } = NO_SURROUNDINGS,
): Promise<void> => {
  const entries = await readEntries(env)
  if (targets.every((target) => differencesOf(entries, target).length === 0)) return
  // Otherwise each run would name only the cluster of its first session.
  const running = listed
    .map((cluster) => ({ ...cluster, hsms: activeHsms(cluster), ignored: [] }))
    .filter(({ clusterId, hsms }) => family.includes(clusterId) && hsms.length > 0)
  const byId = new Map([...running, ...targets].map((cluster) => [cluster.clusterId, cluster]))
  const clusters = [...byId.values()].sort(
    (a, b) => family.indexOf(a.clusterId) - family.indexOf(b.clusterId),
  )
  throw new LockstepError({
    code: 'CLI_CONFIG_DIFFERS',
    reason: 'hsms',
    path: configPath('cloudhsm-cli', env),
    clusters: clusters.map(inRegion),
    differences: clusters.flatMap((cluster) => differencesOf(entries, cluster)),
  })
}

/**
 * For a program without `--config`: checks that its client config lets it list the keys of each
 * cluster with one HSM.
 * @throws {LockstepError} `CLI_CONFIG_DIFFERS`, and those of `installedConfig`
 */
export const requireKeyListing = async (
  env: NodeJS.ProcessEnv,
  targets: readonly Target[],
): Promise<void> => {
  const allowed = (await readEntries(env))
    .filter(({ cluster }) => cluster.options?.['disable_key_availability_check'] === true)
    .map(({ cluster }) => cluster.cluster_id)
  const refusing = targets.filter(
    ({ clusterId, hsms }) => hsms.length === 1 && !allowed.includes(clusterId),
  )
  if (refusing.length === 0) return
  throw new LockstepError({
    code: 'CLI_CONFIG_DIFFERS',
    reason: 'key-availability',
    path: configPath('cloudhsm-cli', env),
    clusters: targets.map(inRegion),
    withOneHsm: refusing.map(({ clusterId }) => clusterId),
  })
}

const readEntries = async (env: NodeJS.ProcessEnv) =>
  (await installedConfig('cloudhsm-cli', env))?.document.clusters ?? []

const differencesOf = (
  entries: CliConfigDocument['clusters'],
  { clusterId, hsms, ignored }: Omit<Target, 'id'>,
): readonly ConfigDifference[] => {
  const listed = entries.find(({ cluster }) => cluster.cluster_id === clusterId)
  if (listed === undefined) {
    const isUnnamed = entries
      .filter(({ cluster }) => cluster.cluster_id === undefined)
      .flatMap(({ cluster }) => cluster.servers)
      .some(({ hostname }) => hsms.some((hsm) => hasAddress(hsm, hostname)))
    return [{ kind: isUnnamed ? 'lacks-id' : 'lacks-cluster', clusterId }]
  }
  const enabled = listed.cluster.servers
    .filter(({ enable }) => enable !== false)
    .map(({ hostname }) => hostname)

  const differences: ConfigDifference[] = []
  for (const hsm of hsms) {
    if (enabled.some((hostname) => hasAddress(hsm, hostname))) continue
    const isListed = listed.cluster.servers.some(({ hostname }) => hasAddress(hsm, hostname))
    const kind = isListed ? 'disables-hsm' : 'lacks-hsm'
    differences.push({ kind, clusterId, address: hsm.eniIp })
  }
  const others = enabled.filter((hostname) => !hsms.some((hsm) => hasAddress(hsm, hostname)))
  // The addresses of ignored HSMs aren't known here, so they are only counted.
  if (others.length > ignored.length) {
    differences.push({ kind: 'more-addresses', clusterId, addresses: others.map(shortAddress) })
  }
  return differences
}
