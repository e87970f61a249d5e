// The final screens of `dr failover` and `dr failback`.

import { CommandLine, type Hint } from '../../common/errors.js'
import { groupBy } from '../../common/maps.js'
import { formatList } from '../../common/text.js'
import type { Failback } from '../../dr/failback.js'
import type { Failover, RemainingRegion } from '../../dr/failover.js'
import { renderError } from '../errors.js'
import { type Line, marked, paragraphs, withMark } from '../lines.js'
import { joinText, marks, paint, type Verdict } from '../style.js'
import { renderFamilyCheck, renderFindings, workingRegions } from './check.js'
import { renderChange, renderPausedChange } from './results.js'
import { renderPause } from './status.js'

/**
 * The commands to suggest after a failover. They repeat its `--all`, `--reason`, `--out` and
 * `--file`.
 */
interface NextCommands {
  readonly again: CommandLine
  readonly failback: CommandLine
}

/** The codes of the findings that a failover repairs by itself. */
const REPAIRED = ['LOGIN_REFUSED', 'UNFINISHED_CHANGE']

/** Says in one line whether applications can use a Region. */
export function verdictOnRemaining(remaining: RemainingRegion): Verdict {
  const { region, works, stopped, hsms, findings } = remaining
  if (works)
    return {
      tone: 'ok',
      text: `${region} works: a login with the applications' password succeeded`,
    }
  if (works === false) {
    const isRefused = findings.some(({ code }) => code === 'LOGIN_REFUSED')
    const why = isRefused ? 'a login with the current password failed' : 'its user sees no key'
    return { tone: 'failed', text: `${region} doesn't work: ${why}` }
  }
  if (hsms === 0) return { tone: 'warning', text: `${region} is cold: it has no HSMs yet` }
  if (stopped)
    return {
      tone: 'warning',
      text: `${region} doesn't work yet: a password change is unfinished there`,
    }
  return { tone: 'unknown', text: `can't tell whether ${region} works` }
}

/**
 * Renders the final screen of a failover. The verdicts come last, so that they don't scroll away.
 * @param verbose whether to show how to start a cold Region even if another Region has HSMs
 */
export function renderFailovers(
  failovers: readonly Failover[],
  { again, failback }: NextCommands,
  verbose = false,
): Line[] {
  const unfinished = failovers.filter(({ outcome }) => outcome !== 'done')
  // A cold Region starts from a backup, and lacks newer keys. So by default, suggest starting one
  // only if no remaining Region has HSMs.
  const starts = failovers
    .filter(({ regions }) => verbose || regions.every(({ hsms }) => hsms === 0))
    .flatMap(({ regions }) => regions.map(({ start }) => start))
  const hasCold = failovers.some(({ regions }) => regions.some(({ start }) => start.length > 0))
  // After an error, the operator must follow that error's hints. So drop the findings that repeat
  // the error, and the hints of the findings that the failover would have repaired.
  const findings = failovers.flatMap(({ findings, error }) =>
    findings
      .filter(({ code }) => code !== error?.code)
      .map((one) => (error && REPAIRED.includes(one.code) ? { ...one, next: [] } : one)),
  )

  const next: Hint[] = []
  if (unfinished.length > 0 || (verbose && hasCold))
    next.push('After you have started or fixed a Region, and before its applications start:', again)
  if (hasCold && starts.length === 0)
    next.push(
      "If you need a cold Region too, get AWS's commands that start it:",
      new CommandLine(`${again} --verbose`),
    )
  if (unfinished.length === 0)
    next.push('When the lost Region is back, and before applications start there:', failback)

  return joinParagraphs([
    ...starts,
    renderFindings(findings),
    ...unfinished.map((failover) => renderTrouble(failover, failovers.length > 1)),
    next,
    failovers.flatMap(renderVerdict),
  ])
}

/**
 * Renders the final screen of a failback. With several families, only those whose failback isn't
 * complete are shown in detail.
 */
export function renderFailbacks(failbacks: readonly Failback[]): Line[] {
  const shown = failbacks.filter(({ outcome }) => outcome !== 'done' || failbacks.length === 1)
  const verdicts = failbacks.map((failback) => {
    const { family, outcome } = failback
    const working = workingRegions(failback)
    if (outcome === 'done')
      return marked('ok', `The failback of ${family} is complete: you can use ${working}`)
    const { findings, error } = failback
    const problem = error?.text ?? findings.find(({ severity }) => severity !== 'note')?.message
    const reason = problem?.headline ?? "a Region or an HSM was skipped, or wasn't checked"
    const lacking = new Set(
      findings.flatMap(({ code, region }) => (code === 'KEYS_MISSING' && region) || []),
    )
    const sentences = [
      `The failback of ${family} isn't complete: ${reason}. Deal with that, and fail back again.`,
      working && `Logins work in ${working}.`,
      lacking.size > 0 &&
        `Don't move traffic to ${formatList([...lacking])} before the keys are there.`,
    ]
    return joinText([marks().warning, ...sentences.flatMap((sentence) => sentence || [])])
  })
  return joinParagraphs([...shown.map(renderFailback), verdicts])
}

function renderFailback({ change, check, error }: Failback): Line[] {
  if (change && error) return [...renderPausedChange(change, error), '', ...renderChange(change)]
  return check ? renderFamilyCheck(check) : ['The repair is done, but the check was interrupted.']
}

function renderTrouble({ family, change, error, next }: Failover, isNamed: boolean): Line[] {
  const renderStop = change === null ? renderError : renderPause
  const lines = [...(error === null ? [] : renderStop(error)), ...next]
  return isNamed && lines.length > 0 ? [paint('heading', family), ...lines] : lines
}

function renderVerdict(failover: Failover): Line[] {
  const { family, outcome, lost, regions } = failover
  const without = lost.length > 0 ? ` without ${formatList(lost)}` : ''
  if (outcome === 'done')
    return [marked('ok', `${family} works${without}: you can use ${workingRegions(failover)}`)]
  const verdicts = regions.map(verdictOnRemaining)
  return [`The failover of ${family} isn't complete:`, ...verdicts.map(withMark)]
}

/**
 * Joins paragraphs, and drops empty and repeated ones. Families that share a cluster produce the
 * same AWS commands to start it, and pasting those commands twice would add extra HSMs.
 */
function joinParagraphs(all: readonly (readonly Line[])[]): Line[] {
  const filled = all.filter((lines) => lines.length > 0)
  const alike = groupBy(filled, (lines) => JSON.stringify(lines))
  return paragraphs([...alike.values()].map(([first]) => first))
}
