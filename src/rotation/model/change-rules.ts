/** The questions about a kind of change that have a fixed answer. */
export interface ChangeRules {
  /**
   * What the plan calls the password: a `new` one, one that is `stored` or given as the current one,
   * or the one that each Region has `published` to its applications.
   */
  readonly password: 'new' | 'stored' | 'published'
  /**
   * Whether applications use these passwords. If so, they may have to be stopped, and they can lock
   * their user by logging in with an old password.
   */
  readonly hasApplications: boolean
  /** Whether the Regions change one stage at a time, if the family's settings allow that. */
  readonly isStaged: boolean
  /** Whether it waits for `bake-time` after each stage, unless `DECISION_RULES` says otherwise. */
  readonly bakes: boolean
  /**
   * In which Regions it stops the applications: in every one, where it replaces their password, or
   * only where they don't work anyway, of which the plan needn't warn.
   */
  readonly applicationsStop: 'everywhere' | 'where-replaced' | 'where-broken'
  /**
   * Whether its only aim is that applications run, with whichever password. If so, a stage that was
   * undone has succeeded, and it goes on despite a failed `before-change`, credentials that end
   * soon, or a key that can't be shared.
   */
  readonly onlyRestoresService: boolean
  /** With `alternate`, whether it also sets the other user on a cluster from a backup. */
  readonly setsInactiveUser: boolean
  /** Whether it leaves the lost Regions out by itself, if the family turns out to be failed over. */
  readonly skipsLost: boolean
  /** Whether a stored password that was refused gets one more try unasked. A failover makes that in its check. */
  readonly retriesStoredOnce: boolean
  /** Whether it takes another run's leases without `--take-over` or a question. */
  readonly takesLeases: boolean
  /** Whether `--take-over` lets it replace a damaged state. */
  readonly replacesDamagedState: boolean
  /** Whether it needs `--take-over` to begin while an earlier change is unfinished. */
  readonly refusesUnfinished: boolean
  /** Whether it waits even for an earlier run's commands that would set the same passwords. */
  readonly awaitsAllInFlightWrites: boolean
  /** Whether the state keeps every old password, instead of dropping the oldest. */
  readonly keepsAllGenerations: boolean
}
