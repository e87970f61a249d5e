import type { Progress } from '../../src/rotation/engine/next-steps.js'
import type { Rule } from './rules.js'
import type { Scenario } from './scenarios.js'

/**
 * 0 is the old one, 1 that of rotation 1, 11 its replacement by `--new-password`, 9 one that was
 * set by hand.
 */
export type Password = number

export interface Version {
  /** The rotation that the password comes from. */
  id: number
  password: Password | null
  /**
   * Only if two users alternate: whose password it is, and the record of the rotation that made it
   * current.
   */
  user?: number
  ending?: ModelRecord
}

export interface ModelRecord {
  id: number
  owner: number
  back: boolean
  repair: boolean
  finishing: boolean
  alternate: { from: number; to: number } | null
  skipped: number[]
  written: number[]
  /** In a repair: the targets whose applications the hooks stop and start. */
  downtime: number[]
  /** Whether `quietAt` has passed. In the store, it's null while its owner may send commands. */
  isQuiet: boolean | null
  unanswered: number[] | null
  mixed: boolean
  /** The store has its ending. */
  ended: boolean
}

export interface Process {
  command: string
  phase: 'begin' | 'own' | 'work'
  /** It waits for the answer to a write. */
  busy: boolean
  /** The HSMs on AWS's list and in its session, as it last read them. */
  listed: number[]
  session: number[]
  /** The pending version and the rotation of the current one, as it read them. */
  version: string
  current: number
  /** It has used `syncUser`, which it does only once. */
  synced: boolean
  readBack: boolean
  refreshed: boolean
  keptPasswords: boolean
  ranBeforeHook: boolean
  ranAfterHook: boolean
}

/** What a machine's last run knows. `status` reads it after the process is gone. */
export interface Journal {
  record: ModelRecord
  /** By target, then by user. */
  progress: Progress[][]
  /** The targets on which both users had the same keys. */
  compared: number[]
  /** An earlier owner's write has landed after the login that followed a refused one. */
  isDisturbed?: true
}

/** A write that hasn't reached the HSMs yet. `machine` is null if no process waits for it. */
export interface Command {
  machine: number | null
  user: number
  target: number
  password: Password
  hsms: number[]
  /** It's `syncUser`, which takes the password that HSM 0 has when it arrives. */
  isSync: boolean
}

/** A request of a killed process that hasn't reached the store yet. */
export interface Request {
  step: 'store' | 'promote' | 'revert'
  user: number
  version: Version
  /** The rotation of the version that it expects to be current. */
  replaces: number
}

/** The whole world as plain data: HSMs, the store and two machines. */
export interface State {
  /** How many can still happen. */
  faults: number
  commands: number
  rotations: number
  hsms: ('absent' | 'up' | 'silent')[]
  /** By user, then by HSM. */
  passwords: Password[][]
  locked: boolean[]
  /** By target: applications are logged in there as the first user. */
  inUse: boolean[]
  /** The targets whose applications a repair has stopped. */
  stopped: number[]
  keysAreShared: boolean
  store: { pending: Version | null; current: Version; previous?: Version }[]
  /** By user, then by target: the rows of the store's state. An empty one doesn't exist. */
  kept: (Password | null)[][][]
  /** The pending passwords that the replica has returned. */
  replicated: (Password | null)[]
  record: ModelRecord | null
  ranHook: boolean
  processes: (Process | null)[]
  journals: (Journal | null)[]
  sent: Command[]
  requests: Request[]
  /** By HSM: it was skipped, or was changed by hand after the owner's last login there. */
  excused: boolean[]
  /** With alternating users: the HSMs that were ever skipped, or that come from a backup. */
  spared: number[]
}

/** For an index that the model knows to exist. */
export const at = <T>(list: readonly T[], index: number) => list[index] as NonNullable<T>

export const covers = <T>(hsms: readonly T[], needed: readonly T[]) =>
  needed.every((hsm) => hsms.includes(hsm))
export const except = (hsms: readonly number[], others: readonly number[]) =>
  hsms.filter((hsm) => !others.includes(hsm))

export const up = ({ hsms }: State) => [...hsms.keys()].filter((hsm) => hsms[hsm] === 'up')
export const listed = ({ hsms }: State) => [...hsms.keys()].filter((hsm) => hsms[hsm] !== 'absent')
export const isPromoted = ({ store }: State, id: number) =>
  store.some(({ current }) => current.id === id)
export const switches = ({ alternate }: ModelRecord) =>
  alternate !== null && alternate.from !== alternate.to
export const isOwner = ({ record, journals }: State, machine: number) =>
  record?.owner === machine && record.id === journals[machine]?.record.id

/** The password that a rotation wants each of its users to have. */
export const wantedPasswords = (state: State, { id, back, alternate }: ModelRecord) => {
  const promoted = isPromoted(state, id)
  return state.store.map(({ pending, current, previous }, user) => {
    if (alternate && back)
      return { user: alternate.from, password: (promoted ? previous : current)?.password }
    return {
      user: alternate?.to ?? user,
      password: (back && !promoted ? current : (pending ?? current)).password,
    }
  })
}

/** The passwords that the store has for a user on a target, under a label or in a row. */
export const storedPasswords = (state: State, user: number, target: number, alternate = false) => {
  const { pending, current, previous } = at(state.store, alternate ? 0 : user)
  const labeled = [pending, current, previous].map((version) => version?.password)
  return [...labeled, ...at(at(state.kept, user), target)]
}

/**
 * Gives a target a row, with the pending password if the rotation has written there: `keepPending`
 * of the program.
 */
export const keepPending = (
  state: State,
  record: ModelRecord,
  user: number,
  target: number,
): void => {
  const { pending, current, previous } = at(state.store, record.alternate ? 0 : user)
  const isInUse = !record.alternate || (current.user ?? 0) === user
  const known = (isInUse ? current : previous)?.password ?? null
  const row = at(at(state.kept, user), target)
  const written = record.written.includes(target) ? [known, pending?.password ?? null] : []
  at(state.kept, user)[target] = [
    ...new Set([...(row.length > 0 ? row : [known]), ...written]),
  ].sort()
}

/** `structuredClone` is ten times slower. */
export const clone = <T>(value: T): T => {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(clone) as T
  const copy = { ...value }
  for (const key in copy) if (typeof copy[key] === 'object') copy[key] = clone(copy[key])
  return copy
}

export const newProcess = (command: string): Process => ({
  command,
  phase: 'begin',
  busy: false,
  listed: [],
  session: [],
  version: '',
  current: 0,
  synced: false,
  readBack: false,
  refreshed: false,
  keptPasswords: false,
  ranBeforeHook: false,
  ranAfterHook: false,
})

export const newProgress = (needsWrite: boolean): Progress => ({
  reached: [],
  verified: false,
  needsWrite,
  refused: false,
  failure: null,
  checkedFailure: false,
  error: null,
})

export const initialState = (scenario: Scenario): State => {
  const { faults, commands, targets, added = [], current = 0 } = scenario
  const hsms = targets.flat()
  const users = Array.from({ length: scenario.users })
  return {
    faults,
    commands,
    rotations: 0,
    hsms: hsms.map((hsm) => (added.includes(hsm) ? 'absent' : 'up')),
    passwords: users.map(() => hsms.map((hsm) => scenario.passwords?.[hsm] ?? 0)),
    locked: hsms.map(() => false),
    inUse: targets.map(() => scenario.inUse === true),
    stopped: [],
    keysAreShared: !scenario.alternate,
    store: users
      .slice(0, scenario.alternate ? 1 : undefined)
      .map(() => ({ pending: null, current: { id: 0, password: current } })),
    kept: users.map(() => targets.map(() => [])),
    replicated: [],
    record: null,
    ranHook: true,
    processes: [newProcess(scenario.repairsFirst ? 'repair' : 'start'), null],
    journals: [null, null],
    sent: [],
    requests: [],
    excused: hsms.map(() => false),
    spared: [...added],
  }
}

/**
 * Writes the record that a machine has in memory, as `Ownership` does.
 * @param isIdle it pauses, waits or ends
 */
export const save = (
  { scenario, without }: { readonly scenario: Scenario; readonly without: Rule | undefined },
  state: State,
  machine: number,
  isIdle = false,
) => {
  const record = clone(at(state.journals, machine).record)
  const knowsOld = scenario.current !== null
  if (knowsOld && !record.back && !record.finishing && !isIdle)
    record.written = [...scenario.targets.keys()]
  // Otherwise a rollback would leave out a target that a killed run has changed.
  if (without === 'written') record.written = []
  state.record = isIdle ? record : { ...record, isQuiet: null, unanswered: null }
}

export const stop = (state: State, machine: number): void => {
  state.processes[machine] = null
}

/**
 * Only a run that has begun and the owner's `status` read a journal. Without the others, states
 * that differ only in their past are one.
 */
export const dropUnusedJournals = (state: State): void => {
  for (const [machine, process] of state.processes.entries()) {
    const hasBegun = process !== null && process.phase !== 'begin'
    const isOpen = isOwner(state, machine) && !state.record?.ended
    if (!hasBegun && !isOpen) state.journals[machine] = null
  }
}
