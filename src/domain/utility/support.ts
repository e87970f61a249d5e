import type { UtilityName } from './utility.js'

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
