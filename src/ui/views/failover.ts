// The final screens of `dr failover` and `dr failback`.

import { stepLines } from '../../advice/step.js'
import { formatList } from '../../common/text.js'
import type { Failback } from '../../dr/failback.js'
import type { Failover } from '../../dr/failover-result.js'
import type { Recovery } from '../../dr/recovery.js'
import type { RemainingRegion } from '../../dr/remaining-region.js'
import { type Line, labeled, marked, withMark } from '../lines.js'
import { paint, type Verdict } from '../style.js'
import { listWorkingRegions, renderFamilyCheck, renderFindings, withOwnRemedies } from './check.js'
import type { EndingView } from './ending.js'
import { qualifiesVerdict, wasCarriedOut } from './ending.js'
import { detailsOfChange } from './results.js'

const COLUMNS = ['LOGINS WORK IN', 'DETAIL']

/** @param verbose whether to show each finding's remedy, and how to create a cluster that isn't needed */
export function failoverView(verbose = false): EndingView<Failover> {
  return {
    details: (failover, isOneOfSeveral) =>
      wasCarriedOut(failover) ? detailsOfFailover(failover, isOneOfSeveral, verbose) : [],
    verdict: verdictOnFailover,
    columns: COLUMNS,
    cells: cellsOfRecovery,
  }
}

/** @param verbose whether to show each finding's remedy */
export function failbackView(verbose = false): EndingView<Failback> {
  return {
    details: (failback, isOneOfSeveral) =>
      !wasCarriedOut(failback) || (isOneOfSeveral && failback.outcome === 'done')
        ? []
        : [renderFailback(failback, isOneOfSeveral, verbose)],
    verdict: verdictOnFailback,
    columns: COLUMNS,
    cells: cellsOfRecovery,
  }
}

/** Says in one line whether applications can use a Region. */
export function verdictOnRemaining({ region, condition }: RemainingRegion): Verdict {
  switch (condition) {
    case 'works':
      return {
        tone: 'ok',
        text: `${region} works: a login succeeded with the password that its applications get`,
      }
    case 'refuses':
    case 'degraded':
      return {
        tone: 'failed',
        text: `${region} doesn't work: a login with the current password failed`,
      }
    case 'without-keys':
      return { tone: 'failed', text: `${region} doesn't work: its user sees no key` }
    case 'stopped':
      return {
        tone: 'warning',
        text: `${region} doesn't work yet: a password change is unfinished there`,
      }
    case 'cold':
      return { tone: 'warning', text: `${region} is cold: it has no HSMs yet` }
    case 'unreachable':
    case 'untried':
      return { tone: 'unknown', text: `can't tell whether ${region} works` }
  }
}

function cellsOfRecovery(recovery: Recovery): string[] {
  const { regions, change } = recovery
  const working =
    regions.length > 0
      ? listWorkingRegions({ regions }) || 'no Region'
      : formatList(change?.working ?? []) || 'not known'
  return [working, reasonOfRecovery(recovery)]
}

function reasonOfRecovery({ outcome, error, findings, regions }: Recovery): string {
  if (outcome === 'done') return ''
  const cause = error?.text ?? findings.find(({ severity }) => severity !== 'note')?.message
  const isCold = regions.length > 0 && regions.every(({ hsms }) => hsms === 0)
  return cause?.headline ?? (isCold ? 'only cold Regions are left' : '')
}

function detailsOfFailover(
  failover: Failover,
  isOneOfSeveral: boolean,
  verbose: boolean,
): Line[][] {
  const { family, regions, needsCluster, findings, error, change, next } = failover
  const prefix = isOneOfSeveral ? `${family}: ` : ''
  const shown = withOwnRemedies(findings, next, verbose)
    .filter((finding) => finding.code !== error?.code && !qualifiesVerdict(finding))
    .map((finding) => ({ ...finding, message: finding.message.withPrefix(prefix) }))
  const label = change?.error ? paint('warning', 'Paused:') : paint('failed', 'Error:')
  const unused = regions
    .filter(({ hsms, started }) => hsms === 0 && !started)
    .map(({ region }) => region)
  const offersStart = !isOneOfSeveral && unused.length > 0 && unused.length < regions.length
  return [
    ...(needsCluster || verbose
      ? regions.map(({ create }) => create.flatMap((step) => stepLines(step)))
      : []),
    renderFindings(shown),
    error ? labeled(label, error.text.withPrefix(prefix)) : [],
    offersStart && !needsCluster
      ? [
          `If you need ${formatList(unused, 'or')} too, add --start with its name, and don't use --all.`,
        ]
      : [],
  ]
}

function verdictOnFailover(failover: Failover): Line[] {
  const { family, outcome, lost, regions } = failover
  const without = lost.length > 0 ? ` without ${formatList(lost)}` : ''
  if (outcome === 'done')
    return [
      marked(
        'ok',
        `${family} works${without}: a login succeeded in ${listWorkingRegions(failover)}`,
      ),
    ]
  const verdicts = regions.map(verdictOnRemaining)
  return [`The failover of ${family} isn't complete:`, ...verdicts.map(withMark)]
}

function renderFailback(
  { family, change, check, findings }: Failback,
  isOneOfSeveral: boolean,
  verbose: boolean,
): Line[] {
  const above = findings.filter((finding) => !qualifiesVerdict(finding))
  if (check !== null && (verbose || !isOneOfSeveral))
    return renderFamilyCheck({ ...check, findings: above }, '', verbose)
  if (check !== null)
    return renderFindings(
      findings
        .filter(({ severity }) => severity !== 'note')
        .map((one) => ({ ...one, message: one.message.withPrefix(`${family}: `), remedy: null })),
    )
  if (change?.error) return detailsOfChange(change, isOneOfSeveral)
  return [`The repair of ${family} is done, but the check was interrupted.`]
}

function verdictOnFailback(failback: Failback): Line[] {
  const { family, outcome, regions } = failback
  if (outcome !== 'done') return [marked('warning', `The failback of ${family} isn't complete.`)]
  const hasKeys = regions.every(({ works, keys }) => !works || keys !== null)
  const proof = `logins work in ${listWorkingRegions(failback)}${hasKeys ? ", and each has the keys that the others' applications see" : ''}`
  return [marked('ok', `The failback of ${family} is complete: ${proof}`)]
}
