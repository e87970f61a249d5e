/** Where a rotation is found. */
const FINDING = ['STORE', 'AWS', 'file', 'source', 'destination', 'user', 'lock', 'verbose'] as const

/** What every run takes. */
const RUNNING = [
  ...FINDING,
  'ADMIN',
  'APPROVALS',
  'HOOKS',
  'NOTIFICATIONS',
  'RECORD',
  'dry-run',
  'yes',
  'wait-for-drain',
  'skip',
  'retry-admin',
  'lockout-limit',
  'response-timeout',
  'events',
] as const

export const PLAN_OPTIONS = [
  'CLUSTERS',
  'AWS',
  'file',
  'user',
  'admin',
  'skip',
  'reason',
  'create-missing',
  'rollout',
  'lockout-limit',
  'response-timeout',
  'out',
  'verbose',
] as const
export const STATUS_OPTIONS = [...FINDING, 'rotation'] as const
export const ROLLBACK_OPTIONS = [...RUNNING, 'rotation'] as const
const FORWARD = [...RUNNING, 'new-password', 'create-missing', 'bake-time', 'pause-before'] as const
export const RESUME_OPTIONS = [...FORWARD, 'rotation'] as const
export const START_OPTIONS = [...FORWARD, 'utility', 'plan', 'rollout', 'current-password', 'no-rollback'] as const
