import type { CliConfigDocument } from '../../client-config/schemas.js'
import { hasAddress, shortAddress } from '../../clusters/cluster.js'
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
): Promise<void> => {
  const clusters = (await installedConfig('cloudhsm-cli', env))?.document.clusters ?? []
  const differences = targets.flatMap((target) => differencesOf(clusters, target))
  if (differences.length === 0) return
  throw new LockstepError({
    code: 'CLI_CONFIG_DIFFERS',
    path: configPath('cloudhsm-cli', env),
    clusters: targets.map(({ clusterId, region }) => ({ clusterId, region })),
    differences,
  })
}

const differencesOf = (
  clusters: CliConfigDocument['clusters'],
  { clusterId, hsms, ignored }: Target,
): readonly ConfigDifference[] => {
  const listed = clusters.find(({ cluster }) => cluster.cluster_id === clusterId)
  if (listed === undefined) return [{ kind: 'lacks-cluster', clusterId }]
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
