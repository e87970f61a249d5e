import type { Progress } from '../../src/rotation/next-steps.js'
import type { Scenario } from './scenarios.js'

/** 0 is the old one, 1 that of rotation 1, 11 its replacement by `--new-password`, 9 one that was set by hand. */
export type Password = number

export interface Version {
  /** The rotation that the password comes from. */
  id: number
  password: Password | null
}

export interface ModelRecord {
  id: number
  owner: number
  back: boolean
  repeat: boolean
  finishing: boolean
  skipped: number[]
  written: number[]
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
  waited: boolean
  refreshed: boolean
  ranAfterHook: boolean
}

/** What a machine's last run knows. `status` reads it after the process is gone. */
export interface Journal {
  record: ModelRecord
  /** By target, then by user. */
  progress: Progress[][]
}

/** A write that hasn't reached the HSMs yet. `machine` is null if its process was killed. */
export interface Command {
  machine: number | null
  user: number
  target: number
  password: Password
  hsms: number[]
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
  store: { pending: Version | null; current: Version }[]
  record: ModelRecord | null
  ranHook: boolean
  processes: (Process | null)[]
  journals: (Journal | null)[]
  sent: Command[]
  /** By HSM: it was skipped, or was changed by hand after the owner's last login there. */
  excused: boolean[]
}

/** For an index that the model knows to exist. */
export const at = <T>(list: readonly T[], index: number) => list[index] as NonNullable<T>

export const covers = <T>(hsms: readonly T[], needed: readonly T[]) => needed.every((hsm) => hsms.includes(hsm))
export const except = (hsms: readonly number[], others: readonly number[]) =>
  hsms.filter((hsm) => !others.includes(hsm))

export const up = ({ hsms }: State) => [...hsms.keys()].filter((hsm) => hsms[hsm] === 'up')
export const listed = ({ hsms }: State) => [...hsms.keys()].filter((hsm) => hsms[hsm] !== 'absent')
export const isPromoted = ({ store }: State, id: number) => store.some(({ current }) => current.id === id)
export const isOwner = ({ record, journals }: State, machine: number) =>
  record?.owner === machine && record.id === journals[machine]?.record.id

/** `structuredClone` is ten times slower. */
export const clone = <T>(value: T): T => {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(clone) as T
  const copy = {} as T
  for (const key in value) copy[key] = clone(value[key])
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
  waited: false,
  refreshed: false,
  ranAfterHook: false,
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
    store: users.map(() => ({ pending: null, current: { id: 0, password: current } })),
    record: null,
    ranHook: true,
    processes: [newProcess('start'), null],
    journals: [null, null],
    sent: [],
    excused: hsms.map(() => false),
  }
}

export const stop = (state: State, machine: number): void => {
  state.processes[machine] = null
}
