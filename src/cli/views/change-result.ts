// How a change of passwords has ended, worded for the last screen and for notifications.

import { hasCode, type LockstepError } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import { summarizeUsers } from '../../core/model/hsm-user.js'
import type { Step } from '../../core/steps/step.js'
import { formatDay, formatList } from '../../core/text/format.js'
import { isRefusing } from '../../family/regions/condition.js'
import type { RegionStatus, Status } from '../../family/regions/status.js'
import { regionsWhere } from '../../family/regions/status.js'
import type { CommandResult } from '../../family/results/command-result.js'
import { exitCodeFor } from '../../family/results/command-result.js'
import { isAboutKeys } from '../../family/results/findings.js'
import type { UnfinishedChangeKind } from '../../family/state/document.js'
import { capabilitiesOf } from '../../hsm/api/capabilities.js'
import { formatTargetCount } from '../../hsm/api/target.js'
import { type ChangeResult, isChangeResult, type PlanSummary } from '../../rotation/model/change.js'
import { type Marked, problem, Table, warnings } from '../render/blocks.js'
import type { Text, Verdict } from '../render/style.js'
import { paint } from '../render/style.js'
import type { ResultView } from './command-result.js'
import { verdictOnBatch } from './command-result.js'
import { errorProblem } from './errors.js'
import { problemsOf } from './findings.js'
import { describeAddedUser } from './plan-notes.js'
import {
  CHANGE_NAMES,
  DELIBERATE_PAUSES,
  passwordCell,
  problemsOfStatus,
  ROTATIONS_WAIT,
} from './status.js'

/** How the verdict begins for each kind of change that has ended. */
const VERBS: Record<UnfinishedChangeKind, string> = {
  rotate: 'Rotated',
  rollback: 'Rolled back',
  repair: 'Set and verified',
}

/** A change that has begun, and so has a plan. */
type AppliedChange = ChangeResult & { readonly plan: PlanSummary }

/**
 * Returns the view of a password change. With `--all`, a family that was left alone may have
 * nothing but a `CommandResult`.
 * @param verb how the verdict about several families begins
 */
export function changeView(verb = 'Rotated'): ResultView<CommandResult | ChangeResult> {
  return {
    verdict: (results, count) =>
      count > 1
        ? verdictOnBatch(
            verb,
            results,
            count,
            results.filter(({ changed, error }) => changed && !error),
          )
        : verdictOnChange(results[0]),
    columns: ['Result', 'Detail'],
    cells(result) {
      const outcome = result.outcome.replaceAll('-', ' ')
      const detail = result.reason ?? (wasApplied(result) ? describeBriefly(result) : '')
      return [
        exitCodeFor(result) ? paint(result.error ? 'failed' : 'warning', outcome) : outcome,
        detail,
      ]
    },
    details(result) {
      if (!wasApplied(result)) return []
      const { outcome, status, plan } = result
      if (outcome !== 'done') return [regionsTable(result)]
      const isScheduled = status.dueAt && kindOf(plan) === 'rotate' && plan.hasApplications
      return isScheduled ? [`The next rotation is due on ${formatDay(status.dueAt)}.`] : []
    },
    firstSteps: (results) => [
      ...results.flatMap(stepsToStart),
      ...results.flatMap(stepsForAddedUsers),
    ],
    problems(result) {
      if (!isChangeResult(result)) return []
      const { outcome, error, status, findings, next } = result
      if (error) return isDeliberate(error) ? [] : [errorProblem(error, error.remedy)]
      if (outcome === 'blocked') return warnOfStopped(status)
      if (!wasApplied(result)) return []
      const holdsJobs = status.dueAt !== null && kindOf(result.plan) === 'rollback'
      const behindWarnings = status.regions.flatMap(({ region, state }) =>
        state === 'behind' ? problem('warning', `Logins in ${region} may fail until a repair`) : [],
      )
      return [
        ...problemsOf(findings, next),
        ...behindWarnings,
        ...problemsOfStatus(status),
        ...warnings(holdsJobs && ROTATIONS_WAIT),
      ]
    },
  }
}

/** Warns of the Regions that a change has left stopped, for a screen without a table of Regions. */
export function warnOfStopped({ regions }: Status): Marked[] {
  const stopped = formatList(regions.flatMap(({ region, stopped }) => (stopped ? region : [])))
  return stopped
    ? [
        problem(
          'failed',
          `Applications in ${stopped} may be down. Keep them stopped until the change is finished.`,
        ),
      ]
    : []
}

/** Returns the step to start the applications in `regionsToStartByHand`, if there are any. */
export function stepsToStart(result: CommandResult | ChangeResult): Step[] {
  const regions = formatList(regionsToStartByHand(result))
  const instruction = `Start any stopped applications of ${result.family} in ${regions}`
  return regions ? [{ instruction }] : []
}

/**
 * Returns the Regions in which a person must start applications again, for a family without hooks.
 * That person has stopped them, perhaps for an earlier run. After a pause, it leaves out the Regions
 * that have yet to change, since their applications would be in the way of a resume.
 */
export function regionsToStartByHand(result: CommandResult | ChangeResult): RegionName[] {
  if (!wasApplied(result)) return []
  const { plan, status, converged, error } = result
  const regions = status.regions
    .filter(({ condition, state }) => condition === 'works' && state !== 'behind')
    .flatMap(({ region }) => (error === null || converged.includes(region) ? region : []))
  const mayBeStopped = plan.kind === 'rollback' || plan.stages.flat().some(({ stops }) => stops)
  return plan.hooks.length === 0 && mayBeStopped ? regions : []
}

/** Returns a step for each added user whose secret a change has filled, with the date to meet. */
function stepsForAddedUsers(result: CommandResult | ChangeResult): Step[] {
  if (!wasApplied(result) || result.error) return []
  const { dueAt } = result.status
  const deadline = dueAt ? `, due on ${formatDay(dueAt)}` : ''
  return result.plan.notes
    .filter((note) => note.type === 'added-user')
    .map((note) => ({ instruction: describeAddedUser(note) + deadline }))
}

/**
 * Sums up a family's change in one cell, for a table of several families. After a pause, it
 * describes the applications of each Region.
 */
function describeBriefly(result: AppliedChange): string {
  if (result.error === null) return verdictOnChange(result).text
  return result.status.regions
    .map((region) => `${region.region}: ${applicationsCell(region, result)}`)
    .join('; ')
}

function wasApplied(result: CommandResult | ChangeResult): result is AppliedChange {
  return result.changed && 'plan' in result
}

/**
 * Returns the kind of change that a screen names. A resume is a repair, but it's named after the
 * change that it finishes.
 */
function kindOf({ kind, finishes }: PlanSummary): UnfinishedChangeKind {
  if (kind === 'rotate' || kind === 'admins') return 'rotate'
  return kind === 'rollback' ? kind : (finishes ?? 'repair')
}

/** Tells whether a person has asked for a pause, and nothing else has gone wrong. */
function isDeliberate(error: LockstepError): boolean {
  return DELIBERATE_PAUSES.includes(error.code) && error.text.details.length === 0
}

function verdictOnChange(result: CommandResult | ChangeResult): Verdict {
  const { family, outcome, reason, error, findings } = result
  if (outcome === 'not-due') return { tone: 'ok', text: `${family} isn't due: ${reason}` }
  if (!wasApplied(result))
    return {
      tone: outcome === 'blocked' ? 'warning' : 'ok',
      text: `${family} wasn't changed: ${reason}`,
    }
  if (error) return verdictOnPause(result, error)

  const { plan } = result
  const isRehearsal = plan.restartsAll && kindOf(plan) === 'repair'
  const verb = isRehearsal ? 'Rehearsed the hooks, and verified' : VERBS[kindOf(plan)]
  // A cluster doesn't count as verified if one of its HSMs was skipped, so a partial change's number
  // could be too low.
  const verified = outcome === 'partial' ? [] : verifiedTargets(result)
  const where = verified.length > 0 ? ` on ${formatTargetCount(verified)}` : ''
  const text = `${verb} the password of ${summarizeUsers(plan.users)}${where}`
  // Without their keys, applications can't work, even though the login succeeded.
  if (findings.some(isAboutKeys))
    return { tone: 'failed', text: `${text}, but applications may lack keys` }
  if (findings.length > 0) return { tone: 'warning', text: `${text}, with work left to do` }
  return outcome === 'done'
    ? { tone: 'ok', text }
    : { tone: 'warning', text: `${text}, but not everywhere` }
}

function verdictOnPause(
  { family, plan, stopped, restarted, status }: AppliedChange,
  error: LockstepError,
): Verdict {
  const paused = `Paused the ${CHANGE_NAMES[kindOf(plan)]} of ${family}`
  const down = formatList([...new Set([...stopped, ...regionsWhere(status, isRefusing)])])
  if (down && plan.hasApplications)
    return { tone: 'failed', text: `${paused}, and ${down} may be down` }
  const owing = formatList(
    status.regions.filter((region) => owesOnlyHook(region, restarted)).map(({ region }) => region),
  )
  if (owing)
    return { tone: 'failed', text: `${paused}, and after-change hasn't succeeded in ${owing}` }
  return {
    tone: 'warning',
    text: isDeliberate(error)
      ? `${paused}: ${error.code === 'INTERRUPTED' ? 'it was interrupted' : error.text.headline}`
      : paused,
  }
}

/**
 * Tells whether `after-change` has yet to succeed in a Region that isn't stopped.
 * @param restarted where it has succeeded in this run, which the state may have failed to record
 */
function owesOnlyHook(
  { region, stopped, owesAfterChange }: RegionStatus,
  restarted: AppliedChange['restarted'],
): boolean {
  return owesAfterChange && !stopped && !restarted.includes(region)
}

/**
 * Returns what this run's logins have reached: HSMs with CMU, but only clusters with CloudHSM CLI.
 */
function verifiedTargets({ plan, status }: AppliedChange): readonly string[] {
  const isByHsm = capabilitiesOf(plan.utility).target === 'HSM'
  return status.regions
    .flatMap(({ clusters }) => clusters)
    .flatMap(({ clusterId, hsms, verified }): readonly string[] => {
      if (verified === null || hsms.length === 0) return []
      return isByHsm ? verified.hsms : [clusterId]
    })
}

function regionsTable(result: AppliedChange): Table {
  const { status, plan } = result
  const rows = status.regions.map((region) => [
    region.region,
    passwordCell(region, status),
    plan.hasApplications ? applicationsCell(region, result) : '',
  ])
  return new Table(['Region', 'Password', 'Applications'], rows)
}

/** Describes a Region's applications, as far as lockstep's hooks and logins can tell. */
function applicationsCell(
  regionStatus: RegionStatus,
  { stopped, restarted, error }: AppliedChange,
): Text {
  const { region, state, condition } = regionStatus
  // With a password that the HSMs don't have, applications would lock their user.
  if (stopped.includes(region))
    return paint('failed', hasCode(error, 'HOOK_FAILED') ? 'may be stopped' : 'must stay stopped')
  if (state === 'skipped' || state === 'lost') return 'not touched'
  if (owesOnlyHook(regionStatus, restarted) && !isRefusing(condition))
    return paint('warning', 'restart unfinished')
  const hook = restarted.includes(region) ? 'restarted, ' : ''
  if (condition === 'cold') return `${hook}no HSMs`
  if (condition === 'works') return `${hook}login works`
  if (condition === 'without-keys') return paint('failed', `${hook}may lack keys`)
  if (isRefusing(condition)) return paint('failed', `${hook}login refused`)
  return paint('unknown', `${hook}login not verified`)
}
