import { LockstepError } from '../common/errors.js'
import { type Cluster, showCluster } from './cluster.js'

/**
 * AWS's programs that reach the HSMs: cloudhsm_mgmt_util (Client SDK 3) and CloudHSM CLI (Client
 * SDK 5).
 */
export const UTILITIES = ['cmu', 'cloudhsm-cli'] as const

export type UtilityName = (typeof UTILITIES)[number]

/**
 * Without a choice, it's CMU if all clusters are hsm1.medium, the only type that CMU supports.
 * Source: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration`.
 * @throws {LockstepError} `CLUSTER_UNUSABLE`
 */
export function chooseUtility(
  choice: UtilityName | undefined,
  clusters: readonly Cluster[],
): UtilityName {
  const newer = clusters.find(({ hsmType }) => !hsmType.startsWith('hsm1'))
  if (newer === undefined) return choice ?? 'cmu'
  if (choice !== 'cmu') return 'cloudhsm-cli'
  throw new LockstepError(
    'CLUSTER_UNUSABLE',
    `CMU can't connect to ${showCluster(newer)}, which is ${newer.hsmType}`,
    {
      hints: ['Use the utility cloudhsm-cli.'],
    },
  )
}
