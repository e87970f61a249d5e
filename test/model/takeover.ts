import { checkClaim, type Model, within } from './checks.js'
import {
  at,
  clone,
  covers,
  except,
  isPromoted,
  type Journal,
  keepPending,
  listed,
  type ModelRecord,
  newProcess,
  newProgress,
  type State,
  save,
  switches,
  up,
} from './state.js'

// How `start.ts` and `resume.ts` take ownership of the record. Both phases return false if the
// process ends there.

/** It names the owner from this machine's view, so that the machines can trade places. */
const versionOf = ({ record, store }: State, machine: number) => {
  const owner = [machine, 1 - machine].indexOf(record?.owner ?? -1)
  return JSON.stringify([
    record && { ...record, owner, isQuiet: record.isQuiet !== null, ended: false },
    at(store, 0).pending,
  ])
}

const newJournal = ({ scenario }: Model, record: ModelRecord, needsWrite: boolean): Journal => ({
  record,
  compared: [],
  progress: scenario.targets.map(() =>
    Array.from({ length: scenario.users }, () => newProgress(needsWrite)),
  ),
})

const isStart = (command: string): boolean => /^(start|repair)/.test(command)

const reopenSwitch = (state: State): void => {
  const secret = at(state.store, 0)
  const { ending, ...version } = secret.current
  if (state.record || !ending || (secret.previous?.user ?? 0) !== ending.alternate?.from) return
  secret.pending = version
  const rollback = { back: true, finishing: false, skipped: [], isQuiet: true, ended: false }
  state.record = { ...clone(ending), owner: -1, ...rollback }
  state.ranHook = false
}

/** Reads AWS's list and the store; a start also runs its preflight. */
export const begin = (model: Model, state: State, machine: number): boolean => {
  const process = at(state.processes, machine)
  if (process.command.startsWith('rollback')) reopenSwitch(state)
  process.phase = 'own'
  process.listed = listed(state)
  process.session = up(state)
  process.version = versionOf(state, machine)
  process.current = at(state.store, 0).current.id

  const unreachable = except(process.listed, process.session)
  const skipped = process.command.includes('--skip') ? unreachable : []
  if (!isStart(process.command)) return beginResume(model, state, machine, skipped)
  if (state.record || unreachable.length > skipped.length) return false
  return beginStart(model, state, machine, skipped)
}

const beginStart = (model: Model, state: State, machine: number, skipped: number[]): boolean => {
  const process = at(state.processes, machine)
  const old = state.store.map((user) => model.scenario.typed ?? user.current.password)
  const from = at(state.store, 0).current.user ?? 0
  const accepts = (hsm: number) =>
    !state.locked[hsm] &&
    old.every((password, secret) => at(state.passwords, from + secret)[hsm] === password)
  const repair = process.command.startsWith('repair')
  // Otherwise a rollback would give a cluster an old password that it never had.
  const testsOld = old[0] !== null && !repair && model.without !== 'old-password'
  if (testsOld && !process.session.every(accepts)) return false

  const to = repair ? from : 1 - from
  const created = {
    id: ++state.rotations,
    owner: machine,
    back: false,
    repair,
    finishing: false,
    alternate: model.scenario.alternate ? { from, to } : null,
    skipped,
    written: [],
    downtime: repair ? targetsThatRefuse(model, process.session, accepts) : [],
    isQuiet: true,
    unanswered: [],
    mixed: false,
    ended: false,
  }
  state.journals[machine] = newJournal(model, created, !repair)
  return true
}

/** What the logins of a repair's preflight find. */
const targetsThatRefuse = (model: Model, session: number[], accepts: (hsm: number) => boolean) =>
  [...model.scenario.targets.keys()].filter((target) => {
    const hsms = within(model, target, session)
    return !hsms.slice(0, model.scenario.loginChecksOneHsm ? 1 : undefined).every(accepts)
  })

const beginResume = (model: Model, state: State, machine: number, skipped: number[]): boolean => {
  const process = at(state.processes, machine)
  const { record } = state
  const { current } = at(state.store, 0)
  if (!record || record.ended) return false
  const isTooLate = isPromoted(state, record.id) || record.finishing
  const back =
    record.back ||
    (process.command.startsWith('rollback') && (!record.finishing || switches(record)))
  const finishing = record.finishing && back === record.back
  if (back && !isTooLate && current.password === null && record.written.length > 0) return false
  // Otherwise this machine would say "completed" although another one has skipped an HSM.
  if (model.without !== 'skipped') skipped.push(...except(record.skipped, skipped))
  // Otherwise applications that another machine has stopped would never be started.
  const downtime = model.without === 'downtime' ? [] : [...record.downtime]
  const decided = { ...clone(record), owner: machine, back, finishing, downtime }
  // A run that only finishes reads no list of HSMs, and so it skips none.
  if (!finishing || model.without === 'skipped') decided.skipped = skipped.sort()
  inheritCommands(model, record, decided, process.command.includes('--new-password'))
  state.journals[machine] = newJournal(model, decided, false)
  return true
}

/** As `inheritCommands` of the program, which also has a journal to go by. */
const inheritCommands = (model: Model, found: ModelRecord, own: ModelRecord, replaces: boolean) => {
  const isSkipped = (target: number) => covers(own.skipped, at(model.scenario.targets, target))
  const skipsUnanswered = found.unanswered?.every(isSkipped) ?? false
  own.isQuiet = found.isQuiet === true
  own.mixed = model.isMixed({
    isQuiet: own.isQuiet,
    isEnding: own.finishing || (own.repair && own.back),
    skipsUnanswered,
    wasMixed: found.mixed,
    wantsAnother: own.back !== found.back || replaces,
    utility: model.scenario.cmu ? 'cmu' : 'cloudhsm-cli',
  })
  if (own.mixed && skipsUnanswered) model.violations.add('a run waits for a cluster that it skips')
}

/** Writes the record by compare-and-set. */
export const own = (model: Model, state: State, machine: number): boolean => {
  const process = at(state.processes, machine)
  const { record } = at(state.journals, machine)
  if (versionOf(state, machine) !== process.version) return false

  if (isStart(process.command)) {
    const isAsTested = at(state.store, 0).current.id === process.current
    // Otherwise what preflight tested isn't the old password, if another machine has rotated since.
    if (!isAsTested && model.without !== 'same-current') return false
    storeFirstPassword(model, state, machine)
  }
  if (!isPromoted(state, record.id) && !record.finishing) {
    if (process.command.includes('--new-password')) replacePasswords(model, state, record)
    state.excused.fill(false)
  }
  if (record.alternate) state.spared = [...new Set([...state.spared, ...record.skipped])].sort()
  // Otherwise a run that slept before this write wouldn't wait for what the owner sent meanwhile.
  if (state.record?.isQuiet === null && model.without !== 'count-after-takeover')
    Object.assign(record, { isQuiet: false, unanswered: null })
  save(model, state, machine)
  // How a run began no longer matters, and would only tell equal states apart.
  const { listed, session } = process
  state.processes[machine] = { ...newProcess(''), phase: 'work', listed, session }
  return true
}

const storeFirstPassword = (model: Model, state: State, machine: number): void => {
  const { typed, current = 0 } = model.scenario
  const { record } = at(state.journals, machine)
  const first = at(state.store, 0)
  // Otherwise a rollback would set the store's current password, although that is wrong.
  if (typed !== undefined && model.without !== 'typed')
    for (const user of state.store) user.current.password = typed
  if (current !== null && !record.repair)
    checkClaim(model, state, machine, 'the store has the old password')
  first.pending = { id: record.id, password: record.repair ? first.current.password : record.id }
  if (record.alternate) first.pending.user = record.alternate.to
  state.ranHook = false
}

const replacePasswords = (model: Model, state: State, record: ModelRecord): void => {
  // Otherwise the HSMs that have the replaced password would have one that is nowhere else.
  const kept = model.without === 'keep-replaced' ? [] : record.written
  for (const [secret, { pending }] of state.store.entries()) {
    for (const target of kept) keepPending(state, record, record.alternate?.to ?? secret, target)
    if (pending?.password) pending.password += 10
  }
}
