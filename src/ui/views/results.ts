// How a change ended, worded for the final screen and for notifications.

import { stepLines } from '../../advice/step.js'
import type { LockstepError } from '../../common/errors.js'
import { groupBy } from '../../common/maps.js'
import { formatList } from '../../common/text.js'
import { isRefusing } from '../../regions/condition.js'
import type { RegionStatus, Status } from '../../regions/status.js'
import type { ChangeResult } from '../../rotation/change.js'
import type { FamilyResult } from '../../rotation/rotate-all.js'
import type { IdleResult } from '../../rotation/schedule.js'
import { TakenOver } from '../../state/stored-state.js'
import { reportOf } from '../errors.js'
import { type Line, labeled, marked, paragraphs, withMark } from '../lines.js'
import type { NoticeView } from '../outbox.js'
import { joinText, marks, paint, type Verdict } from '../style.js'
import { renderTable } from '../table.js'
import { nameOf, renderStatus, verdictOn } from './status.js'
import type { FamilyStep } from './step.js'

/** Renders the status with which a change has ended, without the next step. */
export function renderChange(result: ChangeResult, verbose = false): Line[] {
  return renderStatus(result.status, { verbose, verdict: verdictOnChange(result) })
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
 * Returns the headline of the status after a change. It reports a failure if a user sees no keys,
 * because applications can't work then, even though the login succeeded.
 */
function verdictOnChange({ issues, status }: ChangeResult): Verdict {
  if (issues.length === 0) return verdictOn(status)
  return {
    tone: 'failed',
    text: `The password of ${status.family} is set, but ${formatList(issues.map(({ text }) => text.headline))}`,
  }
}

/**
 * Renders why `rotate start --due` didn't rotate and, if it's blocked, what the operator can do.
 */
export function renderIdle(result: IdleResult): Line[] {
  const { outcome, reason, status } = result
  if (outcome === 'not-due') return [marked('ok', `${status.family} isn't due: ${reason}`)]
  const headline = marked(
    'warning',
    `${status.family} wasn't rotated, and needs your help: ${reason}`,
  )
  return [headline, ...describeStopped(status), ...stepLines(result.next)]
}

/**
 * Renders the end of `rotate start --all` or `rotate resume --all`, without the next step: details for each family that needs
 * attention, and then a table of all families.
 */
export function renderResults(results: readonly FamilyResult[]): Line[] {
  const details: Line[][] = []
  const rows = results.map((result) => {
    const { family, outcome } = result
    const notice = noticeWithoutStep(result)
    if (notice === null) return [family, ...describeIdle(result)]
    const [first = '', ...rest] = notice.lines
    const tone = outcome === 'done' ? 'ok' : 'warning'
    if (tone !== 'ok') details.push([joinText([marks()[tone], `${family}: ${first}`]), ...rest])
    return [family, paint(tone, outcome), result.error?.text.headline ?? String(first)]
  })
  return paragraphs([...details, renderTable(['FAMILY', 'RESULT', 'DETAIL'], rows)])
}

/** Returns the next step of one family of `renderResults`. */
export function familyStepOf(result: FamilyResult): FamilyStep {
  const { family } = result
  if (result.outcome === 'failed') return { family, next: result.error.remedy }
  return { family, next: 'next' in result && noticeWithoutStep(result) ? result.next : null }
}

/**
 * Builds the notification for a run's result. Returns null if there was nothing to do, or the plan
 * was declined.
 */
export function noticeOf(result: ChangeResult | IdleResult | FamilyResult): NoticeView | null {
  if (result.outcome === 'failed') return failureNotice(result.error)
  const notice = noticeWithoutStep(result)
  const step = stepLines('next' in result ? result.next : null)
  return notice && { ...notice, lines: [...notice.lines, ...step] }
}

function noticeWithoutStep(result: ChangeResult | IdleResult | FamilyResult): NoticeView | null {
  switch (result.outcome) {
    case 'failed':
      return { outcome: 'failed', code: result.error.code, lines: result.error.text.lines }
    case 'blocked':
      return {
        outcome: 'blocked',
        code: null,
        lines: [result.reason, ...describeStopped(result.status)],
      }
    case 'done':
    case 'partial':
    case 'paused': {
      const { outcome, error } = result
      const lines = error
        ? [...describeRegions(result).map(({ text }) => text), ...failureNotice(error).lines]
        : [verdictOnChange(result).text]
      return { outcome, code: (error ?? result.issues[0])?.code ?? null, lines }
    }
    case 'not-due':
    case 'unscheduled':
    case 'up-to-date':
    case 'planned':
    case 'declined':
      return null
  }
}

/** Builds the notification for an error that a run has thrown. */
export function failureNotice(error: unknown): NoticeView {
  const { code, message, remedy } = reportOf(error)
  const wasTakenOver = error instanceof TakenOver
  return { outcome: 'failed', code, lines: [...message.lines, ...stepLines(remedy)], wasTakenOver }
}

function describeStopped({ regions }: Status): string[] {
  const stopped = formatList(regions.filter((one) => one.stopped).map(({ region }) => region))
  return stopped ? [`Applications in ${stopped} may be down until the change is finished.`] : []
}

function describeIdle(result: FamilyResult): string[] {
  if (result.outcome === 'not-due') return ['not due', result.reason]
  if (result.outcome === 'unscheduled') return ['unscheduled', 'its settings have no "every"']
  if (result.outcome === 'up-to-date') return ['up to date', 'there is nothing to resume']
  return [result.outcome, 'nothing has changed']
}
