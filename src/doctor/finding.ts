import type { AwsAccess } from '../aws/access.js'
import { ApiFailure, failureOf } from '../aws/failure.js'
import type { UtilityName } from '../clusters/choose-utility.js'
import { LockstepError } from '../common/errors.js'
import type { HsmId, RegionName } from '../common/ids.js'
import type { AwsFailure } from '../common/problems/aws-failure.js'
import type { ClusterInRegion, DiscoveryProblem } from '../common/problems/clusters.js'
import type { FailedConnection, FileFault, ModeKeeper } from '../common/problems/host.js'
import type { Notice, Problem } from '../common/problems/problem.js'
import type { SecretPurpose } from '../common/problems/secrets.js'
import type { Summary } from '../rotation/history/summary.js'

/** What any check may come across. */
export type Caught =
  /** A rotation would stop with this problem. */
  | { code: 'PROBLEM'; problem: Problem }
  /** A rotation would show this warning. */
  | { code: 'NOTICE'; notice: Notice }
  /** A rotation would stop on any host. A check of the family says more. */
  | { code: 'FAMILY_IN_THE_WAY'; problem: Problem; summary: Summary | null }
  | { code: 'AWS_FAILED'; failure: AwsFailure; identity?: Identity }
  | { code: 'TIMED_OUT'; limitMs: number }
  | { code: 'BUG'; error: string }

/** What the checks of this host find. */
export type HostFact =
  | { code: 'NO_TERMINAL' | 'TERMINAL' | 'SSH_MAY_DROP' }
  | { code: 'VARIABLES_FINE' | 'LOCK_VARIABLE_DIFFERS' }
  | { code: 'VARIABLE_MISSPELLED'; name: string; meant: string }
  | { code: 'STATE_PREPARED' | 'STATE_RELATIVE'; folder: string }
  | { code: 'TEMP_WRITABLE' | 'TEMP_SHARED'; folder: string }
  | { code: 'STATE_SHARED' | 'STORE_FOLDER_SHARED'; folder: string; keeper: ModeKeeper }

/** What the checks of secrets and of the store find. */
export type SecretFact =
  | {
      code: 'SECRET_FOUND' | 'SECRET_STORED' | 'SECRET_PROMPTED' | 'SECRET_NOT_RUN'
      purpose: SecretPurpose
    }
  /** Its variable or file is missing, but there is a person to ask. */
  | { code: 'SECRET_PROMPTED_INSTEAD'; problem: Problem }
  | { code: 'STORE_READABLE' | 'STORE_CREATABLE'; store: string }
  | { code: 'STORE_NOT_OPENED' }

/** The utility that a rotation would use. `version` is null if it doesn't report one. */
export interface InstalledUtility {
  readonly name: UtilityName
  readonly version: string | null
}

/** What the checks of the utility and its CA file find. `day` is like `2026-12-31`, in UTC. */
export type UtilityFact =
  | { code: 'UTILITY_INSTALLED'; utility: InstalledUtility }
  | { code: 'CA_NOT_NEEDED' }
  | { code: 'CA_UNREADABLE'; path: string; fault: FileFault }
  | { code: 'CA_EMPTY'; path: string }
  | { code: 'CA_VALID' | 'CA_EXPIRING' | 'CA_EXPIRED' | 'CA_NOT_YET'; path: string; day: string }
  | { code: 'CA_FOREIGN'; path: string; clusters: readonly ClusterInRegion[] }

/** Whose AWS credentials were checked. */
export type Identity = Pick<AwsAccess, 'profile' | 'roleArn'>

/** What the checks of AWS and of the receivers of notifications find. */
export type AwsFact =
  | { code: 'CLOCK_AGREES' }
  | { code: 'CLOCK_DIFFERS'; seconds: number; isBehind: boolean; allowedSeconds: number }
  | { code: 'CLOCK_UNKNOWN'; failure: AwsFailure }
  | { code: 'CREDENTIALS_VALID'; identity: Identity; caller: string }
  | { code: 'CREDENTIALS_EXPIRING'; identity: Identity; leftMs: number }
  | { code: 'CREDENTIALS_EXPIRED'; identity: Identity; at: string }
  | { code: 'CALLER_UNKNOWN'; identity: Identity; failure: AwsFailure }
  | { code: 'CLUSTERS_LISTED' }
  | { code: 'CLUSTERS_NOT_LISTED'; problems: readonly DiscoveryProblem[] }
  | { code: 'LOCK_TABLE_USABLE'; table: string }
  | { code: 'LOCK_TABLE_NOT_TRIED' | 'RECEIVER_NOT_RUN' }
  | { code: 'RECEIVERS_IN_ONE_REGION'; region: RegionName }
  | { code: 'RECEIVER_REACHED'; receiver: string }
  | { code: 'RECEIVER_FAILED'; receiver: string; problem: Problem }

/** Why the checks of a plan can't run. */
export type PlanObstacle = 'hsm-unreachable' | 'not-listed' | 'utility'

/** What the checks of the clusters find. `hsms` counts the active ones. */
export type ClusterFact =
  | { code: 'PORT_OPEN'; cluster: ClusterInRegion; port: number; hsms: number }
  | {
      code: 'PORT_CLOSED'
      cluster: ClusterInRegion
      port: number
      hsms: number
      securityGroup: string | undefined
      unreachable: readonly {
        hsmId: HsmId
        address: string
        failures: readonly FailedConnection[]
      }[]
    }
  | { code: 'PLAN_PASSED' }
  | { code: 'PLAN_STOPPED'; summary: Summary }
  | { code: 'PLAN_NOT_RUN'; obstacle: PlanObstacle }
  | { code: 'KEYS_NOT_TRIED'; needed: number }

/** What a check saw: a code with its facts. */
export type Fact = Readonly<Caught | HostFact | SecretFact | UtilityFact | AwsFact | ClusterFact>

/** One result of a check. A `failure` would stop a rotation on this host. */
export type Finding = Fact & { readonly status: 'ok' | 'warning' | 'failure' | 'not-checked' }

const withStatus =
  (status: Finding['status']) =>
  (fact: Fact): Finding => ({ ...fact, status })

export const ok = withStatus('ok')
export const warning = withStatus('warning')
export const failure = withStatus('failure')
export const notChecked = withStatus('not-checked')

/** What is known about anything that a check has caught. */
export const caught = (error: unknown): Caught => {
  if (error instanceof LockstepError) return { code: 'PROBLEM', problem: error.problem }
  if (error instanceof ApiFailure) return { code: 'AWS_FAILED', failure: failureOf(error) }
  return { code: 'BUG', error: String(error) }
}

/** These are about the clusters, their users or what the store contains, and not about a host. */
const OF_THE_FAMILY: readonly Problem['code'][] = [
  'CLONE_NOT_LISTED',
  'CLUSTER_NOT_ACTIVE',
  'HSM_NOT_ACTIVE',
  'NOT_A_CLONE',
  'OTHER_USER_IN_USE',
  'ROTATION_IN_PROGRESS',
  'STORE_OUTDATED',
  'STORED_PASSWORD_INVALID',
  'USER_INCONSISTENT',
  'USER_LOCKED',
  'USER_MISSING',
  'USER_NOT_FOUND',
]

const problemOf = (finding: Finding): Problem | undefined => {
  if (finding.code === 'PLAN_STOPPED') return finding.summary.problems[0]
  return finding.code === 'PROBLEM' ? finding.problem : undefined
}

/**
 * Leaves what is wrong with the family to `check`. It still gets a line, because the checks that it
 * has stopped didn't pass.
 */
export const aboutThisHost = (finding: Finding): Finding => {
  const problem = problemOf(finding)
  if (problem === undefined || !OF_THE_FAMILY.includes(problem.code)) return finding
  const summary = finding.code === 'PLAN_STOPPED' ? finding.summary : null
  return warning({ code: 'FAMILY_IN_THE_WAY', problem, summary })
}
