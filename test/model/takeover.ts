import { checkClaim, type Model } from './checks.js'
import {
  at,
  clone,
  except,
  isPromoted,
  type Journal,
  keepPending,
  listed,
  type ModelRecord,
  type State,
  switches,
  up,
} from './state.js'

// How `start.ts` and `resume.ts` take ownership of the record. Both phases return false if the
// process ends there.

const versionOf = (state: State) => JSON.stringify([state.record, at(state.store, 0).pending])

const newJournal = ({ scenario }: Model, record: ModelRecord, needsWrite: boolean): Journal => ({
  record,
  compared: [],
  progress: scenario.targets.map(() =>
    Array.from({ length: scenario.users }, () => {
      return {
        reached: [],
        verified: false,
        needsWrite,
        refused: false,
        failure: null,
        checkedFailure: false,
        error: null,
      }
    }),
  ),
})

const reopenSwitch = (state: State): void => {
  const secret = at(state.store, 0)
  const { ending, ...version } = secret.current
  if (state.record || !ending || (secret.previous?.user ?? 0) !== ending.alternate?.from) return
  secret.pending = version
  state.record = { ...clone(ending), owner: -1, back: true, finishing: false, skipped: [] }
  state.ranHook = false
}

/** Reads AWS's list and the store; a start also runs its preflight. */
export const begin = (model: Model, state: State, machine: number): boolean => {
  const process = at(state.processes, machine)
  if (process.command.startsWith('rollback')) reopenSwitch(state)
  const { store, record } = state
  const { current } = at(store, 0)
  Object.assign(process, {
    phase: 'own',
    listed: listed(state),
    session: up(state),
    version: versionOf(state),
  })
  process.current = current.id
  const unreachable = except(process.listed, process.session)
  const skipped = process.command.includes('--skip') ? unreachable : []

  if (process.command.startsWith('start')) {
    const old = store.map((user) => model.scenario.typed ?? user.current.password)
    const from = current.user ?? 0
    const accepts = (hsm: number) =>
      !state.locked[hsm] &&
      old.every((password, secret) => at(state.passwords, from + secret)[hsm] === password)
    const repeat = process.command.includes('current')
    const alternate = model.scenario.alternate ? { from, to: repeat ? from : 1 - from } : null
    if (record || unreachable.length > skipped.length) return false
    // One cluster has a different old password: a rollback would set one that it never had.
    const testsOld = old[0] !== null && !repeat && model.without !== 'old-password'
    if (testsOld && !process.session.every(accepts)) return false
    const id = ++state.rotations
    const created = {
      id,
      owner: machine,
      back: false,
      repeat,
      finishing: false,
      alternate,
      skipped,
      written: [],
    }
    state.journals[machine] = newJournal(model, created, !repeat)
    return true
  }

  if (!record) return false
  const isTooLate = isPromoted(state, record.id) || record.finishing
  const back =
    record.back ||
    (process.command.startsWith('rollback') && (!record.finishing || switches(record)))
  const finishing = record.finishing && back === record.back
  if (back && !isTooLate && current.password === null && record.written.length > 0) return false
  // The machine that skipped an HSM has died: this one would say "completed", without issues.
  if (model.without !== 'skipped') skipped.push(...except(record.skipped, skipped))
  state.journals[machine] = newJournal(
    model,
    { ...clone(record), owner: machine, back, finishing, skipped: skipped.sort() },
    false,
  )
  return true
}

/** Writes the record by compare-and-set. */
export const own = (model: Model, state: State, machine: number): boolean => {
  const { typed, current = 0 } = model.scenario
  const process = at(state.processes, machine)
  const { record } = at(state.journals, machine)
  const first = at(state.store, 0)
  if (versionOf(state) !== process.version) return false

  if (process.command.startsWith('start')) {
    // Another machine rotated after our preflight: what we tested isn't the old password any more.
    if (first.current.id !== process.current && model.without !== 'same-current') return false
    // The store's current password was wrong: a rollback would set it.
    if (typed !== undefined && model.without !== 'typed')
      for (const user of state.store) user.current.password = typed
    if (current !== null && !record.repeat)
      checkClaim(model, state, machine, 'the store has the old password')
    first.pending = { id: record.id, password: record.repeat ? first.current.password : record.id }
    if (record.alternate) first.pending.user = record.alternate.to
    state.ranHook = false
  }
  if (!isPromoted(state, record.id) && !record.finishing) {
    const replaced = process.command.includes('--new-password') ? state.store : []
    for (const [secret, { pending }] of replaced.entries()) {
      // The HSMs that have the replaced password would have one that is nowhere else.
      for (const target of model.without === 'keep-replaced' ? [] : record.written) {
        keepPending(state, record, record.alternate?.to ?? secret, target)
      }
      if (pending?.password) pending.password += 10
    }
    state.excused.fill(false)
  }
  if (record.alternate) state.spared = [...new Set([...state.spared, ...record.skipped])].sort()
  state.record = clone(record)
  process.phase = 'work'
  return true
}
