import { hasCode, type LockstepError } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import type { Step } from '../../common/operator.js'
import type { LoginGuard } from '../../regions/logins/login-guard.js'
import { servedLogins } from '../../regions/region.js'
import { refusesAnywhere } from '../plan/intent.js'
import type { Plan } from '../plan/plan.js'
import { namesOf } from '../plan/stages.js'
import type { Change, Goal } from './decide.js'
import type { HsmWriter } from './hsm-writer.js'
import type { Leases } from './leases.js'

/** A change that is under way, with all that its steps share. */
export interface Run extends Plan, Pick<Change, 'history' | 'firstAdopted' | 'worked'> {
  readonly leases: Leases
  readonly guard: LoginGuard
  /** The goals of all stages, in their order. */
  readonly stages: readonly (readonly Goal[])[]
  /** The goals of the stage that has begun last, or those of its undo. */
  goals: readonly Goal[]
  /** An undo has a writer of its own, which knows nothing of what the stage has verified. */
  writer: HsmWriter
  /** The goals, also those of an undo, whose Regions have gone through all steps. */
  readonly ended: Goal[]
  /** These two are as in `ChangeResult`. */
  readonly undone: RegionName[]
  readonly issues: LockstepError[]
}

/** Does some work, and reports it to the operator as a step. */
export async function inStep<T>({ family }: Plan, step: Step, work: () => Promise<T>): Promise<T> {
  family.operator.report({ type: 'step-started', step })
  const result = await work()
  family.operator.report({ type: 'step-ended', step })
  return result
}

/** Returns the Regions whose HSMs have accepted their applications' password, unless the run has since seen reason for doubt. */
export function workingRegions(run: Run, pause: LockstepError | null): RegionName[] {
  const verified = namesOf(run.ended.filter(({ clusters }) => clusters.length > 0))
  const doubtful = run.goals.filter(
    (goal) =>
      goal.region.state.document.changing?.stopped ||
      hasCode(pause, 'HSM_UNREACHABLE', 'CLUSTER_UNUSABLE') ||
      refusesAnywhere(goal, servedLogins(run.family.settings, goal.region)),
  )
  const unchallenged = run.worked.filter((name) => !namesOf(doubtful).includes(name))
  return [...new Set([...verified, ...unchallenged])]
}
