import type { AwsAccess } from '../aws/access.js'
import { isSurvivable } from '../common/errors.js'
import type { HsmUserRef, UserKey } from '../common/hsm-user.js'
import type { ClusterId, RegionName, RotationId } from '../common/ids.js'
import type { Owner } from '../common/owner.js'
import type { DiscoveryProblem } from '../common/problems/clusters.js'
import type { Notice, Problem } from '../common/problems/problem.js'
import type { ReplicaRef } from '../common/problems/store.js'
import { refusalBehind } from '../common/recorded-problems.js'
import type { TokenKey } from '../hsm/hsm-client.js'
import type { Target, TargetId, Where } from '../hsm/target.js'
import type { DriftField } from '../users/drift.js'

// What a check can find, as codes with facts. Times are UTC, ISO 8601.

/** What other commands stop at or warn about, and what AWS says about clones and backups. */
type ClusterFact =
  | { code: 'PROBLEM'; problem: Problem }
  | { code: 'NOTICE'; notice: Notice }
  | { code: 'CLONE_NOT_LISTED'; clusterId: ClusterId; isEmpty?: true }
  /** `answers`: CloudHSM's API does there. */
  | { code: 'REGION_LOST'; answers: boolean }
  | { code: 'COLD_BACKUP_OLD'; clusterId: ClusterId; days: number }
  | { code: 'COLD_BACKUP_DELETED'; cluster: AwsAccess & { clusterId: ClusterId }; backupId: string }
  | { code: 'BACKUPS_NOT_LISTED'; problem: DiscoveryProblem }

/** How a user differs from the source's. `partly` are clusters in which only some HSMs differ. */
export interface UserDifference {
  readonly user: HsmUserRef
  readonly field: DriftField
  readonly targets: readonly Target[]
  readonly partly: readonly Target[]
}

type UserFact =
  /** The user that the family's applications log in as. */
  | ({ code: 'USER_MISSING' | 'USER_LOCKED' } & UserDifference)
  /** `origin` is where a missing user can be replicated from, and an admin there. */
  | ({ code: 'USER_DIFFERS'; origin: { id: TargetId; admin: string } | null } & UserDifference)
  /** The source doesn't have it. */
  | { code: 'USER_ONLY_HERE'; user: HsmUserRef; targets: readonly Target[] }

type LoginFact =
  /**
   * `at` is the time of an earlier failed login, or null if this check made it. `isStored`: the
   * password is the store's. `isInDoubt`: no cluster has accepted it in this check.
   */
  | {
      code: 'LOGIN_REFUSED'
      user: UserKey
      where: Where
      at: string | null
      isStored: boolean
      isInDoubt: boolean
    }
  /** An earlier command's login failed. Only the admin's next login ends that. */
  | { code: 'ADMIN_LOGIN_BLOCKED'; admin: string; where: Where }
  | { code: 'LOGIN_NEEDS_MFA'; user: UserKey; where: Where }
  /** `unanswered` of the `failures` may have succeeded. */
  | { code: 'LOGIN_TOO_RISKY'; user: UserKey; where: Where; failures: number; unanswered: number }
  /** Neither a store nor the settings have the password. */
  | { code: 'PASSWORD_NOT_GIVEN'; user: UserKey }
  /** The password that was given logs in, and the store has another. */
  | { code: 'STORE_HAS_OTHER_PASSWORD'; user: UserKey }

/** A key in the cluster that has it. Its label may be empty. */
export type NamedKey = Pick<TokenKey, 'reference' | 'label'>

/** A key that the cluster `from` has. */
export interface MissingKey extends NamedKey, Pick<TokenKey, 'owner' | 'isOnEveryHsm'> {
  readonly from: ClusterId
}

/** What a comparison of keys can find. */
export type KeyFact =
  /** `hasOneHsm`: one of the clusters has, so CloudHSM CLI needs an option to use its keys. */
  | {
      code: 'KEYS_MISSING'
      user: UserKey
      clusterId: ClusterId
      keys: readonly MissingKey[]
      hasOneHsm: boolean
    }
  | { code: 'KEYS_CONFLICT'; user: UserKey; clusterId: ClusterId; keys: readonly MissingKey[] }
  | { code: 'KEYS_ON_SOME_HSMS'; user: UserKey; clusterId: ClusterId; keys: readonly NamedKey[] }
  | { code: 'KEYS_MATCHED_BY_NAME'; user: UserKey; keys: readonly NamedKey[] }
  | { code: 'KEYS_NEED_CLI' }

type StoreFact =
  | { code: 'PASSWORD_NOT_STORED'; user: UserKey }
  /** `since` is null if the store's state can't be read. */
  | { code: 'CLUSTER_BEHIND'; user: UserKey; clusterId: ClusterId; since: string | null }
  | { code: 'SECRET_CHANGED'; user: UserKey; at: string; hasPassword: boolean; isRotating: boolean }
  /** Other tools choose the names of the keys, so they may be any text. */
  | { code: 'SECRET_KEYS_DISAGREE'; user: UserKey; names: readonly string[] }
  /** AWS has reported it as in progress for as long as the check waited. */
  | { code: 'REPLICA_STUCK'; copy: ReplicaRef }
  | { code: 'COPY_DIFFERS' | 'COPY_SEPARATE' | 'REPLICA_FAILED' | 'NO_REPLICA'; copy: ReplicaRef }
  /** `ageMs` is null if the store doesn't show that lockstep has ever rotated it. */
  | { code: 'PASSWORD_OVERDUE' | 'PASSWORD_DUE'; ageMs: number | null; everyMs: number }

type RotationFact =
  /** The last rotation was rolled back `at` that time, so the schedule starts no other. */
  | { code: 'SCHEDULE_ON_HOLD'; at: string }
  /** `rotationId` is null if a process has the clusters without a record, as during its checks. */
  | { code: 'ROTATION_RUNNING'; rotationId: RotationId | null }
  | { code: 'ROTATION_PAUSED'; rotationId: RotationId; since: string; problem: Problem | null }
  /** `mayRun`: no lock that this host can read says whether its process has ended. */
  | { code: 'ROTATION_STOPPED'; rotationId: RotationId; owner: Owner; mayRun: boolean }

/** What a check saw. */
export type Fact = Readonly<ClusterFact | UserFact | LoginFact | KeyFact | StoreFact | RotationFact>

/** From the most severe to the least. */
export const SEVERITIES = ['error', 'unknown', 'warning'] as const

/**
 * An `error` makes a family not ready, and `unknown` is what couldn't be checked. A `warning` doesn't
 * change its state.
 */
export type Severity = (typeof SEVERITIES)[number]

/** A fact, how bad it is, and where. The Region is null if it concerns the whole family. */
export type Finding = Fact & { readonly severity: Severity; readonly region: RegionName | null }

const withSeverity =
  (severity: Severity) =>
  (region: RegionName | null, fact: Fact): Finding => ({ ...fact, severity, region })

/** A finding that makes a family not ready. */
export const error = withSeverity('error')
/** A finding about what couldn't be checked. */
export const unknown = withSeverity('unknown')
/** A finding that doesn't change a family's state. */
export const warning = withSeverity('warning')

/** These say that something is wrong. Any other problem only keeps a check from looking. */
const WRONG: readonly Problem['code'][] = [
  'ADMIN_LOGIN_FAILED',
  'ADMIN_NOT_FOUND',
  'CLUSTER_NOT_ACTIVE',
  'CLUSTER_NOT_FOUND',
  'COPY_DETACHED',
  'HSM_NOT_ACTIVE',
  'HSM_NOT_RESPONDING',
  'HSM_UNREACHABLE',
  'HSMS_CHANGED',
  'NOT_A_CLONE',
  'NOT_IN_STORE',
  'OTHER_USER_IN_USE',
  'RECORD_DAMAGED',
  'RECORD_DOES_NOT_FIT',
  'STORE_MALFORMED',
  'STORE_MISSING',
  'STORE_OF_OTHER_CLUSTERS',
  'STORE_OTHER_USER',
  'STORE_OUTDATED',
  'STORED_PASSWORD_INVALID',
  'USER_LOCKED',
]

const BROKEN_KEY = ['key-disabled', 'key-pending-deletion', 'key-missing'] as const

/** The finding for a problem that another command would stop at. */
export const findingOf = (problem: Problem, region: RegionName | null = null): Finding => {
  const fact = { code: 'PROBLEM', problem } as const
  const where = 'where' in problem ? problem.where.region : region
  return isWrong(problem) ? error(where, fact) : unknown(where, fact)
}

const isWrong = (problem: Problem): boolean => {
  // AWS is still adding that HSM. Applications use the others meanwhile.
  if ('state' in problem && problem.state === 'CREATE_IN_PROGRESS') return false
  // It may be in a Region that didn't answer.
  if (problem.code === 'CLUSTER_NOT_FOUND' && 'problems' in problem)
    return problem.problems.length === 0
  // Unlike a denial, the state of the secret's key also stops the applications.
  if (problem.code === 'STORE_UNREADABLE')
    return BROKEN_KEY.some((why) => why === refusalBehind(problem)?.why)
  return WRONG.includes(problem.code)
}

/** The findings of one check. One part that fails doesn't hide the others. */
export class Findings {
  readonly #all = new Map<string, Finding>()

  /** The most severe come first. */
  get all(): readonly Finding[] {
    const rank = ({ severity }: Finding) => SEVERITIES.indexOf(severity)
    return [...this.#all.values()].sort((first, second) => rank(first) - rank(second))
  }

  /** Adds each finding once. */
  add(findings: Finding | readonly Finding[]): void {
    for (const finding of [findings].flat()) this.#all.set(JSON.stringify(finding), finding)
  }

  /**
   * Runs one part of a check. If it has a problem, that is a finding, and the result is null.
   * @throws a bug, and the `LockstepError` `INTERRUPTED`
   */
  async from<T>(part: () => Promise<T> | T): Promise<T | null> {
    try {
      return await part()
    } catch (thrown) {
      if (!isSurvivable(thrown)) throw thrown
      this.add([thrown.problem, ...thrown.others].map((problem) => findingOf(problem)))
      return null
    }
  }
}
