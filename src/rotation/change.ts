import type { LockstepError } from '../common/errors.js'
import type { ClusterId, HsmId, RegionName } from '../common/ids.js'
import type { UtilityName } from '../common/utility.js'
import type { PasswordSource } from '../family/family.js'
import type { Status } from '../regions/status.js'

/** A flag's `[USER=]SOURCE`. `user` is as it was typed, and null if it was left out. */
export interface UserPasswordSource {
  readonly user: string | null
  readonly source: PasswordSource
}

/** What a command that changes passwords was asked to do. */
export interface ChangeRequest {
  /** `rotate resume` and `dr failback` are a `repair`. */
  readonly action: 'rotate' | 'rollback' | 'repair' | 'failover'
  /** Regions and HSM IDs to leave alone. A failover has its lost Regions here. */
  readonly skip?: readonly string[] | undefined
  /** Whether passwords that were refused may be tried once more. */
  readonly retry?: boolean | undefined
  /** Whether to take running leases, replace a damaged state, and rotate over an unfinished change. */
  readonly takeOver?: boolean | undefined
  /** Whether `confirm` asks a person, whose yes also allows taking running leases. */
  readonly asksPerson?: boolean | undefined
  readonly currentPasswords?: readonly UserPasswordSource[] | undefined
  /** A user without one gets a generated password. */
  readonly newPasswords?: readonly UserPasswordSource[] | undefined
  readonly pauseBefore?: 'canary' | 'rollout' | undefined
  readonly reason?: string | undefined
  /** A job of `rotateIfDue`. `attempt` counts from 1, and `bakes` gives a resume the bake time. */
  readonly job?: { readonly attempt: number; readonly bakes: boolean }
  /** Shows the plan, and returns whether to carry it out. A plan with an obstacle never is. */
  confirm(plan: PlanSummary): Promise<boolean>
}

/** What a person is shown before a change. It has no password. Times are UTC, ISO 8601. */
export interface PlanSummary {
  readonly family: string
  readonly action: ChangeRequest['action']
  /** Whether it's `rotate admin`. */
  readonly ofAdmins: boolean
  readonly simulated: boolean
  readonly utility: UtilityName
  /** The users to be set, such as `CU:app_crypto`. */
  readonly users: readonly string[]
  /** `current` is to be adopted, `served` is each Region's own, and a stored one has its date. */
  readonly password: 'new' | 'current' | 'served' | { readonly createdAt: string }
  readonly regions: readonly RegionSummary[]
  readonly stages: readonly StageSummary[]
  readonly bakeTimeMs: number
  readonly pauseBefore: 'canary' | 'rollout' | null
  /** Whole sentences about what a person might not expect, such as that there is no rollback. */
  readonly notes: readonly string[]
  /** The runs whose leases would be taken. */
  readonly takesOver: readonly string[]
  /** The first Region's obstacle, or else one of the whole family. */
  readonly obstacle: LockstepError | null
}

/** One Region of a plan. */
export interface RegionSummary {
  readonly region: RegionName
  readonly state: 'running' | 'cold' | 'skipped' | 'unknown'
  /** The AWS account's twelve digits, if the Region was read. */
  readonly account: string | null
  /** Whether its applications must stop. If not, they still must if their password is refused. */
  readonly stops: boolean
  /** The names of the secrets that get another password. */
  readonly publishes: readonly string[]
  readonly obstacle: LockstepError | null
}

/** One cluster's part in a stage. */
export interface StageSummary {
  readonly stage: 'source' | 'canary' | 'rollout'
  readonly region: RegionName
  readonly clusterId: ClusterId
  readonly hsmIds: readonly HsmId[]
  /** The utility's usual command. `changePswd` takes the place of a `syncUser` that wouldn't do. */
  readonly command: string
}

/** How a change has ended. An error before anything has changed is thrown instead. */
export interface ChangeResult {
  /** A change is `partial` if a Region or an HSM was skipped, and `declined` if `confirm` said no. */
  readonly outcome: 'done' | 'partial' | 'paused' | 'declined'
  /** Why it has paused. */
  readonly error: LockstepError | null
  readonly status: Status
}
