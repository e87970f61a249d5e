// What commands and screens see of a password change: the request, the summary of its plan, and the
// result.

import type { LockstepError } from '../common/errors.js'
import type { ClusterId, HsmId, RegionName } from '../common/ids.js'
import type { Skip } from '../common/skip.js'
import type { UtilityName } from '../common/utility.js'
import type { UserPasswordFlag } from '../family/given-passwords.js'
import type { Status } from '../regions/status.js'

/** What a command that changes passwords was asked to do. */
export interface ChangeRequest {
  /** `rotate resume` and `dr failback` are a `repair`. */
  readonly action: 'rotate' | 'rollback' | 'repair' | 'failover'
  /** The Regions and HSMs to leave out. For a failover, this includes the lost Regions. */
  readonly skip?: Skip | undefined
  /** Whether passwords that were refused may be tried once more. */
  readonly retry?: boolean | undefined
  /**
   * Whether to take leases from other runs, replace a damaged state, and rotate over an unfinished
   * change.
   */
  readonly takeOver?: boolean | undefined
  /** Whether `confirm` asks a person. If so, their yes also allows taking another run's leases. */
  readonly asksPerson?: boolean | undefined
  /**
   * Whether a rotation prompts for the current password if lockstep doesn't know it. Without that
   * password, the rotation can't be rolled back.
   */
  readonly asksForCurrent?: boolean | undefined
  readonly currentPasswords?: readonly UserPasswordFlag[] | undefined
  /** The sources of `--new-password`. A user who isn't listed gets a generated password. */
  readonly newPasswords?: readonly UserPasswordFlag[] | undefined
  /** The run pauses before this Region's stage. */
  readonly pauseBefore?: RegionName | undefined
  /**
   * Limits a repair to these Regions, and those that are cold or down. Any other Region may have all
   * the traffic, and is left alone. See `isLeftAlone`.
   */
  readonly only?: readonly RegionName[] | undefined
  /** Whether the command is `dr failback`, whose `--to` is `only`. */
  readonly isFailback?: boolean | undefined
  /** Whether the command is `rotate resume`. If there is nothing to resume, the plan says so. */
  readonly isResume?: boolean | undefined
  /** Whether a repair runs the hooks in every Region, also where the password already works. */
  readonly restart?: boolean | undefined
  readonly reason?: string | undefined
  /**
   * Which try of a scheduled rotation this is, counted from 1. The count starts again once a change
   * has finished. Only `rotateIfDue` sets it.
   */
  readonly attempt?: number | undefined
  /**
   * With `--all`, returns why no further stage may begin, as an error's message. It's null as long
   * as the other families are fine.
   */
  troubleElsewhere?(): string | null
  /**
   * Shows the plan, and returns whether to carry it out. If the plan has an obstacle, the answer is
   * ignored and the obstacle is thrown.
   */
  confirm(plan: PlanSummary): Promise<boolean>
}

/** What a person is shown before a change. It contains no password. Times are UTC, ISO 8601. */
export interface PlanSummary {
  readonly family: string
  readonly action: ChangeRequest['action']
  /** Whether it's `rotate admin`. */
  readonly ofAdmins: boolean
  readonly simulated: boolean
  readonly utility: UtilityName
  /** The users to be set, such as `CU:app_crypto`. */
  readonly users: readonly string[]
  /**
   * Which password will be set: a `new` one, the `current` one that the state doesn't have yet, the
   * one that each Region's applications already get (`served`), or a stored one with its date.
   */
  readonly password: 'new' | 'current' | 'served' | { readonly createdAt: string }
  /** The kind of the unfinished change that this plan finishes, or null if it finishes none. */
  readonly finishes: 'rotate' | 'rollback' | 'adopt' | null
  readonly isFailback: boolean
  readonly regions: readonly RegionSummary[]
  /**
   * The Regions to be changed, stage by stage. A Region moves ahead if it turns out to refuse its
   * password when the run starts.
   */
  readonly stages: readonly (readonly StageRegion[])[]
  /**
   * Set if the plan `stops` Regions that work while others may be `down`, because they're skipped,
   * or stopped until the same stage ends. Only a person may carry out such a plan.
   */
  readonly risk: {
    readonly stops: readonly RegionName[]
    readonly down: readonly RegionName[]
  } | null
  readonly bakeTimeMs: number
  readonly pauseBefore: RegionName | null
  /** Whether the hooks run in every Region, also in those that needn't stop. */
  readonly restart: boolean
  /** Whole sentences about what a person might not expect, such as that there is no rollback. */
  readonly notes: readonly string[]
  /** The names of the other runs whose leases this run would take. */
  readonly takesOver: readonly string[]
  /** The error that prevents the change, if any: the first Region's, or else the whole family's. */
  readonly obstacle: LockstepError | null
}

/** Whether a Region can take part in a plan. */
export interface RegionSummary {
  readonly region: RegionName
  /** `cold` if the Region has no HSMs, and `unknown` if it has an obstacle. */
  readonly state: 'running' | 'cold' | 'skipped' | 'unknown'
  /** The AWS account's twelve digits. Null if the Region is skipped or the account isn't known. */
  readonly account: string | null
  readonly obstacle: LockstepError | null
}

/** What a stage would do in one of its Regions. */
export interface StageRegion {
  readonly region: RegionName
  /** The clusters that have HSMs. Empty for a cold Region. */
  readonly clusters: readonly { readonly clusterId: ClusterId; readonly hsmIds: readonly HsmId[] }[]
  /**
   * The utility's commands that the run expects to use. If `syncUser` turns out to be unsafe or
   * doesn't bring the password, the run uses `changePswd` instead.
   */
  readonly commands: readonly string[]
  /**
   * Whether the Region's applications must stop. Even if this is false, they must stop if their
   * password turns out to be refused.
   */
  readonly stops: boolean
  /** The names of the secrets that get another password. */
  readonly publishes: readonly string[]
}

/** How a change has ended. An error before anything has changed is thrown instead. */
export interface ChangeResult {
  /**
   * A change is `partial` if it skipped a Region or an HSM, left a Region pending or changing, or
   * has `issues`. It's `declined` if `confirm` said no.
   */
  readonly outcome: 'done' | 'partial' | 'paused' | 'declined'
  /** The error that paused the change. Null for any other outcome. */
  readonly error: LockstepError | null
  /**
   * One error for each cluster on which an alternating user sees no key. Applications can't work
   * there, although their password was set.
   */
  readonly issues: readonly LockstepError[]
  /**
   * The Regions that accepted their applications' password at this run's last contact with them, and
   * aren't stopped.
   */
  readonly working: readonly RegionName[]
  /**
   * The Regions whose applications are stopped, or must stay stopped, until the change ends there.
   */
  readonly stopped: readonly RegionName[]
  /** The Regions that have their old password again, because their stage failed. */
  readonly undone: readonly RegionName[]
  readonly status: Status
}
