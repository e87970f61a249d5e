import type { RegionCheck } from '../../check/result.js'
import { formatList } from '../../common/text.js'
import type { Summary } from '../../rotation/history/summary.js'
import { skippedIn } from '../../rotation/record/skips.js'
import { marks, paint } from '../terminal/style.js'

/** Where applications can work. */
export interface UsableRegions {
  /** The Regions in which the last check has logged in, and found nothing wrong. */
  readonly ready: readonly string[]
  /** Those in which the current password was verified on all HSMs but the skipped ones. */
  readonly degraded: readonly string[]
}

/** @param run the last one, which has set the current password */
export const usableIn = (regions: readonly RegionCheck[], run: Summary | null): UsableRegions => ({
  ready: regions.filter(({ state }) => state === 'ready').map(({ region }) => region),
  degraded: regions
    .filter((seen) => run !== null && isDegraded(seen, run))
    .map(({ region }) => region),
})

/** A check skips nothing, and makes no login on a cluster that is behind. So the run's logins count. */
const isDegraded = (seen: RegionCheck, { hsmUsers, skipped, ofAdmin }: Summary): boolean => {
  const { region, hsms, login, users, secret } = seen
  // Applications would also use a skipped HSM that answers.
  if (ofAdmin || hsms === null || hsms.answered === hsms.listed) return false
  if (login === 'refused' || (users !== null && users !== 'same')) return false
  if (secret === 'outdated') return false
  const rows = hsmUsers.filter((row) => row.region === region)
  const used = rows.filter(({ clusterId, hsmIds }) =>
    hsmIds.some((hsmId) => !skippedIn(skipped, clusterId).includes(hsmId)),
  )
  return (
    used.length > 0 &&
    used.length < rows.length &&
    used.every(({ verifiedAt }) => verifiedAt !== null)
  )
}

/** For example "eu-west-1 is ready". */
export const formatUsable = ({ ready, degraded }: UsableRegions): string => {
  if (ready.length > 0) return `${formatList(ready)} ${ready.length === 1 ? 'is' : 'are'} ready`
  if (degraded.length > 0) return `you can use ${formatList(degraded)}`
  return 'no Region is ready yet'
}

/** The mark before a verdict. */
export const markOf = ({ ready, degraded }: UsableRegions, isClean: boolean): string => {
  if (ready.length === 0 && degraded.length === 0) return marks().failed
  return isClean && ready.length > 0 ? marks().ok : paint('warning', '!')
}

/** The lines below a verdict, for each Region that is neither ready nor lost. */
export const describeOthers = (
  regions: readonly RegionCheck[],
  { degraded }: UsableRegions,
): readonly string[] =>
  regions.flatMap(({ region, state, login }) => {
    if (state === 'ready' || state === 'lost') return []
    if (state === 'cold') return `  ${region} is cold.`
    if (degraded.includes(region)) {
      const verified = `  ${region} accepted a login, but only without the HSMs that you skipped.`
      return login === 'behind'
        ? [verified, '  They may have another password, so repair as soon as one answers again.']
        : verified
    }
    return state === 'unknown'
      ? `  Can't tell whether ${region} is ready.`
      : `  ${region} isn't ready.`
  })
