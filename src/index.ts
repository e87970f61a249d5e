// The library. docs/library.md introduces it; the command line is its first caller.

export type { SignerForm } from './approvals/signers.js'
export type { Finding } from './check/findings.js'
export type {
  AdminAge,
  ColdCluster,
  OpenRotation,
  PasswordAge,
  Readiness,
  RegionCheck,
  RegionState,
} from './check/result.js'
export type { FamilyCheck } from './check/verdict.js'
export type { ClientConfig } from './client-config/config-file.js'
export type { Cluster, ClusterRef } from './clusters/cluster.js'
export type { Discovery } from './clusters/discovery/discovery.js'
export { LockstepError } from './common/errors.js'
export type { HsmUserRef, UserKey } from './common/hsm-user.js'
export {
  type ClusterId,
  type HsmId,
  isClusterId,
  isRegionName,
  isRotationId,
  type RegionName,
  type RotationId,
} from './common/ids.js'
export type { Notice, Problem } from './common/problems/problem.js'
export type { SecretPurpose } from './common/problems/secrets.js'
export { Secret } from './common/secret.js'
export type { Silence } from './common/silence.js'
export type { Stage } from './common/stages.js'
export type { AccessPolicy } from './doctor/access-policy.js'
export type { Diagnosis } from './doctor/run-checks.js'
export type { RecoveryPlan, RecoveryResult, SecretPlan, TaskResult } from './dr/result.js'
export type { CheckOptions } from './family/actions/check.js'
export type {
  ConfigOptions,
  MergedConfig,
} from './family/actions/clusters.js'
export type { DoctorOptions, PolicyOptions } from './family/actions/doctor.js'
export type { DueOptions, NotDue } from './family/actions/due.js'
export type { JournalSearch, RotationChoice } from './family/actions/locate.js'
export type {
  AdminPasswordOptions,
  ClusterPasswordOptions,
  PasswordOptions,
} from './family/actions/read-password.js'
export type { RepairOptions } from './family/actions/repair.js'
export type { ResumeOptions, RollbackOptions } from './family/actions/resume.js'
export type { RotateOptions } from './family/actions/rotate.js'
export type { PlanOptions, RotationResult, RunOptions } from './family/actions/run.js'
export type { RotationList, RotationStatus, StatusOptions } from './family/actions/status.js'
export type { UnlockOptions } from './family/actions/unlock.js'
export type { SyncOptions, SyncResult, UserListing } from './family/actions/users.js'
export type { AdminOptions } from './family/admins/rotate-admin.js'
export { type Family, openFamilies, openFamily } from './family/family.js'
export {
  type FamiliesFile,
  type FamilyEntry,
  type FileOptions,
  type NamedSettings,
  readFamilies,
  readFamily,
} from './family/file/read-families.js'
export type { AdminChange, Host, HostEvent, Preview, Question } from './family/host.js'
export { withOverrides } from './family/overrides.js'
export type { FailbackOptions } from './family/recovery/failback.js'
export type { FailoverOptions } from './family/recovery/failover.js'
export type { RunbookCluster, RunbookFacts, RunbookSecret } from './family/recovery/runbook.js'
export {
  type ParseOptions,
  parseSettings,
  type Settings,
  type SettingsText,
} from './family/settings.js'
export type { ForCluster, ForUser } from './family/values.js'
export { Transcript } from './hsm/transcript/transcript.js'
export type { LockForm } from './locks/lock-form.js'
export type { NotifyForm } from './notifications/notify-form.js'
export type { Outbox } from './notifications/outbox.js'
export type { Notification } from './notifications/receiver.js'
export type { AdminPassword } from './rotation/admins/history.js'
export type { RotationState } from './rotation/history/state.js'
export type { Summary } from './rotation/history/summary.js'
export type { Entry } from './rotation/journal/events.js'
export type { ClusterPassword } from './rotation/passwords/cluster-passwords.js'
export type { Plan } from './rotation/record/plan.js'
export type { NewPasswordForm, SecretForm } from './secrets/secret-form.js'
export type { StoredPassword } from './store/copy-password.js'
export type { Label } from './store/store.js'
export type { StoreForm } from './store/store-form.js'
export type { SyncPlan } from './users/sync-plan.js'
