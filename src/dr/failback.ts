import { LockstepCommand } from '../advice/command.js'
import { endingOf, Failure } from '../advice/ending.js'
import { type Finding, Findings, mergeFindings } from '../advice/findings.js'
import type { Step } from '../advice/step.js'
import { checkFamily, type FamilyCheck } from '../check/check-family.js'
import { isoTime } from '../common/clock.js'
import { LockstepError, orError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import type { Families } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import type { ChangeRequest, ChangeResult } from '../rotation/change.js'
import { applyInTurn, confirmJointly, planJointly } from '../rotation/joint-plan.js'
import { failbackKind } from '../rotation/kinds/failback.js'
import { planChange } from '../rotation/run-change.js'
import { noteUnseenCopy, type Recovery } from './recovery.js'

/** What `dr failback` was asked to do. */
export interface FailbackRequest extends ChangeRequest {
  /** The Regions that have returned. */
  readonly to: readonly RegionName[]
}

/**
 * The result of a failback. The outcome is `done` only if the final check finds the family ready.
 */
export interface Failback extends Recovery {
  /** Null if the repair didn't run to its end, or if a signal interrupted the check. */
  readonly check: FamilyCheck | null
}

/**
 * Repairs the returning Regions, and those that are cold or down, and then checks the family. Every
 * other Region is left alone, since it may have all the traffic. The check compares keys if the
 * utility can list them, because a Region that was away lacks the keys that were created meanwhile.
 * @throws {LockstepError} `USAGE` if no family has a Region of `to`, or if `--skip` names it too
 */
export async function failBack(
  families: Families,
  request: FailbackRequest,
): Promise<(Failback | Failure)[]> {
  families.requireIncluded(request.to)
  const joint = await planJointly(families, async (family, skip) => {
    // Only check a family that no Region returns to: it may be in the middle of a healthy rotation.
    const returning = request.to.filter((region) => family.settings.regions.includes(region))
    if (returning.length === 0) return null
    return planChange(family, failbackKind(returning), { ...request, skip })
  })
  const isConfirmed = await confirmJointly(joint, request)
  const ends = await families.changeEach(async (family, skip) =>
    checkAfter(family, skip, await applyInTurn(joint, family, isConfirmed)),
  )
  return withJointKeySync(ends.map(endingOf))
}

async function checkAfter(
  family: OpenFamily,
  skip: Skip,
  change: ChangeResult | null,
): Promise<Failback> {
  const unchecked = {
    family: family.settings.name,
    error: change?.error ?? null,
    changed: change?.changed ?? false,
    regions: [],
    findings: [],
    change,
    next: change?.next ?? null,
    delivery: change?.delivery,
    check: null,
  }
  if (change && (change.error || !change.changed)) return { ...unchecked, outcome: change.outcome }
  // Don't let the check throw: to the caller, a thrown error means that nothing was changed.
  const check = await orError(checkFamily(family, { skip }))
  if (check instanceof LockstepError) return { ...unchecked, outcome: 'partial' }

  const checkedAt = isoTime(family.clock.now())
  return {
    ...unchecked,
    outcome: check.state === 'ready' && change?.outcome !== 'partial' ? 'done' : 'partial',
    regions: check.regions.map((one) => ({ ...one, workedAt: one.works ? checkedAt : null })),
    findings: [...mergeFindings([change ?? unchecked, check]), ...notesOn(family, check)],
    // A check says nothing about what was skipped.
    next: check.state === 'ready' ? unchecked.next : check.next,
    check,
  }
}

function notesOn({ settings }: OpenFamily, { state, regions, findings }: FamilyCheck): Finding[] {
  const notes = new Findings(null)
  const lacking = findings.flatMap(({ code, severity, region }) =>
    code === 'KEYS_MISSING' && severity === 'error' && region ? region : [],
  )
  if (lacking.length > 0) {
    const message = `don't move traffic to ${formatList([...new Set(lacking)], 'or')} before the keys are there`
    notes.note('KEYS_MISSING', message)
  }
  const unlisted = regions.filter(({ works, keys }) => works && keys === null)
  if (unlisted.length > 0) {
    const where = formatList(unlisted.map(({ region }) => region))
    const message = `keys weren't compared in ${where}, so those that were made during the outage may be missing`
    notes.note('NOT_CHECKED', message)
  }
  for (const { region, role } of settings.members) {
    const isStarted =
      role === 'cold' &&
      regions.some((one) => one.region === region && one.hsms && one.clusters.length === 1)
    if (isStarted && state === 'ready')
      notes.note(
        'STARTED',
        `AWS charges for the HSMs in ${region} until you delete them, as the runbook shows`,
      )
  }
  if (regions.some(({ works }) => works)) noteUnseenCopy(settings, notes)
  return notes.all
}

/** Families may have their keys in different Regions. This lets one `keys sync --all` copy them all. */
function withJointKeySync(endings: (Failback | Failure)[]): (Failback | Failure)[] {
  const sources = endings.flatMap(({ next }) => keySyncOf(next)?.flags['from'] ?? [])
  const from = [...new Set(sources)].map(String)
  return endings.map((one) => {
    const command = keySyncOf(one.next)?.withFlags({ from })
    if (one instanceof Failure || one.next === null || command === undefined) return one
    return { ...one, next: { ...one.next, command } }
  })
}

/** Returns a step's command if that is `keys sync`. */
export function keySyncOf(step: Step | null): LockstepCommand | null {
  const command = step?.command
  return command instanceof LockstepCommand && command.name === 'keys sync' ? command : null
}
