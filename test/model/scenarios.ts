/**
 * Which events a scenario allows. HSMs are numbers from 0; passwords are numbers too (see
 * `state.ts`).
 */
export interface Scenario {
  readonly users: number
  /** The HSMs that one write reaches. Each target is a group of its own. */
  readonly targets: readonly (readonly number[])[]
  /**
   * How many faults can happen, and how many commands the operator types after the first `start`.
   */
  readonly faults: number
  readonly commands: number
  /**
   * The HSMs that can go silent, be deleted or added, get another password by hand, or have the
   * user locked.
   */
  readonly silent?: readonly number[]
  readonly deleted?: readonly number[]
  readonly added?: readonly number[]
  readonly changed?: readonly number[]
  readonly locked?: readonly number[]
  /** A silent HSM can return between a write and `hsm-info`. */
  readonly returns?: boolean
  /** A login succeeds if the first HSM of the cluster accepts the password. */
  readonly loginChecksOneHsm?: boolean
  /**
   * A write can fail on a target although its first HSM takes it. The answer is a refusal like any
   * other.
   */
  readonly partial?: boolean
  /**
   * Applications are logged in from the start; or they log in with the new password during a pause.
   */
  readonly inUse?: boolean
  readonly applications?: boolean
  /**
   * A run can give up on a write that still lands. The write of a killed run can in any scenario.
   */
  readonly givesUp?: boolean
  /** So can a killed run's last request to the store. */
  readonly lateRequests?: boolean
  /** Ctrl-C may pause the owner between two steps. */
  readonly pauses?: boolean
  /** A late write reaches only the last HSM of its target. */
  readonly landsOnOneHsm?: boolean
  /** The second target gets the password by `syncUser` from the first. */
  readonly cmu?: boolean
  /** A person can make the first user's new password current, once every HSM has it. */
  readonly promotedByHand?: boolean
  readonly quorum?: boolean
  readonly hookFails?: boolean
  /** The store has a replica. At worst, it gets a password only when a run waits for it. */
  readonly replica?: boolean
  /** The operator may use `repair`; `resume --new-password`. */
  readonly repair?: boolean
  readonly newPassword?: boolean
  /** The first command is `repair`. With `hooks`, `--before-change` stops applications. */
  readonly repairsFirst?: boolean
  readonly hooks?: boolean
  /** The store's current password, the typed one, and those of the HSMs. All are 0 by default. */
  readonly current?: number | null
  readonly typed?: number
  readonly passwords?: readonly number[]
  /** Two users alternate in one secret. The keys aren't shared at first. */
  readonly alternate?: boolean
  /** A password that the HSMs never accept. */
  readonly refuses?: number
}

const common = { users: 1, targets: [[0], [1]], faults: 2, commands: 2 }
const threeHsms = { ...common, targets: [[0, 1, 2], [3]], added: [2], silent: [1] }
const repairs = { ...common, repairsFirst: true, inUse: true }

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  machines: { ...common, commands: 3 },
  users: { ...common, users: 2, targets: [[0]], commands: 3 },
  hsms: { ...threeHsms, silent: [1, 3], deleted: [1], returns: true },
  returns: { ...common, targets: [[0, 1]], silent: [1], returns: true, faults: 3, commands: 1 },
  threeFaults: { ...threeHsms, returns: true, faults: 3, commands: 1 },
  loginChecksOneHsm: { ...threeHsms, loginChecksOneHsm: true, commands: 1 },
  people: { ...common, changed: [0, 1], locked: [0, 1] },
  inUse: { ...common, inUse: true, applications: true },
  partial: { ...common, targets: [[0, 1], [2]], partial: true, applications: true },
  partialInUse: { ...common, targets: [[0, 1]], partial: true, inUse: true, commands: 3 },
  partialQuorum: { ...common, targets: [[0, 1]], partial: true, inUse: true, quorum: true },
  canary: { ...common, applications: true },
  quorum: { ...threeHsms, quorum: true },
  quorumInUse: { ...common, quorum: true, applications: true },
  skipped: { ...common, silent: [1], repair: true, commands: 3 },
  skippedReplaced: { ...common, silent: [0], newPassword: true, faults: 1, commands: 3 },
  typed: { ...common, current: 7, typed: 0 },
  unknownOld: { ...common, current: null },
  drift: { ...common, passwords: [0, 5], commands: 1 },
  newPassword: { ...common, users: 2, targets: [[0]], newPassword: true },
  refused: { ...common, refuses: 1, newPassword: true },
  repairUsers: { ...common, users: 2, targets: [[0]], repair: true },
  replica: { ...common, users: 2, targets: [[0]], newPassword: true, replica: true },
  repairBlocked: { ...repairs, passwords: [5, 0] },
  repairHooks: { ...repairs, passwords: [0, 5], hooks: true, silent: [1], changed: [0] },
  repairOneHsm: {
    ...repairs,
    inUse: false,
    targets: [[0, 1]],
    passwords: [0, 5],
    loginChecksOneHsm: true,
    quorum: true,
  },
  hook: { ...common, hookFails: true },
  byHand: { ...common, users: 2, targets: [[0]], promotedByHand: true, commands: 1 },
  lateRequests: { ...common, users: 2, targets: [[0]], lateRequests: true, newPassword: true },
  lateSwitch: { ...common, users: 2, targets: [[0]], lateRequests: true, alternate: true },
  lateWrites: { ...common, targets: [[0]], givesUp: true, repair: true, commands: 3 },
  lateSkipped: { ...common, givesUp: true, silent: [1], repair: true },
  lateSync: { ...common, givesUp: true, cmu: true, changed: [0] },
  lateOnSource: {
    ...common,
    givesUp: true,
    cmu: true,
    newPassword: true,
    pauses: true,
    faults: 2,
    commands: 1,
  },
  lateOnOneHsm: { ...common, targets: [[0, 1]], loginChecksOneHsm: true, landsOnOneHsm: true },
  alternate: { ...common, users: 2, alternate: true, hookFails: true, faults: 1, commands: 4 },
  alternateHosts: { ...common, users: 2, alternate: true, targets: [[0]], commands: 3 },
  alternateHsms: { ...threeHsms, users: 2, alternate: true, repair: true, commands: 1 },
}
