import type { Step } from '../../common/operator.js'
import type { LoginGuard } from '../../regions/logins/login-guard.js'
import type { Plan } from '../plan/plan.js'
import type { Change, Goal } from './decide.js'
import type { HsmWriter } from './hsm-writer.js'
import type { Leases } from './leases.js'

/** A change that is under way, with all that its steps share. */
export interface Run extends Plan, Change {
  readonly leases: Leases
  readonly guard: LoginGuard
  readonly writer: HsmWriter
  /** The goals whose Regions serve their passwords, and have had their `after-change`. */
  reached: readonly Goal[]
}

/** Does some work, and reports it to the operator as a step. */
export async function inStep<T>({ family }: Plan, step: Step, work: () => Promise<T>): Promise<T> {
  family.operator.report({ type: 'step-started', step })
  const result = await work()
  family.operator.report({ type: 'step-ended', step })
  return result
}
