import type { Progress } from '../../src/rotation/engine/next-steps.js'
import type { Engine, Rule } from './rules.js'
import type { Scenario } from './scenarios.js'
import {
  at,
  covers,
  except,
  isOwner,
  isPromoted,
  listed,
  type Password,
  type State,
  storedPasswords,
  wantedPasswords,
} from './state.js'

/** What all parts of the model share. */
export interface Model extends Engine {
  readonly scenario: Scenario
  /** The rule that is switched off, if any. */
  readonly without: Rule | undefined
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
  // A switch or a repair that is canceled makes no claim about HSMs.
  if (back && (record.alternate || record.repair)) return
  // Before anything is stored, a start claims only that the old password is right.
  const inUse = record.alternate && !state.record?.id ? record.alternate.from : undefined
  for (const { user: wanted, password } of wantedPasswords(state, record)) {
    const user = inUse ?? wanted
    for (const target of model.scenario.targets.keys()) {
      const hsms = except(within(model, target, listed(state)), record.skipped)
      const isWrong = (hsm: number) => {
        const actual = at(at(state.passwords, user), hsm)
        // For a target that it never wrote to, a rollback claims only that it doesn't have the new
        // password.
        if (back && !record.written.includes(target)) return actual % 10 === record.id
        return actual !== password && !state.excused[hsm]
      }
      if (isClaimed(at(at(progress, target), user), hsms) && hsms.some(isWrong)) {
        model.violations.add(`${claim}: false for an HSM`)
      }
    }
  }
}

/**
 * Passwords that were set by hand, that come from a backup, or that the store never had, can't be
 * in it.
 */
const checkNothingIsForgotten = ({ scenario, violations }: Model, state: State): void => {
  const { alternate, added = [] } = scenario
  for (const [user, passwords] of state.passwords.entries()) {
    for (const [target, hsms] of scenario.targets.entries()) {
      const stored = storedPasswords(state, user, target, alternate)
      const isForgotten = (hsm: number) => {
        const password = at(passwords, hsm)
        return wasStored(scenario, user, hsm, password) && !stored.includes(password)
      }
      const existing = except(hsms, added).filter((hsm) => state.hsms[hsm] !== 'absent')
      if (existing.some(isForgotten))
        violations.add('an HSM has a password that the store has forgotten')
    }
  }
}

const wasStored = (scenario: Scenario, user: number, hsm: number, password: Password): boolean => {
  const { alternate, current = 0, passwords: atFirst = [] } = scenario
  if (password === 0) return current === 0 && (user === 0 || !alternate)
  return password !== 9 && password !== atFirst[hsm]
}

/** What must be true in every state. */
export const checkState = (model: Model, state: State): void => {
  for (const machine of [0, 1].filter((machine) => isOwner(state, machine))) {
    // It says "not confirmed yet". Otherwise a late command would make it false.
    if (at(state.journals, machine).record.mixed && model.without !== 'say-unconfirmed') continue
    checkClaim(model, state, machine, '`status` says verified', ({ verified, reached }, hsms) => {
      return verified && covers(reached, hsms.map(String))
    })
  }
  const { user = 0, password } = at(state.store, 0).current
  const locksOut = (hsm: number) =>
    at(state.passwords, user)[hsm] !== password && !state.spared.includes(hsm)
  if (model.scenario.alternate && listed(state).some(locksOut)) {
    model.violations.add("applications can't log in with the current version")
  }
  checkNothingIsForgotten(model, state)
  if (state.record || state.processes.some(Boolean)) return
  if (!state.ranHook) model.violations.add('a rotation has ended, but --after-change never ran')
  if (state.stopped.length > 0) model.violations.add('applications stay stopped after a repair')
  if (state.store.some(({ pending }) => pending))
    model.violations.add('a pending password has no record')
}
