// The library. docs/library.md introduces it; the command line is its first caller.

export { LockstepError } from './common/errors.js'
export type { Notice, Problem } from './common/problems/problem.js'
export type { SecretPurpose } from './common/problems/secrets.js'
export { Secret } from './common/secret.js'
export type { ConfigOptions } from './family/actions/clusters.js'
export type { DoctorOptions } from './family/actions/doctor.js'
export type { DueOptions, DueStatus, NotDue } from './family/actions/due.js'
export type { RotationChoice } from './family/actions/locate.js'
export type { ClusterPasswordOptions, PasswordOptions } from './family/actions/read-password.js'
export type { ResumeOptions, RollbackOptions } from './family/actions/resume.js'
export type { RotateOptions } from './family/actions/rotate.js'
export type { PlanOptions, RotationResult, RunOptions } from './family/actions/run.js'
export type { RotationStatus, StatusOptions } from './family/actions/status.js'
export type { UnlockOptions } from './family/actions/unlock.js'
export type { SyncOptions } from './family/actions/users.js'
export { type Family, openFamilies, openFamily } from './family/family.js'
export { type FileOptions, readFamilies, readFamily } from './family/file/read-families.js'
export type { Host, HostEvent, Preview, Question } from './family/host.js'
export { withOverrides } from './family/overrides.js'
export {
  type ParseOptions,
  parseSettings,
  type Settings,
  type SettingsText,
} from './family/settings.js'
export type { Summary } from './rotation/history/summary.js'
export type { Plan } from './rotation/record/plan.js'
