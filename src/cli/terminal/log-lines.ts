// What a log says about a run. Its lines have no marks, and every HSM or cluster gets its own.

import type { KeyEvent, RunEvent } from '../../core/io/io.js'
import { userName } from '../../core/model/hsm-user.js'
import { isHookName } from '../../family/settings/settings.js'
import { formatLocation } from '../../hsm/api/target.js'
import { isTargetUnverified, type Progress, type TargetEvent } from './progress.js'
import {
  describeEndedHook,
  describeFailedPhase,
  describeKeyEvent,
  describeNewHsm,
  describeRunningWait,
  describeWorkingRegions,
  phaseTitle,
  stageTitles,
  TARGET_RESULTS,
} from './progress-wording.js'

/**
 * Returns what a log says about an event, which `progress` must have recorded already. The lines
 * have neither the time nor the family.
 */
export function logLines(progress: Progress, event: RunEvent, verbose: boolean): string[] {
  if ('hsmIds' in event) return linesOfTarget(progress, event, verbose)
  switch (event.type) {
    case 'stage-started':
      return stageTitles(event).slice(0, 1)
    case 'undo-started':
      // A log needs the cause, since the last screen goes to stdout, and a job may be killed first.
      if (event.code === 'INTERRUPTED') return ['Undoing this stage']
      return [`Undoing this stage: ${event.message.headline}`]
    case 'phase-started':
      // Most repairs and failovers have nothing to publish.
      return event.phase === 'publish' ? [] : [phaseTitle(progress)]
    case 'phase-ended':
      if (isHookName(event.phase)) return [describeEndedHook(progress, event.phase)]
      return event.phase === 'login-again' ? describeWorkingRegions(progress) : []
    case 'phase-failed':
      return [
        ...progress.targets
          .filter(isTargetUnverified)
          .map((write) => describeTarget(progress, write)),
        describeFailedPhase(progress, event.isCanceled),
      ]
    case 'turn-requested':
      return ['Waiting for its turn']
    case 'wait-started':
      return [describeRunningWait({ ...event, since: Date.now() })]
    case 'key':
      return verbose || isWorthLogging(event) ? [describeKeyEvent(event, verbose)] : []
    case 'hsm-created':
      return [describeNewHsm(event)]
    case 'published':
      return [`Published the password to ${event.secret} in ${event.region}`]
    default:
      return []
  }
}

function linesOfTarget(progress: Progress, event: TargetEvent, verbose: boolean): string[] {
  if (event.type === 'logged-in')
    return verbose ? [`${formatLocation(event)}: logged in as ${userName(event.user)}`] : []
  if (event.type === 'write')
    return verbose ? [`${subjectOf(progress, event)}: ${event.command}, sent`] : []
  // Such a write is often repeated. If the phase fails, that event lists it.
  if (event.type === 'write-failed' && !verbose) return []
  return progress.isInPhase || verbose ? [describeTarget(progress, event)] : []
}

function describeTarget(progress: Progress, event: TargetEvent): string {
  const parts = [...progress.withCommands(event).commands, TARGET_RESULTS[event.type].text]
  return `${subjectOf(progress, event)}: ${parts.join(', ')}`
}

/** Returns an event's HSMs and its user. The user is left out if the plan changes no other. */
function subjectOf(progress: Progress, event: TargetEvent): string {
  const where = formatLocation(event)
  return progress.isOnlyUser(event.user) ? where : `${userName(event.user)} on ${where}`
}

/** Picks each failure, the last key, and each tenth of the keys, at least ten keys apart. */
function isWorthLogging({ succeeded, position, total }: KeyEvent): boolean {
  return !succeeded || position === total || position % Math.max(10, Math.ceil(total / 10)) === 0
}
