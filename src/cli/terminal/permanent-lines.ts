// The lines of a run that stay on a terminal. None has a mark that means "running". They say which
// step has failed, and leave its cause to the last screen.

import { groupBy } from '../../core/collections.js'
import type { Message } from '../../core/errors/errors.js'
import type { KeyEvent, RunEvent } from '../../core/io/io.js'
import { userName } from '../../core/model/hsm-user.js'
import { pluralize, shortenList } from '../../core/text/format.js'
import { formatTargetCount } from '../../hsm/api/target.js'
import type { Block } from '../render/blocks.js'
import { Hanging, Headline, indented, Marked, problem } from '../render/blocks.js'
import { paint, type Tone } from '../render/style.js'
import { isTargetDone, type Progress, type TargetEvent, type TargetProgress } from './progress.js'
import {
  describeEndedHook,
  describeFailedPhase,
  describeNewHsm,
  describeSilentHook,
  describeWorkingRegions,
  distinctTargetIds,
  phaseTitle,
  regionSuffix,
  restoredPassword,
  stageTitles,
  TARGET_RESULTS,
  targetRow,
} from './progress-wording.js'

/** Returns what a terminal prints about an event, which `progress` must have recorded already. */
export function permanentLines(progress: Progress, event: RunEvent): Block[] {
  if (event.type !== 'stage-started') return belowHeading(progress, linesOfEvent(progress, event))
  const [title = ''] = stageTitles(event)
  return progress.isOneOfSeveral ? [] : ['', new Headline(null, title)]
}

/** Indents lines if they stand below the heading of a stage. */
export function belowHeading({ stage, isOneOfSeveral }: Progress, lines: Block[]): Block[] {
  return stage && !isOneOfSeveral ? indented(lines) : lines
}

/** Returns the line for a hook that has been silent for a while, indented like its output. */
export function silentHookLine(progress: Progress): Block {
  const { prefix, isOneOfSeveral } = progress
  const text = prefix + describeSilentHook(progress, !isOneOfSeveral)
  return new Hanging(isOneOfSeveral ? '  ' : '    ', paint('detail', text))
}

function linesOfEvent(progress: Progress, event: RunEvent): Block[] {
  if ('hsmIds' in event) {
    const isListed = isTargetDone(event) && !progress.summarizesTargets
    return isListed ? [targetLine(progress, progress.withCommands(event))] : []
  }
  switch (event.type) {
    case 'phase-started':
      return progress.isInHook ? [progress.prefix + phaseTitle(progress)] : []
    case 'phase-ended':
      return [
        ...describeSuccess(progress).map((text) => markedLine(progress, 'ok', text)),
        ...describeRefusals(progress).map((text) => markedLine(progress, 'warning', text)),
      ]
    case 'phase-failed':
      return linesOfFailure(progress, event.isCanceled)
    case 'undo-started':
      return linesOfUndo(progress, event.message)
    case 'hsm-created':
      return [markedLine(progress, 'ok', describeNewHsm(event))]
    case 'key':
      // Keys that were copied are counted on the last screen, but those that a stage shares aren't.
      if (!progress.stage || event.command !== 'key share' || event.position < event.total)
        return []
      return [sharedKeysLine(progress, event)]
    default:
      return []
  }
}

/** Says what the phase has done. One of several families leaves out the minor phases. */
function describeSuccess(progress: Progress): string[] {
  const { isOneOfSeveral, plan, publishedSecrets } = progress
  switch (progress.phase) {
    case 'prepare':
      // A `users` command has no plan here, and has only logged the admin in.
      return isOneOfSeveral || plan === null ? [] : ['Checked the current passwords']
    case 'before-change':
    case 'after-change':
      return [describeEndedHook(progress, progress.phase)]
    case 'set':
      return progress.summarizesTargets ? countByCommand(progress) : []
    case 'publish':
      if (isOneOfSeveral || publishedSecrets.size === 0) return []
      return [`Published the password to ${shortenList([...publishedSecrets])}`]
    case 'login-again':
      return describeWorkingRegions(progress)
    case 'bake':
      return [`Tested logins during the bake time${regionSuffix(progress)}`]
  }
}

/** Sums up a large stage in lines such as `syncUser on 27 HSMs, login verified`. */
function countByCommand(progress: Progress): string[] {
  const byCommand = groupBy(progress.targets.filter(isTargetDone), ({ type, commands }) => {
    if (type === 'accepted' || commands.length === 0) return 'No change'
    return commands.map((command) => command.replace(/ \d.*/, '')).join(' and ')
  })
  return [...byCommand].map(
    ([command, targets]) =>
      `${command} on ${nameOrCount(progress, targets)}${regionSuffix(progress)}, login verified`,
  )
}

/** Says who was refused in a phase that has succeeded. The run goes on to set those passwords. */
function describeRefusals(progress: Progress): string[] {
  const byUserAndRegion = groupBy(
    progress.targets.filter(({ type }) => type === 'refused'),
    ({ user, region }) => `${userName(user)} can't log in yet in ${region}`,
  )
  return [...byUserAndRegion].map(
    ([text, targets]) => `${text} (${nameOrCount(progress, targets)})`,
  )
}

/** Returns a line for each target that has none yet, and then one for the phase. */
function linesOfFailure(progress: Progress, isCanceled: boolean): Block[] {
  // Nothing else happens before the error of `prepare` is shown.
  if (progress.phase === 'prepare') return []
  const unlisted = progress.targets.filter(
    (target) => progress.summarizesTargets || !isTargetDone(target),
  )
  const rows = unlisted.map((target) => targetLine(progress, target))
  // A `users` command has no stages, and its verdict follows at once.
  if (progress.stage === null) return rows
  return [...rows, markedLine(progress, 'failed', describeFailedPhase(progress, isCanceled))]
}

function linesOfUndo(progress: Progress, cause: Message): Block[] {
  const { prefix, plan } = progress
  const title = markedLine(progress, 'warning', 'Undoing this stage')
  // A failover goes on after an undo, so its last screen doesn't have this error.
  return plan?.kind === 'failover' ? [problem('failed', cause.withPrefix(prefix)), title] : [title]
}

function sharedKeysLine(progress: Progress, { clusterId, region, total }: KeyEvent): Block {
  const shared = progress.succeededKeys.get(clusterId)
  const keys = `${pluralize(total, 'key')} on ${clusterId} (${region})`
  if (shared === total) return markedLine(progress, 'ok', `Shared ${keys}`)
  return markedLine(progress, 'failed', `Shared ${shared} of ${keys}`)
}

function targetLine(progress: Progress, target: TargetProgress): Block {
  const row = targetRow(progress, target, describeTargetResult(progress, target))
  return markedLine(progress, TARGET_RESULTS[target.type].tone, row)
}

/** Returns the end of a target's row. In an undo, it says with which password a login succeeded. */
function describeTargetResult(progress: Progress, { type }: TargetEvent): string {
  if (type !== 'verified' && type !== 'accepted') return TARGET_RESULTS[type].text
  return progress.isUndoing ? `accepts ${restoredPassword(progress)}` : TARGET_RESULTS.verified.text
}

function nameOrCount(progress: Progress, events: readonly TargetEvent[]): string {
  const ids = distinctTargetIds(progress, events)
  return ids.length === 1 ? ids.join() : formatTargetCount(ids)
}

function markedLine({ prefix }: Progress, tone: Tone, text: string): Block {
  return new Marked(tone, prefix + text)
}
