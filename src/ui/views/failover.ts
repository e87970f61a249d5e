// The final screens of `dr failover` and `dr failback`.

import { groupBy } from '../../common/maps.js'
import { formatList } from '../../common/text.js'
import type { Failback } from '../../dr/failback.js'
import type { Failover, RemainingRegion } from '../../dr/failover.js'
import { type Line, labeled, marked, paragraphs, withMark } from '../lines.js'
import { paint, type Verdict } from '../style.js'
import { renderFamilyCheck, renderFindings, withOwnAdvice, workingRegions } from './check.js'
import { renderPause } from './results.js'

/** Says in one line whether applications can use a Region. */
export function verdictOnRemaining(remaining: RemainingRegion): Verdict {
  const { region, works, stopped, hsms, findings } = remaining
  if (works)
    return {
      tone: 'ok',
      text: `${region} works: a login succeeded with the password that its applications get`,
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
 * Renders the final screen of a failover, without the next step. The verdicts come last, so that they
 * don't scroll away.
 * @param verbose whether to show each finding's advice, and how to start a cold Region even if
 *   another Region has HSMs
 */
export function renderFailovers(failovers: readonly Failover[], verbose = false): Line[] {
  // A cold Region starts from a backup, and lacks newer keys. So by default, suggest starting one
  // only if no remaining Region has HSMs.
  const starts = failovers
    .filter(({ regions }) => verbose || regions.every(({ hsms }) => hsms === 0))
    .flatMap(({ regions }) => regions.map(({ start }) => start))
  const hasCold = failovers.some(({ regions }) => regions.some(({ start }) => start.length > 0))
  const findings = failovers.flatMap(({ findings, error, next }) =>
    withOwnAdvice(findings, next, verbose).filter(({ code }) => code !== error?.code),
  )
  return joinParagraphs([
    ...starts,
    renderFindings(findings),
    ...failovers.map((failover) => renderTrouble(failover, failovers.length > 1)),
    hasCold && starts.length === 0
      ? ["If you need a cold Region too, add --verbose to get AWS's commands that start it."]
      : [],
    failovers.flatMap(renderVerdict),
  ])
}

/**
 * Renders the final screen of a failback, without the next step. With several families, only those
 * whose failback isn't complete are shown in detail.
 */
export function renderFailbacks(failbacks: readonly Failback[], verbose = false): Line[] {
  const shown = failbacks.filter(({ outcome }) => outcome !== 'done' || failbacks.length === 1)
  const verdicts = failbacks.map((failback) => {
    const { family, outcome, findings } = failback
    if (outcome === 'done')
      return marked(
        'ok',
        `The failback of ${family} is complete: you can use ${workingRegions(failback)}`,
      )
    const lacking = new Set(
      findings.flatMap(({ code, region }) => (code === 'KEYS_MISSING' && region) || []),
    )
    const warning = ` Don't move traffic to ${formatList([...lacking])} before the keys are there.`
    return marked(
      'warning',
      `The failback of ${family} isn't complete.${lacking.size > 0 ? warning : ''}`,
    )
  })
  return joinParagraphs([...shown.map((one) => renderFailback(one, verbose)), verdicts])
}

function renderFailback({ change, check, error }: Failback, verbose: boolean): Line[] {
  if (change && error) return renderPause(change, error)
  if (check === null) return ['The repair is done, but the check was interrupted.']
  return renderFamilyCheck(check, '', verbose)
}

function renderTrouble({ family, change, error }: Failover, isNamed: boolean): Line[] {
  if (error === null) return []
  const label = change === null ? paint('failed', 'Error:') : paint('warning', 'Paused:')
  return labeled(label, error.text.withPrefix(isNamed ? `${family}: ` : ''))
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
  const alike = groupBy(all, (lines) => JSON.stringify(lines))
  return paragraphs([...alike.values()].map(([first]) => first))
}
