// The final screens of `dr failover` and `dr failback`.

import { stepLines } from '../../advice/step.js'
import { LockstepError, withoutErrors } from '../../common/errors.js'
import { distinctBy, groupBy } from '../../common/maps.js'
import { formatList } from '../../common/text.js'
import type { Failback } from '../../dr/failback.js'
import type { Failover } from '../../dr/failover-result.js'
import type { Recovery } from '../../dr/recovery.js'
import type { RemainingRegion } from '../../dr/remaining-region.js'
import type { FamilyOutcome } from '../../family/families.js'
import { type Line, labeled, marked, paragraphs, withMark } from '../lines.js'
import { paint, type Verdict } from '../style.js'
import { type Row, renderTable } from '../table.js'
import { listWorkingRegions, renderFamilyCheck, renderFindings, withOwnRemedies } from './check.js'
import { renderPause } from './results.js'

/** The parts of the final screen that differ between a failover and a failback. */
export interface RecoveryView<Result extends Recovery> {
  /** Returns the paragraphs above the verdict. `isOneOfSeveral` asks for fewer, with the family's name. */
  details(result: Result, isOneOfSeveral: boolean): Line[][]
  /** Returns the verdict of a screen that is about one family. */
  verdict(result: Result): Line[]
}

const RESULTS: Record<Recovery['outcome'], Verdict> = {
  done: { tone: 'ok', text: 'complete' },
  partial: { tone: 'warning', text: 'not complete' },
  paused: { tone: 'failed', text: 'paused' },
  failed: { tone: 'failed', text: 'failed' },
  declined: { tone: 'warning', text: 'declined' },
  planned: { tone: 'unknown', text: 'planned' },
}

/**
 * Renders the final screen, without the next step. The verdict comes last, so that it doesn't scroll
 * away, together with what it doesn't rest on. For several families, it's a table in the file's order.
 */
export function renderRecoveries<Result extends Recovery>(
  ends: readonly FamilyOutcome<Result>[],
  view: RecoveryView<Result>,
): Line[] {
  const results = withoutErrors(ends.map(({ result }) => result))
  const carriedOut = results.filter(
    ({ outcome }) => outcome !== 'declined' && outcome !== 'planned',
  )
  const isSeveral = ends.length > 1
  const rows = ends.map(rowOf)
  const why = rows.some((row) => row.at(-1) !== '') ? 'WHY' : ''
  const verdict = isSeveral
    ? renderTable(['FAMILY', 'RESULT', 'LOGINS WORK IN', why], rows)
    : carriedOut.flatMap(view.verdict)
  const caveats = renderCaveats(isSeveral ? results : carriedOut)
  const details = carriedOut.flatMap((result) => view.details(result, isSeveral))
  // Families that share a cluster have the same commands to create it, which must run only once.
  const distinct = distinctBy(details, (lines) => JSON.stringify(lines))
  return paragraphs([...distinct, [...verdict, ...caveats]])
}

/** @param verbose whether to show each finding's remedy, and how to create a cluster that isn't needed */
export function failoverView(verbose = false): RecoveryView<Failover> {
  return {
    details: (failover, isOneOfSeveral) => detailsOfFailover(failover, isOneOfSeveral, verbose),
    verdict: verdictOnFailover,
  }
}

/** @param verbose whether to show each finding's remedy */
export function failbackView(verbose = false): RecoveryView<Failback> {
  return {
    details: (failback, isOneOfSeveral) =>
      isOneOfSeveral && failback.outcome === 'done'
        ? []
        : [renderFailback(failback, isOneOfSeveral, verbose)],
    verdict: verdictOnFailback,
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

function rowOf({ family, result }: FamilyOutcome<Recovery>): Row {
  if (result instanceof LockstepError)
    return [family, paint('failed', 'failed'), 'not known', result.text.headline]
  const { tone, text } = RESULTS[result.outcome]
  const regions = result.regions.length > 0 ? result.regions : null
  const working = regions
    ? listWorkingRegions({ regions })
    : formatList(result.change?.working ?? [])
  return [
    family,
    paint(tone, text),
    working || (regions ? 'no Region' : 'not known'),
    reasonOf(result),
  ]
}

function reasonOf({ outcome, error, findings, regions }: Recovery): string {
  if (outcome === 'done') return ''
  const cause = error?.text ?? findings.find(({ severity }) => severity !== 'note')?.message
  const isCold = regions.length > 0 && regions.every(({ hsms }) => hsms === 0)
  return cause?.headline ?? (isCold ? 'only cold Regions are left' : '')
}

/** Prints each caveat once, with the names of its families unless it holds for all that work. */
function renderCaveats(results: readonly Recovery[]): Line[] {
  const concerned = results.filter(({ caveats }) => caveats.length > 0)
  const all = concerned.flatMap(({ family, caveats }) =>
    caveats.map(({ message }) => ({ family, text: message.headline })),
  )
  return [...groupBy(all, ({ text }) => text)].map(([text, alike]) => {
    const names =
      alike.length < concerned.length ? `${formatList(alike.map(({ family }) => family))}: ` : ''
    return marked('warning', names + text)
  })
}

function detailsOfFailover(
  failover: Failover,
  isOneOfSeveral: boolean,
  verbose: boolean,
): Line[][] {
  const { family, regions, needsCluster, findings, error, change, next } = failover
  const prefix = isOneOfSeveral ? `${family}: ` : ''
  const shown = withOwnRemedies(findings, next, verbose)
    .filter(({ code }) => code !== error?.code)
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
  { family, change, check, error, findings }: Failback,
  isOneOfSeveral: boolean,
  verbose: boolean,
): Line[] {
  if (check !== null && (verbose || !isOneOfSeveral)) return renderFamilyCheck(check, '', verbose)
  if (check !== null)
    return renderFindings(
      findings
        .filter(({ severity }) => severity !== 'note')
        .map((one) => ({ ...one, message: one.message.withPrefix(`${family}: `), remedy: null })),
    )
  const heading = isOneOfSeveral ? [paint('heading', `${family}:`)] : []
  if (change && error) return [...heading, ...renderPause(change, error)]
  return [...heading, 'The repair is done, but the check was interrupted.']
}

function verdictOnFailback(failback: Failback): Line[] {
  const { family, outcome, regions } = failback
  if (outcome !== 'done') return [marked('warning', `The failback of ${family} isn't complete.`)]
  const hasKeys = regions.every(({ works, keys }) => !works || keys !== null)
  const proof = `logins work in ${listWorkingRegions(failback)}${hasKeys ? ", and each has the keys that the others' applications see" : ''}`
  return [marked('ok', `The failback of ${family} is complete: ${proof}`)]
}
