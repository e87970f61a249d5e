import type { nextSteps, Progress } from '../../src/rotation/next-steps.js'
import type { Scenario } from './scenarios.js'
import { at, covers, except, isOwner, isPromoted, listed, type State } from './state.js'

/** What all parts of the model share. */
export interface Model {
  readonly scenario: Scenario
  readonly nextSteps: typeof nextSteps
  /** The rule of the model's own steps that is switched off, if any. */
  readonly without: string | undefined
  readonly violations: Set<string>
}

export const within = ({ scenario }: Model, target: number, hsms: readonly number[]) =>
  hsms.filter((hsm) => at(scenario.targets, target).includes(hsm))

/** Checks a machine's claim that every HSM has the right password. */
export const checkClaim = (
  model: Model,
  state: State,
  machine: number,
  claim: string,
  isClaimed = (_progress: Progress, _hsms: readonly number[]) => true,
): void => {
  const { record, progress } = at(state.journals, machine)
  const back = record.back && !isPromoted(state, record.id)
  for (const [user, { pending, current }] of state.store.entries()) {
    for (const target of model.scenario.targets.keys()) {
      const hsms = except(within(model, target, listed(state)), record.skipped)
      const { password } = back ? current : (pending ?? current)
      const isWrong = (hsm: number) => {
        const actual = at(at(state.passwords, user), hsm)
        // For a target that it never wrote to, a rollback claims only that it doesn't have the new password.
        if (back && !record.written.includes(target)) return !record.repeat && actual % 10 === record.id
        return actual !== password && !state.excused[hsm]
      }
      if (isClaimed(at(at(progress, target), user), hsms) && hsms.some(isWrong)) {
        model.violations.add(`${claim}: false for an HSM`)
      }
    }
  }
}

/** What must be true in every state. */
export const checkState = (model: Model, state: State): void => {
  for (const machine of [0, 1].filter((machine) => isOwner(state, machine))) {
    checkClaim(model, state, machine, '`status` says verified', ({ verified, reached }, hsms) => {
      return verified && covers(reached, hsms.map(String))
    })
  }
  if (state.record || state.processes.some(Boolean)) return
  if (!state.ranHook) model.violations.add('a rotation has ended, but --after-change never ran')
  if (state.store.some(({ pending }) => pending)) model.violations.add('a pending password has no record')
}
