// How a change of passwords has ended, worded for the final screen and for notifications.

import type { Ending } from '../../advice/ending.js'
import { stepLines } from '../../advice/step.js'
import type { LockstepError } from '../../common/errors.js'
import { groupBy } from '../../common/maps.js'
import { formatList } from '../../common/text.js'
import { isRefusing } from '../../regions/condition.js'
import type { RegionStatus } from '../../regions/status.js'
import type { ChangeResult } from '../../rotation/change.js'
import { type Line, labeled, marked, withMark } from '../lines.js'
import { paint, type Verdict } from '../style.js'
import { renderFindings, withOwnRemedies } from './check.js'
import type { EndingView } from './ending.js'
import { nameOf, renderStatus, verdictOn } from './status.js'

/** With `--all`, a family that was left alone may have nothing but an `Ending`. */
export function changeView(): EndingView<Ending | ChangeResult> {
  return {
    details: (result, isOneOfSeveral) =>
      'status' in result ? [detailsOfChange(result, isOneOfSeveral)] : [],
    verdict(result) {
      const verdict = verdictOnChange(result)
      if (verdict === null) return []
      if (!('status' in result) || !result.changed) return [withMark(verdict)]
      return renderStatus(result.status, { verdict })
    },
    briefVerdict: (result) => [verdictOnChange(result)?.text ?? []].flat(),
    columns: ['DETAIL'],
    cells: (result) => [
      result.reason ??
        result.error?.text.headline ??
        verdictOnChange(result)?.text ??
        'nothing has changed',
    ],
  }
}

/** Renders why a change has paused or is blocked, or else its findings. */
export function detailsOfChange(result: ChangeResult, isOneOfSeveral: boolean): Line[] {
  const { family, outcome, error, reason, status, findings, next } = result
  const heading = isOneOfSeveral ? [paint('heading', `${family}:`)] : []
  if (error !== null) return [...heading, ...renderPause(result, error)]
  if (findings.length > 0)
    return [...heading, ...renderFindings(withOwnRemedies(findings, next, false))]
  if (outcome !== 'blocked') return []
  const stopped = formatList(
    status.regions.filter((one) => one.stopped).map(({ region }) => region),
  )
  return [
    marked('warning', `${family} wasn't changed, and needs your help: ${reason}`),
    ...(stopped ? [`Applications in ${stopped} may be down until the change is finished.`] : []),
  ]
}

/**
 * Renders a paused change, without the next step: which Regions are stopped, which work and with
 * which password, and then why the change has paused.
 */
export function renderPause(result: ChangeResult, { text, remedy }: LockstepError): Line[] {
  const regions = describeRegions(result).map(withMark)
  return [...regions, ...labeled(paint('warning', 'Paused:'), text), ...stepLines(remedy)]
}

/** Returns one sentence for all Regions that are in the same condition, the worst first. */
function describeRegions(result: ChangeResult): Verdict[] {
  const running = result.status.regions.filter(
    ({ region, state, clusters }) =>
      state === 'unknown' ||
      result.stopped.includes(region) ||
      clusters.some(({ hsms }) => hsms.length > 0),
  )
  const alike = groupBy(running, (region) => verdictAfterPause(region, result, '').text)
  const verdicts = [...alike.values()].map((regions) =>
    verdictAfterPause(regions[0], result, formatList(regions.map(({ region }) => region))),
  )
  return ['failed', 'warning', 'ok'].flatMap((worst) =>
    verdicts.filter(({ tone }) => tone === worst),
  )
}

/** @param names the Regions that the sentence is about */
function verdictAfterPause(
  { region, published, condition }: RegionStatus,
  { stopped, undone, status, error }: ChangeResult,
  names: string,
): Verdict {
  if (stopped.includes(region)) {
    const text =
      error?.code === 'HOOK_FAILED'
        ? `A hook failed, so applications in ${names} may be down, or have the wrong password.`
        : `Applications can't work in ${names}. Keep them stopped until the change is finished there.`
    return { tone: 'failed', text }
  }
  const undo = undone.includes(region) ? ' lockstep has undone the change there.' : ''
  if (condition === 'works') {
    const password =
      published === null || published === 'other' ? 'current password' : nameOf(published, status)
    return { tone: 'ok', text: `Logins work in ${names} with the ${password}.${undo}` }
  }
  if (isRefusing(condition))
    return {
      tone: 'failed',
      text: `A login was refused in ${names}, so applications there may not work.${undo}`,
    }
  return {
    tone: 'warning',
    text: `It isn't known whether applications can work in ${names}.${undo}`,
  }
}

/**
 * Returns the headline of a change that has ended or wasn't needed, and null for any other. It reports a
 * failure if a user may lack keys, because applications can't work then, even though the login succeeded.
 */
function verdictOnChange(result: Ending | ChangeResult): Verdict | null {
  const { family, outcome, reason, error, changed, findings } = result
  if (outcome === 'not-due') return { tone: 'ok', text: `${family} isn't due: ${reason}` }
  if (reason && outcome !== 'blocked')
    return { tone: 'ok', text: `${family} was left alone: ${reason}` }
  if (!('status' in result) || !changed || error !== null) return null
  if (findings.length === 0) return verdictOn(result.status)
  return {
    tone: 'failed',
    text: `The password of ${family} is set, but its applications may lack keys`,
  }
}
