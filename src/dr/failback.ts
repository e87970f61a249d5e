import { LockstepCommand } from '../advice/command.js'
import { type Finding, Findings } from '../advice/findings.js'
import type { Step } from '../advice/step.js'
import { checkFamily, type FamilyCheck } from '../check/check-family.js'
import { isoTime } from '../common/clock.js'
import { LockstepError, orError, withoutErrors } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import type { Families, FamilyOutcome } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { type ChangeResult, hasEnded, hasRun } from '../rotation/change.js'
import { type FamilyChange, JointChange, type JointRequest } from '../rotation/joint-change.js'
import { failbackKind } from '../rotation/kinds/failback.js'
import { noteUnseenCopy, type Recovery } from './recovery.js'

/** What `dr failback` was asked to do. */
export interface FailbackRequest extends JointRequest {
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
): Promise<FamilyOutcome<Failback>[]> {
  families.requireIncluded(request.to)
  function changeOf({ settings }: OpenFamily, skip: Skip): FamilyChange | null {
    // Only check a family that no Region returns to: it may be in the middle of a healthy rotation.
    const returning = request.to.filter((region) => settings.regions.includes(region))
    return returning.length > 0 ? { kind: failbackKind(returning), skip } : null
  }

  const joint = new JointChange(families, request)
  if (families.names.length > 1) await joint.preview(changeOf)
  await joint.confirm()
  const ends = await families.changeEach(async (family, skip) => {
    const change = changeOf(family, skip)
    return checkAfter(family, skip, change && (await joint.run(family, change)))
  })
  return withJointKeySync(ends)
}

async function checkAfter(
  family: OpenFamily,
  skip: Skip,
  change: ChangeResult | null,
): Promise<Failback> {
  const unchecked = {
    family: family.settings.name,
    error: change?.error ?? null,
    changed: change !== null && hasRun(change),
    regions: [],
    findings: [],
    caveats: [],
    change,
    next: change?.next ?? null,
    check: null,
  }
  if (change !== null && !hasEnded(change)) return { ...unchecked, outcome: change.outcome }
  // Don't let the check throw: to the caller, a thrown error means that nothing was changed.
  const check = await orError(checkFamily(family, { skip, keys: 'if-possible' }))
  if (check instanceof LockstepError) return { ...unchecked, outcome: 'partial' }

  const checkedAt = isoTime(family.clock.now())
  return {
    ...unchecked,
    outcome: check.state === 'ready' && change?.outcome !== 'partial' ? 'done' : 'partial',
    regions: check.regions.map((one) => ({ ...one, workedAt: one.works ? checkedAt : null })),
    findings: check.findings,
    caveats: caveatsOf(family, check),
    // A check says nothing about what was skipped.
    next: check.state === 'ready' ? unchecked.next : check.next,
    check,
  }
}

function caveatsOf({ settings }: OpenFamily, { state, regions, findings }: FamilyCheck): Finding[] {
  const caveats = new Findings(null)
  const lacking = findings.flatMap(({ code, severity, region }) =>
    code === 'KEYS_MISSING' && severity === 'error' && region ? region : [],
  )
  if (lacking.length > 0) {
    const message = `don't move traffic to ${formatList([...new Set(lacking)], 'or')} before the keys are there`
    caveats.note('KEYS_MISSING', message)
  }
  const unlisted = regions.filter(({ works, keys }) => works && keys === null)
  if (unlisted.length > 0) {
    const where = formatList(unlisted.map(({ region }) => region))
    const message = `keys weren't compared in ${where}, so those that were made during the outage may be missing`
    caveats.note('NOT_CHECKED', message)
  }
  for (const { region, role } of settings.members) {
    const isStarted =
      role === 'cold' &&
      regions.some((one) => one.region === region && one.hsms && one.clusters.length === 1)
    if (isStarted && state === 'ready')
      caveats.note(
        'STARTED',
        `AWS charges for the HSMs in ${region} until you delete them, as the runbook shows`,
      )
  }
  if (regions.some(({ works }) => works)) noteUnseenCopy(settings, caveats)
  return caveats.all
}

/** Families may have their keys in different Regions. This lets one `keys sync --all` copy them all. */
function withJointKeySync(ends: FamilyOutcome<Failback>[]): FamilyOutcome<Failback>[] {
  const steps = withoutErrors(ends.map(({ result }) => result)).map(({ next }) => next)
  const from = [...new Set(steps.flatMap((step) => keySyncOf(step)?.flags['from'] ?? []))].map(
    String,
  )
  return ends.map(({ family, result }) => {
    if (result instanceof LockstepError || result.next === null) return { family, result }
    const command = keySyncOf(result.next)?.withFlags({ from }) ?? result.next.command
    return { family, result: { ...result, next: { ...result.next, command } } }
  })
}

/** Returns a step's command if that is `keys sync`. */
export function keySyncOf(step: Step | null): LockstepCommand | null {
  const command = step?.command
  return command instanceof LockstepCommand && command.name === 'keys sync' ? command : null
}
