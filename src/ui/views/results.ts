// How a change ended, worded for the final screen and for notifications.

import { distinctHints, type Hint, type LockstepError } from '../../common/errors.js'
import { formatList } from '../../common/text.js'
import type { Notice } from '../../notify/notify.js'
import type { Status } from '../../regions/status.js'
import type { ChangeResult } from '../../rotation/change.js'
import type { FamilyResult } from '../../rotation/rotate-all.js'
import type { IdleResult } from '../../rotation/schedule.js'
import { reportOf } from '../errors.js'
import { type Line, marked, paragraphs, withMark } from '../lines.js'
import { joinText, marks, paint, type Tone, type Verdict } from '../style.js'
import { renderTable } from '../table.js'
import { renderPause, renderStatus, verdictOn } from './status.js'

/** Renders the end of a change: the status, and what to do about users that see no keys. */
export function renderChange(result: ChangeResult, verbose = false): Line[] {
  const status = renderStatus(result.status, { verbose, verdict: verdictOnChange(result) })
  return result.issues.length === 0 ? status : [...status, '', ...distinctHints(result.issues)]
}

/**
 * Renders the top of a paused change's screen: which Regions are stopped and which work, and then
 * why the change paused.
 */
export function renderPausedChange(result: ChangeResult, error: LockstepError): Line[] {
  const regions = describeRegions(result).map(withMark)
  return [...regions, ...renderPause(error)]
}

function describeRegions({ working, stopped, undone, status, error }: ChangeResult): Verdict[] {
  const mayRun = error?.code === 'HOOK_FAILED'
  const others = status.regions.filter(
    ({ region, state, clusters }) =>
      (state === 'unknown' || clusters.some(({ hsms }) => hsms.length > 0)) &&
      !working.includes(region) &&
      !stopped.includes(region),
  )
  const users = status.wanted?.users ?? []
  const refusing = others
    .filter(({ clusters }) =>
      clusters.some(({ refused }) => refused.some((user) => users.includes(user))),
    )
    .map(({ region }) => region)
  const unknown = others.map(({ region }) => region).filter((region) => !refusing.includes(region))
  const lines: Verdict[] = []
  function say(tone: Tone, regions: readonly string[], words: (names: string) => string): void {
    if (regions.length > 0) lines.push({ tone, text: words(formatList(regions)) })
  }
  say('failed', stopped, (names) =>
    mayRun
      ? `A hook failed, so applications in ${names} may be down, or have the wrong password.`
      : `Applications can't work in ${names}. Keep them stopped until the change is finished there.`,
  )
  say(
    'failed',
    refusing,
    (names) => `A login was refused in ${names}, so applications there may not work.`,
  )
  say('warning', unknown, (names) => `It isn't known whether applications can work in ${names}.`)
  say('ok', working, (names) => `Logins work in ${names}.`)
  const ended = error?.code === 'INTERRUPTED' ? 'was canceled' : 'failed'
  say(
    'warning',
    undone,
    (names) =>
      `The change ${ended} in ${names}, so lockstep undid it. Applications there keep the password that they had.`,
  )
  return lines
}

/**
 * Returns the headline of the status after a change. It reports a failure if a user sees no keys,
 * because applications can't work then, even though the login succeeded.
 */
function verdictOnChange({ issues, status, error }: ChangeResult): Verdict {
  if (issues.length === 0) {
    // A run can fail and leave a healthy state, as when a rehearsal of the hooks is undone. The
    // headline must not look like a success then.
    const verdict = verdictOn(status)
    if (error === null || verdict.tone !== 'ok') return verdict
    return {
      tone: 'warning',
      text: `${status.family} has no unfinished change, but this run didn't get to its end`,
    }
  }
  return {
    tone: 'failed',
    text: `The password of ${status.family} is set, but ${formatList(issues.map(({ text }) => text.headline))}`,
  }
}

/**
 * Renders why `rotate start --due` didn't rotate and, if it's blocked, what the operator can do.
 */
export function renderIdle({ outcome, reason, status }: IdleResult): Line[] {
  if (outcome === 'not-due') return [marked('ok', `${status.family} isn't due: ${reason}`)]
  const headline = marked(
    'warning',
    `${status.family} wasn't rotated, and needs your help: ${reason}`,
  )
  return [headline, ...adviceOn(status)]
}

/**
 * Renders the end of `rotate start --all`: details for each family that needs attention, and then a
 * table of all families.
 */
export function renderResults(results: readonly FamilyResult[]): Line[] {
  const details: Line[][] = []
  const rows = results.map((result) => {
    const { family, outcome } = result
    const notice = noticeOf(result)
    if (notice === null) return [family, ...describeIdle(result)]
    const [first = '', ...rest] = notice.lines
    const tone = outcome === 'done' ? 'ok' : 'warning'
    if (tone !== 'ok') details.push([joinText([marks()[tone], `${family}: ${first}`]), ...rest])
    return [family, paint(tone, outcome), result.error?.text.headline ?? String(first)]
  })
  return paragraphs([...details, renderTable(['FAMILY', 'RESULT', 'DETAIL'], rows)])
}

/**
 * Builds the notification for a run's result. Returns null if there was nothing to do, or the plan
 * was declined.
 */
export function noticeOf(result: ChangeResult | IdleResult | FamilyResult): Notice | null {
  switch (result.outcome) {
    case 'failed':
      return failureNotice(result.error)
    case 'blocked':
      return {
        outcome: 'blocked',
        code: null,
        lines: [result.reason, ...adviceOn(result.status)],
      }
    case 'done':
    case 'partial':
    case 'paused': {
      const { outcome, error, status } = result
      const why = error ? failureNotice(error).lines : []
      const regions = error ? describeRegions(result).map(({ text }) => text) : []
      const advice = [...distinctHints(result.issues), ...status.next]
      const lines = [...regions, ...why, verdictOnChange(result).text, ...advice]
      return { outcome, code: (error ?? result.issues[0])?.code ?? null, lines }
    }
    case 'not-due':
    case 'unscheduled':
    case 'planned':
    case 'declined':
      return null
  }
}

/** Builds the notification for an error that a run has thrown. */
export function failureNotice(error: unknown): Notice {
  const { code, message, hints } = reportOf(error)
  return { outcome: 'failed', code, lines: [...message.lines, ...hints] }
}

function adviceOn({ regions, next }: Status): readonly Hint[] {
  const stopped = formatList(regions.filter((one) => one.stopped).map(({ region }) => region))
  const warning = `Applications in ${stopped} may be down until the change is finished.`
  return stopped ? [warning, ...next] : next
}

function describeIdle(result: FamilyResult): string[] {
  if (result.outcome === 'not-due') return ['not due', result.reason]
  if (result.outcome === 'unscheduled') return ['unscheduled', 'its settings have no "every"']
  return [result.outcome, 'nothing has changed']
}
