import type { Problem } from '../../src/common/problems/problem.js'
import {
  FINALIZE,
  type Knowledge,
  type Obstacle,
  type Progress,
  type Step,
  type TargetStep,
} from '../../src/rotation/engine/next-steps.js'
import { checkClaim, type Model, within } from './checks.js'
import { checkLateWrite } from './late.js'
import {
  at,
  type Command,
  covers,
  except,
  isOwner,
  isPromoted,
  keepPending,
  listed,
  type ModelRecord,
  newProgress,
  type Request,
  type State,
  save,
  stop,
  storedPasswords,
  up,
  type Version,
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
 * The model has no pace, and `--before-change` only in a repair. It takes the first of the steps
 * that may run in parallel.
 */
export const nextStep = (model: Model, state: State, machine: number): Step => {
  const { record, progress, compared } = at(state.journals, machine)
  const { readBack, refreshed, keptPasswords, ranAfterHook } = at(state.processes, machine)
  const { ranBeforeHook } = at(state.processes, machine)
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
      hasDowntime: record.downtime.includes(target),
      hasSameKeys: compared.includes(target),
      error: null,
      users,
    })),
    hasUnusable: false,
    did: {
      loggedInAdmins: true,
      readBack: readBack || !model.scenario.replica,
      refreshed,
      keptPasswords,
      ranAfterHook,
      entered: FINALIZE,
      ranBeforeHook: ranBeforeHook || !record.repair,
      drained: true,
    },
  }
  return at(model.nextSteps(known), 0)
}

/** The steps that change nothing, so the program doesn't read the record before them. */
const READING_STEPS: readonly Step['step'][] = ['readBack', 'login', 'compareKeys', 'refresh']

const work = (model: Model, state: State, machine: number, hookFails: boolean): string => {
  const next = nextStep(model, state, machine)
  const checksOwner = !READING_STEPS.includes(next.step) && model.without !== 'owner'
  // This machine slept, and another one took over.
  if (checksOwner && !isOwner(state, machine)) stop(state, machine)
  else if (next.step === 'runAfterHook' && hookFails && state.record) {
    save(model, state, machine, true)
    stop(state, machine)
  } else doStep(model, state, machine, next)
  return labelOf(next)
}

const labelOf = (next: Step): string => {
  const target = 'target' in next ? ` ${'AB'[next.target]}` : ''
  const user = 'user' in next && next.user > 0 ? ' user 2' : ''
  return `${next.step}${target}${user}`
}

const doStep = (model: Model, state: State, machine: number, next: Step): void => {
  const process = at(state.processes, machine)
  const { record } = at(state.journals, machine)
  switch (next.step) {
    case 'store':
      secretOf(state, record, next.user).pending = newPending(state, record, next.user)
      break
    case 'readBack':
      state.replicated = state.store.map(({ pending }) => pending?.password ?? null)
      process.readBack = true
      break
    case 'setPassword':
    case 'login':
    case 'drain':
    case 'compareKeys':
      doTargetStep(model, state, machine, next)
      break
    case 'refresh':
      process.refreshed = String(process.listed) === String(listed(state))
      process.listed = listed(state)
      process.session = up(state)
      break
    case 'pause':
      if (record.back && isOwner(state, machine)) checkPause(model, state, machine, next.obstacles)
      if (record.repair) checkRepairPause(model, state, machine, next.obstacles)
      if (isOwner(state, machine)) save(model, state, machine, true)
      stop(state, machine)
      break
    case 'runBeforeHook':
      stopApplications(model, state, machine)
      break
    case 'confirm':
      confirm(model, state, machine)
      break
    case 'decide':
      decide(model, state, machine)
      break
    case 'keep':
      keep(model, state, machine)
      break
    case 'promote':
      promote(model, state, machine, next.user)
      break
    case 'revert':
      revert(model, state, machine)
      break
    case 'runAfterHook':
      process.ranAfterHook = true
      state.ranHook = true
      state.stopped = except(state.stopped, record.downtime)
      break
    case 'end':
      end(model, state, machine)
      break
  }
}

const newPending = (state: State, record: ModelRecord, user: number): Version => ({
  id: record.id,
  password: record.repair ? secretOf(state, record, user).current.password : record.id,
})

/** The request to the store that a process would send next, if any. */
export const nextRequest = (model: Model, state: State, machine: number): Request | null => {
  if (at(state.processes, machine).phase !== 'work' || !isOwner(state, machine)) return null
  const next = nextStep(model, state, machine)
  if (next.step !== 'store' && next.step !== 'promote' && next.step !== 'revert') return null
  const user = 'user' in next ? next.user : 0
  const { pending, current, previous } = at(state.store, user)
  const store = newPending(state, at(state.journals, machine).record, user)
  const version = { store, promote: pending, revert: previous }[next.step]
  return version ? { step: next.step, user, version: { ...version }, replaces: current.id } : null
}

/** As `confirm` of the program. Until `quietAt`, it only writes that it waits. */
const confirm = (model: Model, state: State, machine: number): void => {
  const { record, progress } = at(state.journals, machine)
  record.mixed = !record.isQuiet
  save(model, state, machine, record.mixed)
  if (record.mixed) return
  at(state.processes, machine).refreshed = false
  for (const ofUser of progress.flat()) {
    // Otherwise a login would miss the one HSM that a late command has reached.
    if (model.without === 'set-again') ofUser.verified = false
    else Object.assign(ofUser, newProgress(false))
  }
}

const decide = (model: Model, state: State, machine: number): void => {
  checkClaim(model, state, machine, 'the outcome can become final')
  at(state.journals, machine).record.finishing = true
  save(model, state, machine)
}

const stopApplications = (model: Model, state: State, machine: number): void => {
  const { downtime } = at(state.journals, machine).record
  if (downtime.length === 0) model.violations.add('a repair runs a hook that no cluster needs')
  at(state.processes, machine).ranBeforeHook = true
  if (!model.scenario.hooks) return
  state.stopped = [...new Set([...state.stopped, ...downtime])].sort()
  for (const target of downtime) state.inUse[target] = false
}

const checkRepairPause = (
  model: Model,
  state: State,
  machine: number,
  obstacles: readonly Obstacle[],
): void => {
  const { record, progress } = at(state.journals, machine)
  for (const [target, users] of progress.entries()) {
    const isBlocked = obstacles.some((obstacle) => obstacle.target === target)
    const isDone = wantedPasswords(state, record).every(({ user }) => at(users, user).verified)
    if (!isBlocked && !isDone && neededOn(model, state, machine, target).length > 0)
      model.violations.add('a repair pauses before it has tried every cluster')
  }
}

/** As `markRefused` of the program. */
const addDowntime = (model: Model, state: State, machine: number, next: TargetStep): void => {
  const { record, progress } = at(state.journals, machine)
  if (!record.repair || record.downtime.includes(next.target) || !isOwner(state, machine)) return
  record.downtime = [...record.downtime, next.target].sort()
  save(model, state, machine)
  if (!model.scenario.hooks) return
  at(state.processes, machine).ranBeforeHook = false
  at(at(progress, next.target), next.user).failure = null
}

const secretOf = ({ store }: State, { alternate }: ModelRecord, user: number) =>
  at(store, alternate ? 0 : user)

const doTargetStep = (model: Model, state: State, machine: number, next: TargetStep): void => {
  const journal = at(state.journals, machine)
  const { record } = journal
  if (record.finishing) model.violations.add('an HSM is needed after the outcome is final')
  if (record.repair && record.back) model.violations.add('a canceled repair needs an HSM')
  const isChanged = record.alternate
    ? isPromoted(state, record.id)
    : record.written.includes(next.target)
  if (record.back && !isChanged && isOwner(state, machine))
    model.violations.add('a rollback needs an unchanged target')

  const wanted = at(wantedPasswords(state, record), record.alternate ? 0 : next.user)
  const password = wanted.password ?? -1
  journal.compared = except(journal.compared, [next.target])
  if (next.step === 'compareKeys') compareKeys(model, state, machine, next)
  else if (next.step === 'login') login(model, state, machine, next, password)
  else send(model, state, machine, next, password)
}

const promote = (model: Model, state: State, machine: number, user: number): void => {
  const { record } = at(state.journals, machine)
  const secret = secretOf(state, record, user)
  if (record.repair) model.violations.add('the previous password is lost')
  if (!isPromoted(state, record.id))
    checkClaim(model, state, machine, 'the new password can become current')
  if (!state.keysAreShared)
    model.violations.add("applications move to a user that can't use their keys")
  if (record.alternate) secret.previous = secret.current
  secret.current = { ...(secret.pending ?? secret.current) }
}

const revert = (model: Model, state: State, machine: number): void => {
  const secret = at(state.store, 0)
  const { current, previous } = secret
  if (!previous) return
  checkClaim(model, state, machine, 'the former user can become current')
  secret.current = previous
  secret.previous = current
}

const end = (model: Model, state: State, machine: number): void => {
  const { record } = at(state.journals, machine)
  checkClaim(model, state, machine, '"completed" or "rolled back"')
  if (record.alternate && isPromoted(state, record.id))
    at(state.store, 0).current.ending = {
      ...record,
      owner: -1,
      written: [],
      isQuiet: true,
      unanswered: [],
    }
  for (const hsm of record.skipped) state.excused[hsm] = true
  record.ended = true
  save(model, state, machine, true)
  stop(state, machine)
}

const checkPause = (
  model: Model,
  state: State,
  machine: number,
  obstacles: readonly Obstacle[],
): void => {
  // That write may have come after the last login. The next rollback sees it.
  if (at(state.journals, machine).isDisturbed) return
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
  const isCanceled = back && (alternate !== null || record.repair) && !isPromoted(state, record.id)
  const movesLabel = !back && !record.repair
  const changes = !back || alternate === null
  const keepOn = (user: number, target: number, isSkipped: boolean) => {
    const isWritten = written.includes(target)
    if (isCanceled) {
      if (isWritten) keepPending(state, record, alternate?.to ?? user, target)
      return
    }
    const isVerified = !isSkipped && (!back || alternate !== null || isWritten)
    const isInDoubt = isSkipped && (movesLabel || (isWritten && changes))
    if (isVerified) at(state.kept, user)[target] = []
    if (isInDoubt) keepPending(state, record, user, target)
  }
  for (const { user } of wantedPasswords(state, record)) {
    for (const [target, hsms] of model.scenario.targets.entries()) {
      const isSkipped = hsms.some((hsm) => skipped.includes(hsm))
      keepOn(user, target, isSkipped)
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

const markUnknown = (progress: Progress): void => {
  progress.reached = []
  progress.verified = false
}

const markNotSet = (progress: Progress): void => {
  markUnknown(progress)
  progress.needsWrite = true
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

  // A late command can set it after a login was refused. No rule can help that.
  const isSet =
    !at(at(progress, target), user).needsWrite &&
    within(model, target, listed(state)).every((hsm) => at(state.passwords, user)[hsm] === password)
  if (model.scenario.quorum && !record.repair && isSet && covers(up(state), needed(target))) {
    model.violations.add('approvers sign for a password that is already set')
  }
  if (record.alternate && record.back && isSet && covers(up(state), needed(target))) {
    model.violations.add('a switch back writes a password that is already set')
  }
  const isOpen = (users: (typeof progress)[number], on: number) =>
    needed(on).length > 0 &&
    wantedPasswords(state, record).some(({ user }) => !at(users, user).verified)
  if (!record.back && !record.repair && progress.slice(0, target).some(isOpen)) {
    model.violations.add('a group is written before the one before it is verified')
  }

  if (model.scenario.replica && !record.back && !state.replicated.includes(password))
    model.violations.add("an HSM gets a new password that the replica doesn't have")

  // The journal entry and the target in the record are both written before the command is sent.
  markUnknown(at(at(progress, target), user))
  record.written = [...new Set([...record.written, target])].sort()
  if (isOwner(state, machine) && !state.record?.written.includes(target))
    save(model, state, machine)
  const isSync = model.scenario.cmu === true && target > 0 && !record.back && !process.synced
  process.synced ||= isSync
  // Otherwise `syncUser` could spread a replaced password to a target for which it isn't kept.
  if (isSync && record.mixed && model.without !== 'keep-spread') keepSpread(state, user, target)
  const hsms = within(model, target, process.session)
  state.sent.push({ machine, user, target, password, hsms, isSync })
  process.busy = true
}

/** As `keepSpread` of the program. */
const keepSpread = (state: State, user: number, target: number): void => {
  const rows = at(state.kept, user)
  rows[target] = [...new Set([...at(rows, target), ...at(rows, 0)])].sort()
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
  if (hsms.some((hsm) => state.locked[hsm])) {
    markNotSet(progress)
    return
  }
  if (!covers(hsms, needed)) {
    progress.error = problem('HSM_NOT_RESPONDING')
    return
  }
  const isAccepted = model.scenario.loginChecksOneHsm ? accepts(at(hsms, 0)) : hsms.every(accepts)
  if (!isAccepted) {
    if (progress.needsWrite && !followsWrite)
      model.violations.add('two logins are refused without a write between them')
    markNotSet(progress)
    progress.refused = wasSet
    if (!wasSet) addDowntime(model, state, machine, { step: 'login', user, target })
    return
  }

  if (!wasSet) progress.reached = hsms.map(String)
  progress.verified = true
  if (!isOwner(state, machine)) return
  // An HSM that was added before this login is found by `refresh`, which comes after it.
  const answerable = [...progress.reached.map(Number), ...(model.scenario.added ?? [])]
  for (const hsm of answerable) state.excused[hsm] = false
}

export type Arrival =
  | 'works'
  | 'is lost'
  | 'is refused, but the first HSM takes it'
  | 'works, no answer'
  | 'works, a silent HSM returns'
  | 'lands late'
  | 'lands late on the last HSM'

/** A write that was sent reaches the HSMs, or doesn't. Returns the line for a trace. */
export const deliverWrite = (
  model: Model,
  state: State,
  index: number,
  arrival: Arrival,
): string => {
  const command = arrive(model, state, at(state.sent.splice(index, 1), 0), arrival)
  const { machine, user, target, password } = command
  const isPartial = arrival === 'is refused, but the first HSM takes it'
  const inUse = user === 0 && state.inUse[target] === true
  const isRefused = !isPartial && (inUse || model.scenario.refuses === password)

  const hsms = answering(state, command)
  if (isPartial) takeWrite(state, command, hsms.slice(0, 1))
  else if (!isRefused && arrival !== 'is lost') takeWrite(state, command, hsms)

  const refusal = inUse ? 'is refused, in use' : 'is refused'
  const label = `"${'AB'[target]} := P${password}" ${isRefused ? refusal : arrival}`
  if (machine === null) return label

  if (arrival === 'works, a silent HSM returns') returnSilentHsms(state, command)
  if (arrival !== 'works') state.faults--
  at(state.processes, machine).busy = false
  if (isPartial || isRefused) noteRefusal(model, state, machine, command, inUse)
  else noteAnswer(model, state, machine, command, arrival)
  return label
}

/** What a write is by the time that it arrives. */
const arrive = (model: Model, state: State, sent: Command, arrival: Arrival): Command => {
  const { user, target, isSync } = sent
  if (!storedPasswords(state, user, target, model.scenario.alternate).includes(sent.password))
    model.violations.add("an HSM can get a password that isn't in the store")
  const password = isSync ? at(at(state.passwords, user), 0) : sent.password
  const hsms = arrival === 'lands late on the last HSM' ? sent.hsms.slice(-1) : sent.hsms
  const command = { ...sent, password, hsms }
  const owner = state.journals[state.record?.owner ?? -1]
  const hasFailure = owner?.progress[target]?.[user]?.checkedFailure
  if (owner && hasFailure && sent.machine !== state.record?.owner) owner.isDisturbed = true
  if (arrival.startsWith('lands late')) checkLateWrite(model, state, command)
  return command
}

/** A run stops waiting for the answer to its write, which may still land. */
export const giveUp = (model: Model, state: State, index: number): string => {
  const command = at(state.sent, index)
  const machine = command.machine as number
  const { record } = at(state.journals, machine)
  const earlier = record.isQuiet ? [] : record.unanswered
  record.unanswered = earlier && [...new Set([...earlier, command.target])].sort()
  record.isQuiet = false
  // Otherwise it could spread what a person sets on its source after the end.
  if (command.isSync && model.without !== 'unanswered-sync') record.mixed = true
  at(state.processes, machine).busy = false
  noteAnswer(model, state, machine, command, 'is lost')
  command.machine = null
  return `"${'AB'[command.target]} := P${command.password}" gets no answer`
}

const answering = (state: State, { hsms }: Command): number[] =>
  hsms.filter((hsm) => state.hsms[hsm] === 'up')

const takeWrite = (state: State, { user, password }: Command, hsms: readonly number[]): void => {
  for (const hsm of hsms) {
    at(state.passwords, user)[hsm] = password
    state.locked[hsm] = false
  }
}

const returnSilentHsms = (state: State, { hsms }: Command): void => {
  for (const hsm of hsms) if (state.hsms[hsm] === 'silent') state.hsms[hsm] = 'up'
}

const noteRefusal = (
  model: Model,
  state: State,
  machine: number,
  { user, target }: Command,
  inUse: boolean,
): void => {
  const progress = at(at(at(state.journals, machine).progress, target), user)
  progress.failure = problem(inUse ? 'USER_LOGGED_IN' : 'CHANGE_FAILED')
  // If the refusal is believed, a rollback leaves out a target on which an HSM has the new
  // password.
  if (model.without === 'failed-write') forgetWrite(state, machine, target)
}

const noteAnswer = (
  model: Model,
  state: State,
  machine: number,
  command: Command,
  arrival: Arrival,
): void => {
  const { user, target } = command
  const progress = at(at(at(state.journals, machine).progress, target), user)
  const needed = neededOn(model, state, machine, target)
  // The utility reports success although an HSM was silent. A login that verifies only one HSM
  // would miss that.
  const reached = model.without === 'hsm-info' ? needed : answering(state, command)
  const isAnswered = arrival === 'works' || arrival === 'works, a silent HSM returns'

  progress.needsWrite = false
  if (isAnswered && covers(reached, needed)) progress.reached = reached.map(String)
  else if (!covers(up(state), needed)) progress.error = problem('HSM_NOT_RESPONDING')
  else at(state.processes, machine).session = up(state)
}

const forgetWrite = (state: State, machine: number, target: number): void => {
  for (const record of [state.record, at(state.journals, machine).record]) {
    if (record) record.written = except(record.written, [target])
  }
}
