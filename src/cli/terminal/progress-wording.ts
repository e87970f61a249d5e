// The words that a terminal's permanent lines, its live list and a log have in common.

import type { RegionName } from '../../core/ids.js'
import type { KeyEvent, Phase, RunEvent } from '../../core/io/io.js'
import { userName } from '../../core/model/hsm-user.js'
import { formatDuration, formatList } from '../../core/text/format.js'
import type { HookName } from '../../family/settings/settings.js'
import { capabilitiesOf } from '../../hsm/api/capabilities.js'
import { formatLocation } from '../../hsm/api/target.js'
import type { Verdict } from '../render/style.js'
import type { Progress, RunningWait, StageEvent, TargetEvent, TargetProgress } from './progress.js'

/** The title of each phase. */
export const PHASE_TITLES: Record<Phase, string> = {
  prepare: 'Check the current passwords',
  'before-change': 'Stop applications',
  set: 'Set the password',
  publish: 'Publish the password',
  'after-change': 'Start applications',
  'login-again': 'Log in again',
  bake: 'Test logins during the bake time',
}

/** What the last event about a user on a target means. */
export const TARGET_RESULTS: Record<TargetEvent['type'], Verdict> = {
  write: { tone: 'failed', text: 'not confirmed' },
  'write-failed': { tone: 'failed', text: 'failed or not confirmed' },
  copied: { tone: 'ok', text: 'success reported' },
  verified: { tone: 'ok', text: 'login verified' },
  accepted: { tone: 'ok', text: 'not confirmed, but login verified' },
  'logged-in': { tone: 'ok', text: 'login verified' },
  refused: { tone: 'failed', text: 'login refused' },
}

/** The usual width of the commands' column. A row is printed before the later ones are known. */
const COMMAND_WIDTH = 'syncUser 3 1'.length

/** Returns titles such as "Stage 2 of 3: eu-west-1", for this stage and each later one. */
export function stageTitles({ stage, regions, later }: StageEvent): string[] {
  return [regions, ...later].map(
    (names, index) => `Stage ${stage + index} of ${stage + later.length}: ${formatList(names)}`,
  )
}

/** Returns the title of the current phase, such as "Set the password" or "Running after-change". */
export function phaseTitle(progress: Progress): string {
  const { phase, hookRegion, isUndoing } = progress
  const where = regionSuffix(progress)
  if (hookRegion) return `Running ${phase}${where}`
  if (phase === 'set' && isUndoing) return `Restore ${restoredPassword(progress)}${where}`
  return PHASE_TITLES[phase] + where
}

/** Names the password to which an undo returns. The undo of a rollback goes forward again. */
export function restoredPassword({ plan }: Progress): string {
  return plan?.kind === 'rollback' ? 'the new password' : 'the previous password'
}

/** Returns words such as " in eu-west-1" for the current phase, unless its stage's title says it. */
export function regionSuffix({ isOneOfSeveral, stage, hookRegion }: Progress): string {
  if (stage === null) return ''
  if (isOneOfSeveral) return ` in ${hookRegion ?? formatList(stage.regions)}`
  return hookRegion && stage.regions.length > 1 ? ` in ${hookRegion}` : ''
}

/** Says that the current phase has failed or was interrupted, but not why. */
export function describeFailedPhase(progress: Progress, isCanceled: boolean): string {
  if (progress.hookRegion) {
    const outcome = isCanceled ? 'was interrupted' : 'failed'
    return `${progress.phase} ${outcome}${regionSuffix(progress)} (${phaseDuration(progress)})`
  }
  const action = phaseTitle(progress).replace(/^./, (letter) => letter.toLowerCase())
  return isCanceled ? `Interrupted while trying to ${action}` : `Failed to ${action}`
}

/** Says what the hook has done that has just succeeded, and how long it took. */
export function describeEndedHook(progress: Progress, hook: HookName): string {
  const { hookRegion } = progress
  const wereRunning = hookRegion !== undefined && keepsRunning(progress, hookRegion)
  const effects: Record<HookName, string> = {
    'before-change': 'Stopped applications',
    'after-change': wereRunning ? 'Restarted applications' : 'Started applications',
  }
  return `${effects[hook]}${regionSuffix(progress)} (${phaseDuration(progress)})`
}

/** Tells whether a Region's applications run throughout its stage, as with alternating users. */
export function keepsRunning({ plan, stage, downtimes }: Progress, region: RegionName): boolean {
  const planned = plan?.stages.flat().find((candidate) => candidate.region === region)
  const wasRunning = stage?.runningBefore.includes(region) ?? false
  return wasRunning && planned?.stops === false && !downtimes.has(region)
}

/**
 * Says that a hook is still running, with its Region's downtime, or else with its own time.
 * @param isBelowTitle whether the line stands below the hook's title, and so needn't name the hook
 */
export function describeSilentHook(progress: Progress, isBelowTitle: boolean): string {
  const { phase, hookRegion } = progress
  const text = isBelowTitle ? 'still running' : `${phase} is still running in ${hookRegion}`
  const downtime = downtimeSoFar(progress, hookRegion)
  if (downtime === null) return `${text} after ${phaseDuration(progress)}`
  // Only the hook knows whether it has stopped the applications yet.
  return `${text}, down for ${phase === 'before-change' ? 'up to ' : ''}${downtime}`
}

/**
 * Returns for how long this run has had a Region stopped, or null if it hasn't.
 * @param region by default, the Region that has been stopped the longest
 */
export function downtimeSoFar({ downtimes }: Progress, region?: RegionName): string | null {
  for (const [name, { from, to }] of downtimes) {
    if (to === undefined && name === (region ?? name)) return formatDowntime(Date.now() - from)
  }
  return null
}

/**
 * Returns a line for each Region that has accepted the logins after its restart. A Region "works"
 * only if it did so before this run stopped and started it. Any other Region may still lack keys.
 */
export function describeWorkingRegions({ targets, downtimes, plan }: Progress): string[] {
  return [...new Set(targets.map(({ region }) => region))].map((region) => {
    const { from = 0, to } = downtimes.get(region) ?? {}
    if (to === undefined) return `Logins work in ${region}`
    // A failover announces by itself that a Region works, and people move traffic on that line.
    // A record's timeline has no plan, and may be a failover's too.
    const claim =
      plan === null || plan.kind === 'failover' ? `Logins work in ${region}` : `${region} works`
    return `${claim}, after ${formatDowntime(to - from)} of downtime`
  })
}

/**
 * Returns a target's row on a terminal, such as `hsm-lgzvp3qh25w  syncUser 3 1  login verified`. It
 * has the Region and the user only if they could be others.
 */
export function targetRow(progress: Progress, target: TargetProgress, result: string): string {
  const { plan, phase } = progress
  const cells = locationCells(progress, target)
  if (plan && !progress.isOnlyUser(target.user))
    cells.push(padToWidest(userName(target.user), plan.users.map(userName)))
  // If the password works although the write has failed, the tick is only for the login.
  if (phase === 'set' && target.type !== 'accepted')
    cells.push((target.commands.join(', ') || 'no change').padEnd(COMMAND_WIDTH))
  return [...cells, result].join('  ').trimEnd()
}

/** Returns the IDs of the HSMs or clusters that these events are about, each once. */
export function distinctTargetIds(progress: Progress, events: readonly TargetEvent[]): string[] {
  return [...new Set(events.map((event) => targetIdOf(progress, event)))]
}

/** Says what lockstep is waiting for, and for how long. */
export function describeRunningWait({ what, until, usualMs, since }: RunningWait): string {
  const time =
    usualMs === undefined
      ? `${formatDuration(Date.parse(until) - Date.now())} left`
      : `${formatDuration(Date.now() - since)} of about ${formatDuration(usualMs)}`
  return `Waiting for ${what} (${time})`
}

/** Says how many keys a cluster has been sent. It names the key with `verbose`, or if it failed. */
export function describeKeyEvent(event: KeyEvent, verbose: boolean): string {
  const { region, clusterId, command, key, succeeded, position, total } = event
  const count = `${clusterId} (${region}): ${command}, ${position} of ${total}`
  if (!succeeded) return `${count}: ${key} failed`
  return verbose ? `${count}: ${key}` : count
}

/** Says that AWS has accepted the request for a new HSM. */
export function describeNewHsm({
  hsmId,
  zone,
}: Extract<RunEvent, { type: 'hsm-created' }>): string {
  return `Asked AWS to create ${hsmId} in ${zone} (CreateHsm)`
}

/** Returns the cells that say where a row's target is: its ID, its Region, or both. */
function locationCells(progress: Progress, target: TargetEvent): string[] {
  const { plan, stage, isOneOfSeveral } = progress
  if (plan === null) return [formatLocation(target)]
  const id = targetIdOf(progress, target)
  if (stage === null || (!isOneOfSeveral && stage.regions.length === 1)) return [id]
  const region = padToWidest(target.region, stage.regions)
  // With both, the row of a cluster rarely fits 80 columns.
  const isRegionEnough =
    id === target.clusterId && plan.stages.flat().every(({ clusters }) => clusters.length <= 1)
  return isRegionEnough ? [region] : [id, region]
}

function targetIdOf({ plan }: Progress, { clusterId, hsmIds }: TargetEvent): string {
  return plan && capabilitiesOf(plan.utility).target === 'HSM' ? hsmIds.join() : clusterId
}

function padToWidest(text: string, column: readonly string[]): string {
  return text.padEnd(Math.max(...column.map(({ length }) => length)))
}

function phaseDuration({ phaseStartedAt }: Progress): string {
  return formatDuration(Date.now() - phaseStartedAt)
}

/** Formats a downtime as at least one second, since "0s" would say that there was none. */
function formatDowntime(ms: number): string {
  return formatDuration(Math.max(ms, 1000))
}
