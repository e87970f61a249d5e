import { refusal } from '../common/errors.js'
import { type Cluster, showCluster } from './cluster.js'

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
 * @throws {OperatorError} exit 3: `HSM_TYPE_NOT_SUPPORTED`
 */
export const chooseUtility = (
  choice: UtilityChoice,
  clusters: readonly Cluster[],
): { readonly utility: UtilityName; readonly warnings: readonly string[] } => {
  const isHsm1 = ({ hsmType }: Cluster) => hsmType.startsWith('hsm1')
  const newer = clusters.find((cluster) => !isHsm1(cluster))
  if (newer === undefined) return { utility: choice === 'auto' ? 'cmu' : choice, warnings: [] }
  if (choice === 'cmu') {
    throw refusal(
      'HSM_TYPE_NOT_SUPPORTED',
      `cloudhsm_mgmt_util doesn't support ${newer.hsmType} HSMs`,
      [
        {
          text: `${showCluster(newer)} has that type. Use CloudHSM CLI`,
          flags: { utility: 'cloudhsm-cli' },
        },
      ],
    )
  }
  const warning = (cluster: Cluster) =>
    `${showCluster(cluster)} is ${cluster.hsmType}. AWS can't replicate users to it from ${newer.hsmType}.`
  return { utility: 'cloudhsm-cli', warnings: clusters.filter(isHsm1).map(warning) }
}
