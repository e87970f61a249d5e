import type { Model } from './checks.js'
import {
  at,
  except,
  listed,
  type Password,
  type Request,
  type State,
  save,
  stop,
  wantedPasswords,
} from './state.js'

// What arrives after its sender has stopped waiting, and the record that stays for it.

/**
 * The model has no clock. Every `quietAt` passes as soon as nothing is on its way, since a run that
 * waits longer is only safer.
 */
export const passTime = (state: State): void => {
  if (state.sent.length + state.requests.length > 0) return
  for (const record of [state.record, ...state.journals.map((journal) => journal?.record)])
    if (record?.isQuiet === false) Object.assign(record, { isQuiet: true, unanswered: [] })
}

export const mayRemoveRecord = ({ without }: Model, { record }: State): boolean => {
  if (!record?.ended) return false
  // Otherwise a late command could land in the next rotation, or after it.
  if (without === 'keep-record') return true
  // Otherwise it could land on a skipped cluster that has been repaired since.
  if (without === 'skip-keeps-record' && record.skipped.length > 0) return true
  return record.isQuiet === true
}

/** One request of `remove-record.ts`. Any command may send it. Returns the line for a trace. */
export const removeRecord = ({ without }: Model, state: State): string => {
  const last = state.store.findLastIndex(({ pending }) => pending !== null)
  // Otherwise a kill could leave another user's pending password without a record.
  const user = without === 'record-last' ? 0 : last
  at(state.store, user).pending = null
  if (user > 0) return 'the pending password of user 2 is removed'
  state.record = null
  return 'the record is removed'
}

/** The promotion of a switch, or a further user's password, gets no answer. Its run pauses. */
export const giveUpRequest = (model: Model, state: State, machine: number, { step }: Request) => {
  const { record } = at(state.journals, machine)
  // Otherwise it could land after the switch was canceled.
  if (step === 'promote' && model.without !== 'unanswered-promotion')
    Object.assign(record, { isQuiet: false, unanswered: null })
  // Otherwise it could land after the record was removed.
  if (step === 'store' && model.without !== 'unanswered-put') record.isQuiet = false
  save(model, state, machine, true)
  stop(state, machine)
}

/** A request reaches the store. It compares only the label that moves. */
export const deliverRequest = (model: Model, state: State, index: number): string => {
  const { step, user, version, replaces } = at(state.requests.splice(index, 1), 0) as Request
  const secret = at(state.store, user)
  if (step === 'store') secret.pending ??= version
  else if (secret.current.id === replaces) {
    const isFinal = !state.record || (state.record.back && state.record.finishing)
    if (step === 'promote' && isFinal) model.violations.add('a late promotion undoes a rollback')
    if (model.scenario.alternate) secret.previous = secret.current
    secret.current = version
    const lacksIt = (hsm: number) =>
      at(state.passwords, version.user ?? user)[hsm] !== version.password
    if (answerable(state, listed(state)).some(lacksIt))
      model.violations.add("a late request makes a password current that an HSM doesn't have")
  }
  return `"${step}" lands late`
}

const answerable = (state: State, hsms: readonly number[]) =>
  except(hsms, state.record?.skipped ?? []).filter((hsm) => !state.excused[hsm])

/** Call it before a late write takes effect. No run would notice it once the outcome is final. */
export const checkLateWrite = (
  { violations }: Model,
  state: State,
  write: { readonly user: number; readonly password: Password; readonly hsms: readonly number[] },
): void => {
  const { record, store } = state
  if (record && !record.finishing) return
  const wanted = record
    ? wantedPasswords(state, record)
    : store.map(({ current }, user) => ({ user, ...current }))
  const isOther = wanted.some(
    ({ user, password }) => user === write.user && password !== write.password,
  )
  if (isOther && answerable(state, write.hsms).length > 0)
    violations.add('a late command changes an HSM after the end')
}
