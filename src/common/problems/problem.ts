import type { AdminsNotice, AdminsProblem } from './admins.js'
import type { ApprovalsProblem } from './approvals.js'
import type { AwsProblem } from './aws.js'
import type { ClientConfigNotice, ClientConfigProblem } from './client-config.js'
import type { ClustersNotice, ClustersProblem } from './clusters.js'
import type { CommandLineProblem } from './command-line.js'
import type { DrNotice, DrProblem } from './dr.js'
import type { FamilyNotice, FamilyProblem } from './family.js'
import type { HostProblem } from './host.js'
import type { HsmProblem } from './hsm.js'
import type { JournalNotice, JournalProblem } from './journal.js'
import type { LocksNotice, LocksProblem } from './locks.js'
import type { DeliveryProblem, NotificationsNotice } from './notifications.js'
import type { QuestionsProblem } from './questions.js'
import type { ReportProblem } from './report.js'
import type { RotationProblem } from './rotation.js'
import type { SecretsNotice, SecretsProblem } from './secrets.js'
import type { SettingsProblem } from './settings.js'
import type { StoreNotice, StoreProblem } from './store.js'
import type { UsersProblem } from './users.js'

/** A problem that any command may have. Records and journals don't keep its facts. */
export type GeneralProblem =
  | AdminsProblem
  | ApprovalsProblem
  | AwsProblem
  | ClientConfigProblem
  | ClustersProblem
  | CommandLineProblem
  | DrProblem<{ problem: Problem }>
  | FamilyProblem<{ problem: Problem }>
  | HostProblem
  | HsmProblem
  | JournalProblem
  | LocksProblem
  | DeliveryProblem
  | QuestionsProblem
  | ReportProblem
  | SecretsProblem
  | SettingsProblem
  | StoreProblem
  | UsersProblem

/**
 * Why a command stops, as a code with plain facts. A code may have variants, which `reason` tells
 * apart. In every problem, `where` is a cluster with HSMs, and `user` is a `UserKey`.
 */
export type Problem = Readonly<RotationProblem | GeneralProblem>

/** Something that the operator should know, and that doesn't stop the command. */
export type Notice = Readonly<
  | AdminsNotice
  | ClientConfigNotice
  | ClustersNotice
  | DrNotice
  | FamilyNotice<Problem>
  | JournalNotice
  | LocksNotice
  | NotificationsNotice<Problem>
  | SecretsNotice
  | StoreNotice
>

/** Receives notices as they occur. */
export type Notify = (notice: Notice) => void

/** The code that scripts see. */
export const codeOf = (problem: Problem): string =>
  problem.code === 'EXTERNAL' ? problem.cause.code : problem.code
