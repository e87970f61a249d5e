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

/**
 * Release dates of Client SDK 5, oldest first. Source: AWS CloudHSM User Guide, `document-history`.
 */
const RELEASES = [
  ['5.16.2', '2025-09-16'],
  ['5.17.1', '2026-03-19'],
  ['5.17.2', '2026-05-22'],
  ['5.18.0', '2026-08-18'],
  ['5.18.1', '2026-11-04'],
] as const

/** Source: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration`. */
const END_OF_HSM1 = '2026-03-31'

/**
 * A warning if AWS is known to have ended support. AWS supports a release for a year and for three
 * minor versions; so far, the year has always ended first.
 * @param version null if the program doesn't report it
 */
export const outOfSupport = (
  utility: UtilityName,
  version: string | null,
  now: Date,
): string | null => {
  const today = now.toISOString().slice(0, 10)
  if (utility === 'cmu') {
    if (today <= END_OF_HSM1) return null
    return `cloudhsm_mgmt_util is out of support, and AWS retired hsm1.medium on ${END_OF_HSM1}.`
  }
  if (version === null) return null
  const release = RELEASES.find(
    ([known]) => version.localeCompare(known, 'en', { numeric: true }) <= 0,
  )
  if (release === undefined || today <= aYearAfter(release[1])) return null
  return `cloudhsm-cli ${version} is out of support, which ends a year after its release.`
}

const aYearAfter = (day: string): string => `${Number(day.slice(0, 4)) + 1}${day.slice(4)}`

/**
 * Rolling back a migration to another HSM type restores the users and passwords from before it.
 * Source: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration`.
 */
export const migrationWarnings = (clusters: readonly Cluster[], now: Date): readonly string[] =>
  clusters
    // A time that can't be parsed may be in the future.
    .filter(
      ({ hsmTypeRollbackExpiration: until }) =>
        until !== null && !(Date.parse(until) <= now.getTime()),
    )
    .map(
      (cluster) =>
        `${showCluster(cluster)} was migrated to another HSM type. You can roll that back until ${cluster.hsmTypeRollbackExpiration}, which restores the old password.`,
    )
