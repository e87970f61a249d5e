import type { ColdCluster, RegionCheck } from '../../check/result.js'
import { formatDay } from '../../common/text.js'
import { awsCliAdvice, formatFlags } from '../catalog/command-words.js'
import type { NextStep } from '../error-report.js'

/** Whether a Region has only cold clusters. Its state may say something worse about its secret. */
export const isAllCold = ({ clusters, cold }: RegionCheck): boolean =>
  cold.length > 0 && cold.length === clusters.length

/** A sentence for each cold cluster: what it will start from, and whether it needs a repair then. */
export const describeCold = (regions: readonly RegionCheck[]): readonly string[] =>
  regions.flatMap(({ region, clusters, cold }) =>
    cold.map(({ clusterId, backup, isBehind }) => {
      const place = clusters.length === 1 ? region : `${clusterId} (${region})`
      if (backup === null) return `${place} has no HSMs, and no backup was seen to start from.`
      const start = `${place} will start from a backup of ${formatDay(backup.createdAt)}`
      if (isBehind) return `${start}, and need a repair then.`
      return backup.mayHaveOlderPasswords ? `${start}, and may need a repair then.` : `${start}.`
    }),
  )

/**
 * AWS's commands that start a cold cluster. The second HSM waits for the first, as in AWS's own
 * template. The cluster is ACTIVE all the time, so only the HSMs' states show the progress.
 */
export const adviseColdStart = (
  cluster: Pick<ColdCluster, 'clusterId' | 'region' | 'profile' | 'roleArn' | 'zones'>,
): readonly NextStep[] => {
  const { clusterId, zones } = cluster
  const [first = 'ZONE', second = first] = zones
  const create = (zone: string) =>
    `cloudhsmv2 create-hsm ${formatFlags({ 'cluster-id': clusterId, 'availability-zone': zone })}`
  const states = `cloudhsmv2 describe-clusters --filters clusterIds=${clusterId} --query 'Clusters[0].Hsms[].State' --output text`
  return [
    awsCliAdvice(
      'Create the first HSM. Each call adds one, so run it once',
      create(first),
      cluster,
    ),
    awsCliAdvice('Repeat this until it prints ACTIVE, which takes minutes', states, cluster),
    awsCliAdvice(
      'Then create a second HSM, and wait until both are ACTIVE',
      create(second),
      cluster,
    ),
  ]
}
