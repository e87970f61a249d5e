import { type OperatorError, refusal } from '../common/errors.js'
import { type Cluster, showCluster } from './cluster.js'

/** The program that speaks to HSMs: `cmu` is cloudhsm_mgmt_util of Client SDK 3, `cloudhsm-cli` that of Client SDK 5. */
export type UtilityName = 'cmu' | 'cloudhsm-cli'

/** What an operator may ask for; `auto` goes by the HSM types of the clusters. */
export const UTILITY_CHOICES = ['auto', 'cmu', 'cloudhsm-cli'] as const
export type UtilityChoice = (typeof UTILITY_CHOICES)[number]

/** The utility, and what an operator should know of the choice although it stops nothing. */
export interface ChosenUtility {
  readonly utility: UtilityName
  readonly warnings: readonly string[]
}

/**
 * The utility for these clusters: `cmu` where all of them consist of hsm1.medium HSMs, `cloudhsm-cli` as soon as one
 * does not. Sources: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration` (Client SDK 3 does not work with hsm2m.medium)
 * and `cloudhsm_cli-user-replicate` (not from hsm2m.medium to hsm1.medium).
 * @throws {OperatorError} exit 3: `HSM_TYPE_NOT_SUPPORTED`, where `cmu` is asked for and cannot work
 */
export const chooseUtility = (choice: UtilityChoice, clusters: readonly Cluster[]): ChosenUtility => {
  const other = clusters.filter((cluster) => !worksWithCmu(cluster))
  const [stranger] = other
  if (choice === 'cmu' && stranger !== undefined) {
    throw refuseCmu(stranger, [
      '--utility cloudhsm-cli works with every HSM type; so does --utility auto, which picks it',
    ])
  }
  const utility = choice === 'auto' ? (stranger === undefined ? 'cmu' : 'cloudhsm-cli') : choice
  if (other.length === 0 || other.length === clusters.length) return { utility, warnings: [] }
  const types = clusters.map((cluster) => `${showCluster(cluster)} ${cluster.hsmType}`).join(', ')
  const warning = `the clusters differ in their HSM type (${types}): AWS does not support replicating a user from hsm2m.medium to hsm1.medium`
  return { utility, warnings: [warning] }
}

/** Whether cloudhsm_mgmt_util works with the HSMs of a cluster. */
export const worksWithCmu = ({ hsmType }: Pick<Cluster, 'hsmType'>): boolean => hsmType.startsWith('hsm1')

/** Says that cloudhsm_mgmt_util does not work with a cluster. */
export const refuseCmu = (cluster: Cluster, next: readonly string[]): OperatorError =>
  refusal(
    'HSM_TYPE_NOT_SUPPORTED',
    `cluster ${showCluster(cluster)} consists of ${cluster.hsmType} HSMs, and the management utility works with hsm1.medium only`,
    next,
  )

/**
 * Releases of Client SDK 5 and their days, the oldest first; those before the first one are older still. Source: AWS CloudHSM
 * User Guide, `document-history`.
 */
const RELEASES = [
  ['5.16.2', '2025-09-16'],
  ['5.17.1', '2026-03-19'],
  ['5.17.2', '2026-05-22'],
  ['5.18.0', '2026-08-18'],
  ['5.18.1', '2026-11-04'],
] as const

/** The end of hsm1.medium, all that cloudhsm_mgmt_util reaches. Source: as above, `hsm1-to-hsm2-migration`. */
const END_OF_HSM1 = '2026-03-31'

/**
 * Says that AWS does not support the utility any more, which stops nothing; null if it does, or if that isn't known. AWS supports
 * three minor versions back and a year; there is no version within the year that the other rule leaves out.
 * @param version e.g. `5.16.2`; null where the program does not say
 */
export const outOfSupport = (utility: UtilityName, version: string | null, now: Date): string | null => {
  const today = now.toISOString().slice(0, 10)
  if (utility === 'cmu') {
    if (today <= END_OF_HSM1) return null
    return `cloudhsm_mgmt_util is out of support, and AWS retired hsm1.medium on ${END_OF_HSM1}.`
  }
  if (version === null) return null
  const release = RELEASES.find(([known]) => version.localeCompare(known, 'en', { numeric: true }) <= 0)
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
    .filter(({ hsmTypeRollbackExpiration: until }) => until !== null && !(Date.parse(until) <= now.getTime()))
    .map(
      (cluster) =>
        `${showCluster(cluster)} was migrated to another HSM type. Rolling that back, which is possible until ${cluster.hsmTypeRollbackExpiration}, restores the old password.`,
    )
