import { formatList } from '../../common/text.js'
import type { Failover, RemainingRegion } from '../../dr/failover.js'
import { renderError, renderHints } from '../errors.js'
import { marks } from '../style.js'
import { renderFindings, workingRegions } from './check.js'
import { renderPause } from './status.js'

/** Says in one line whether applications can use a Region. */
export function renderRemainingRegion(remaining: RemainingRegion): string {
  const { region, works, stopped, hsms, findings } = remaining
  const { ok, failed, warning, unknown } = marks()
  if (works) return `${ok} ${region} works: a login succeeded with the password that it serves`
  if (works === false) {
    const isRefused = findings.some(({ code }) => code === 'LOGIN_REFUSED')
    const why = isRefused ? 'it refuses the password that it serves' : 'its user sees no key'
    return `${failed} ${region} doesn't work: ${why}`
  }
  if (hsms === 0) return `${warning} ${region} is cold: it has no HSMs`
  if (stopped) return `${warning} ${region} is stopped, in the middle of a change`
  return `${unknown} can't tell whether ${region} works`
}

/** Renders the last screen of a failover. The verdict comes last, so that it can't scroll away. */
export function renderFailover(failover: Failover): string {
  const { regions, change, error, next } = failover
  const findings = regions
    .flatMap((region) => region.findings)
    .filter(({ code }) => code !== error?.code)
  const renderStop = change === null ? renderError : renderPause
  const paragraphs = [
    ...regions.map(({ start }) => renderHints(start)),
    renderFindings(findings),
    error === null ? [] : [renderStop(error)],
    renderHints(next),
    renderVerdict(failover),
  ]
  return paragraphs
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

/** Says whether a failover is complete, and which Regions can be used. */
export function renderVerdict(failover: Failover): string[] {
  const { family, done, lost, regions } = failover
  if (done)
    return [
      `${marks().ok} ${family} works without ${formatList(lost)}: you can use ${workingRegions(failover)}`,
    ]
  return [`The failover of ${family} isn't complete:`, ...regions.map(renderRemainingRegion)]
}
