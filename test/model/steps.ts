import type { Problem } from '../../src/common/problems/problem.js'
import {
  FINALIZE,
  type Knowledge,
  type Obstacle,
  type Step,
  type TargetStep,
} from '../../src/rotation/engine/next-steps.js'
import { checkClaim, type Model, within } from './checks.js'
import {
  at,
  covers,
  except,
  isOwner,
  isPromoted,
  keepPending,
  listed,
  type State,
  stop,
  storedPasswords,
  up,
  wantedPasswords,
} from './state.js'
import { begin, own } from './takeover.js'

/** `nextSteps` only passes errors on, so their facts don't matter here. */
const problem = (code: Problem['code']) => ({ code }) as Problem

/**
 * Lets a process do its next step, as the program's steps do it.
 * @returns the line for a trace
 */
export const step = (model: Model, state: State, machine: number, hookFails = false): string => {
  const { phase } = at(state.processes, machine)
  if (phase !== 'work' && !{ begin, own }[phase](model, state, machine)) stop(state, machine)
  const label = phase === 'work' ? work(model, state, machine, hookFails) : phase
  return `M${machine + 1} ${label}${state.processes[machine] ? '' : ', ends'}`
}

const neededOn = (model: Model, state: State, machine: number, target: number) =>
  except(
    within(model, target, at(state.processes, machine).listed),
    at(state.journals, machine).record.skipped,
  )

/**
 * The model has no pace and no `--before-change`, and takes the first of the steps that may run in
 * parallel.
 */
export const nextStep = (model: Model, state: State, machine: number): Step => {
  const { record, progress, compared } = at(state.journals, machine)
  const { waited, refreshed, keptPasswords, ranAfterHook } = at(state.processes, machine)
  const known: Knowledge = {
    record: { ...record, id: String(record.id) },
    store: state.store.map(({ pending, current }) => ({
      pending: pending !== null,
      currentFrom: String(current.id),
    })),
    targets: progress.map((users, target) => ({
      hsms: neededOn(model, state, machine, target).map(String),
      group: target,
      quorum: model.scenario.quorum === true,
      written: record.written.includes(target),
      hasSameKeys: compared.includes(target),
      error: null,
      users,
    })),
    hasUnusable: false,
    did: {
      loggedInAdmins: true,
      waited,
      refreshed,
      keptPasswords,
      ranAfterHook,
      entered: FINALIZE,
      ranBeforeHook: true,
      drained: true,
    },
  }
  return at(model.nextSteps(known), 0)
}

const work = (model: Model, state: State, machine: number, hookFails: boolean): string => {
  const process = at(state.processes, machine)
  const { record } = at(state.journals, machine)
  const next = nextStep(model, state, machine)
  const label = `${next.step}${'target' in next ? ` ${'AB'[next.target]}` : ''}${'user' in next && next.user ? ' user 2' : ''}`
  const secret = at(state.store, 'user' in next && !record.alternate ? next.user : 0)

  if (next.step === 'pause' && record.back && isOwner(state, machine))
    checkPause(model, state, machine, next.obstacles)

  // This machine slept and another one took over: the record is read before each step that changes
  // something.
  const readsRecord =
    !['wait', 'login', 'compareKeys', 'refresh'].includes(next.step) && model.without !== 'owner'
  if (next.step === 'pause' || (readsRecord && !isOwner(state, machine))) stop(state, machine)
  else if (next.step === 'wait') process.waited = state.sent.length === 0
  else if (next.step === 'store') {
    secret.pending = {
      id: record.id,
      password: record.repeat ? secret.current.password : record.id,
    }
  } else if ('target' in next) {
    if (record.finishing)
      model.violations.add('after a failed hook, more than the hook is repeated')
    const isChanged = record.alternate
      ? isPromoted(state, record.id)
      : record.written.includes(next.target)
    if (record.back && !isChanged && isOwner(state, machine))
      model.violations.add('a rollback needs an unchanged target')
    const { password } = at(wantedPasswords(state, record), record.alternate ? 0 : next.user)
    const journal = at(state.journals, machine)
    journal.compared = except(journal.compared, [next.target])
    if (next.step === 'compareKeys') compareKeys(model, state, machine, next)
    else if (next.step === 'login') login(model, state, machine, next, password ?? -1)
    else send(model, state, machine, next, password ?? -1)
  } else if (next.step === 'refresh') {
    process.refreshed = String(process.listed) === String(listed(state))
    Object.assign(process, { listed: listed(state), session: up(state) })
  } else if (next.step === 'keep') keep(model, state, machine)
  else if (next.step === 'promote') {
    if (record.repeat) model.violations.add('the previous password is lost')
    if (!isPromoted(state, record.id))
      checkClaim(model, state, machine, 'the new password can become current')
    if (!state.keysAreShared)
      model.violations.add("applications move to a user that can't use their keys")
    if (record.alternate) secret.previous = secret.current
    secret.current = { ...(secret.pending ?? secret.current) }
  } else if (next.step === 'revert' && secret.previous) {
    checkClaim(model, state, machine, 'the former user can become current')
    Object.assign(secret, { current: secret.previous, previous: secret.current })
  } else if (next.step === 'runAfterHook' && hookFails && state.record) {
    state.record.finishing = true
    stop(state, machine)
  } else if (next.step === 'runAfterHook') process.ranAfterHook = state.ranHook = true
  else if (next.step === 'discard') {
    if (next.user === 0) checkClaim(model, state, machine, '"completed" or "rolled back"')
    secret.pending = null
    if (record.alternate && isPromoted(state, record.id))
      secret.current.ending = { ...record, owner: -1, written: [] }
    for (const hsm of record.skipped) state.excused[hsm] = true
    if (next.user === 0) state.record = state.processes[machine] = null
  }
  return label
}

const checkPause = (
  model: Model,
  state: State,
  machine: number,
  obstacles: readonly Obstacle[],
): void => {
  for (const { user, target, reason } of obstacles) {
    const hasOld = (hsm: number) =>
      at(state.passwords, user)[hsm] === at(state.store, user).current.password
    const isInUse = typeof reason !== 'string' && reason.code === 'USER_LOGGED_IN'
    if (isInUse && neededOn(model, state, machine, target).every(hasOld)) {
      model.violations.add('a rollback stops an application that has the old password')
    }
  }
}

/** As `keepUnverified` of the program. */
const keep = (model: Model, state: State, machine: number): void => {
  const { record } = at(state.journals, machine)
  const { back, alternate, written, skipped } = record
  const isCanceled = back && alternate !== null && !isPromoted(state, record.id)
  for (const { user } of wantedPasswords(state, record)) {
    for (const [target, hsms] of model.scenario.targets.entries()) {
      const isSkipped = hsms.some((hsm) => skipped.includes(hsm))
      const isWritten = written.includes(target)
      if (isCanceled) {
        if (isWritten) keepPending(state, record, alternate.to, target)
      } else if (!isSkipped) {
        if (!back || alternate || isWritten) at(state.kept, user)[target] = []
      } else if (!back || (!alternate && isWritten)) keepPending(state, record, user, target)
    }
  }
  at(state.processes, machine).keptPasswords = true
}

const compareKeys = (
  model: Model,
  state: State,
  machine: number,
  { user, target }: TargetStep,
): void => {
  const { progress, compared } = at(state.journals, machine)
  const answers = covers(up(state), neededOn(model, state, machine, target))
  if (answers && state.keysAreShared) compared.push(target)
  else
    at(at(progress, target), user).error = problem(
      answers ? 'KEYS_NOT_SHARED' : 'HSM_NOT_RESPONDING',
    )
}

const send = (
  model: Model,
  state: State,
  machine: number,
  { user, target }: TargetStep,
  password: number,
): void => {
  const process = at(state.processes, machine)
  const { record, progress } = at(state.journals, machine)
  const needed = (on: number) => neededOn(model, state, machine, on)

  const isSet = within(model, target, listed(state)).every(
    (hsm) => at(state.passwords, user)[hsm] === password,
  )
  if (model.scenario.quorum && isSet && covers(up(state), needed(target))) {
    model.violations.add('approvers sign for a password that is already set')
  }
  if (record.alternate && record.back && isSet && covers(up(state), needed(target))) {
    model.violations.add('a switch back writes a password that is already set')
  }
  const isOpen = (users: (typeof progress)[number], on: number) =>
    needed(on).length > 0 &&
    wantedPasswords(state, record).some(({ user }) => !at(users, user).verified)
  if (!record.back && progress.slice(0, target).some(isOpen)) {
    model.violations.add('a group is written before the one before it is verified')
  }

  // The journal entry and the target in the record are both written before the command is sent.
  Object.assign(at(at(progress, target), user), { reached: [], verified: false })
  if (!record.written.includes(target)) record.written.push(target)
  if (state.record?.owner === machine && model.without !== 'written')
    state.record.written = [...record.written]
  state.sent.push({ machine, user, target, password, hsms: within(model, target, process.session) })
  process.busy = true
}

const login = (
  model: Model,
  state: State,
  machine: number,
  { user, target }: TargetStep,
  password: number,
): void => {
  const progress = at(at(at(state.journals, machine).progress, target), user)
  const needed = neededOn(model, state, machine, target)
  const hsms = within(model, target, up(state))
  const wasSet = covers(progress.reached, needed.map(String))
  const accepts = (hsm: number) => at(state.passwords, user)[hsm] === password

  const followsWrite = progress.failure !== null && !progress.checkedFailure
  if (followsWrite) progress.checkedFailure = true

  // `user list` shows a locked user, and a write unlocks it.
  if (hsms.some((hsm) => state.locked[hsm]))
    Object.assign(progress, { reached: [], verified: false, needsWrite: true })
  else if (!covers(hsms, needed)) progress.error = problem('HSM_NOT_RESPONDING')
  else if (model.scenario.loginChecksOneHsm ? accepts(at(hsms, 0)) : hsms.every(accepts)) {
    Object.assign(progress, {
      reached: wasSet ? progress.reached : hsms.map(String),
      verified: true,
    })
    // An HSM that was added before this login is found by `refresh`, which comes after it.
    const answerable = [...progress.reached.map(Number), ...(model.scenario.added ?? [])]
    if (isOwner(state, machine)) for (const hsm of answerable) state.excused[hsm] = false
  } else {
    if (progress.needsWrite && !followsWrite)
      model.violations.add('two logins are refused without a write between them')
    Object.assign(progress, { reached: [], verified: false, needsWrite: true, refused: wasSet })
  }
}

export type Arrival =
  | 'works'
  | 'is lost'
  | 'is refused, but the first HSM takes it'
  | 'works, no answer'
  | 'works, a silent HSM returns'
  | 'lands late'

/** A write that was sent reaches the HSMs, or doesn't. Returns the line for a trace. */
export const deliverWrite = (
  model: Model,
  state: State,
  index: number,
  arrival: Arrival,
): string => {
  const { machine, user, target, password, hsms } = at(state.sent.splice(index, 1), 0)
  const isPartial = arrival.startsWith('is refused')
  const isRefused = model.scenario.refuses === password
  const inUse = user === 0 && state.inUse[target]
  if (!storedPasswords(state, user, target, model.scenario.alternate).includes(password)) {
    model.violations.add("an HSM can get a password that isn't in the store")
  }
  const answering = () => hsms.filter((hsm) => state.hsms[hsm] === 'up')
  let changing = arrival === 'is lost' || isRefused || inUse ? [] : answering()
  if (isPartial) changing = answering().slice(0, 1)
  for (const hsm of changing) {
    at(state.passwords, user)[hsm] = password
    state.locked[hsm] = false
  }
  const isPlainRefusal = !isPartial && (isRefused || inUse)
  const label = `"${'AB'[target]} := P${password}" ${isPlainRefusal ? `is refused${inUse ? ', in use' : ''}` : arrival}`
  if (machine === null) return label

  const process = at(state.processes, machine)
  const progress = at(at(at(state.journals, machine).progress, target), user)
  const needed = neededOn(model, state, machine, target)
  const returns = arrival.includes('returns')
  if (returns) for (const hsm of hsms) if (state.hsms[hsm] === 'silent') state.hsms[hsm] = 'up'
  if (arrival !== 'works') state.faults--
  process.busy = false
  // The utility reports success although an HSM was silent. A login that verifies only one HSM
  // would miss that.
  const reached = model.without === 'hsm-info' ? needed : answering()

  if (isPartial || isPlainRefusal) {
    progress.failure = problem(inUse ? 'USER_LOGGED_IN' : 'CHANGE_FAILED')
    // The refusal is believed: the rollback would leave out a target on which an HSM has the new
    // password.
    if (model.without === 'failed-write') forgetWrite(state, machine, target)
    return label
  }
  progress.needsWrite = false
  if ((arrival === 'works' || returns) && covers(reached, needed))
    progress.reached = reached.map(String)
  else if (!covers(up(state), needed)) progress.error = problem('HSM_NOT_RESPONDING')
  else process.session = up(state)
  return label
}

const forgetWrite = (state: State, machine: number, target: number): void => {
  for (const record of [state.record, at(state.journals, machine).record]) {
    if (record) record.written = except(record.written, [target])
  }
}
