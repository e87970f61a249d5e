import { LockstepError } from '../common/errors.js'
import type { ClustersNotice } from '../common/problems/clusters.js'
import { type Cluster, inRegion } from './cluster.js'

/**
 * AWS's programs that reach the HSMs: cloudhsm_mgmt_util (Client SDK 3) and CloudHSM CLI (Client
 * SDK 5).
 */
export const UTILITIES = ['cmu', 'cloudhsm-cli'] as const

export type UtilityName = (typeof UTILITIES)[number]

export type UtilityChoice = UtilityName | 'auto'

/**
 * `auto` means CMU if all clusters are hsm1.medium, the only type that it supports.
 * Sources: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration` and `cloudhsm_cli-user-replicate`.
 * @throws {LockstepError} `HSM_TYPE_NOT_SUPPORTED`
 */
export const chooseUtility = (
  choice: UtilityChoice,
  clusters: readonly Cluster[],
): { readonly utility: UtilityName; readonly warnings: readonly ClustersNotice[] } => {
  const isHsm1 = ({ hsmType }: Cluster) => hsmType.startsWith('hsm1')
  const newer = clusters.find((cluster) => !isHsm1(cluster))
  if (newer === undefined) return { utility: choice === 'auto' ? 'cmu' : choice, warnings: [] }
  if (choice === 'cmu') {
    const { hsmType } = newer
    throw new LockstepError({ code: 'HSM_TYPE_NOT_SUPPORTED', cluster: inRegion(newer), hsmType })
  }
  const warning = (cluster: Cluster): ClustersNotice => ({
    code: 'CANNOT_REPLICATE_TO_HSM1',
    cluster: inRegion(cluster),
    hsmType: cluster.hsmType,
    newerType: newer.hsmType,
  })
  return { utility: 'cloudhsm-cli', warnings: clusters.filter(isHsm1).map(warning) }
}
