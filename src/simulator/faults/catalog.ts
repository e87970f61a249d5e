import type { FaultFlag, FaultOptions } from './options.js'

/** What a fault applies to, and which flags it takes. */
export interface FaultDefinition {
  readonly target: 'hsm' | 'cluster' | 'region' | 'aws' | 'secrets'
  /**
   * Whether `--hsm`, `--cluster` or `--region` is required or not accepted. By default, they are
   * optional.
   */
  readonly scope?: 'required' | 'global'
  readonly required?: readonly FaultFlag[]
  readonly optional?: readonly FaultFlag[]
  /** The fault's line in the help, of at most 57 characters. */
  readonly summary: string
}

const hsm = { target: 'hsm' } as const
const cluster = { target: 'cluster', scope: 'required' } as const
const region = { target: 'region', scope: 'required', optional: ['fast'] } as const
const aws = { target: 'aws' } as const
const secrets = { target: 'secrets' } as const
const CALL_FLAGS = ['operation', 'nth', 'user'] as const

/** Every fault, in the order of the help. `server/apply-fault.ts` carries them out. */
export const FAULTS = {
  unreachable: { ...hsm, summary: 'Refuse connections and close open ones' },
  silent: { ...hsm, summary: 'Accept connections but never respond' },
  slow: { ...hsm, summary: 'Delay every operation', required: ['ms'] },
  busy: { ...hsm, summary: 'Throttle requests', optional: ['times'] },
  limited: { ...hsm, summary: 'Enter limited commands mode (no end-to-end encryption)' },
  mtls: { ...hsm, summary: 'Disconnect a CloudHSM CLI without a client certificate' },
  'refuse-login': {
    ...hsm,
    summary: 'Reject correct passwords',
    optional: ['user', 'nth', 'from', 'counted'],
  },
  refuse: {
    ...hsm,
    summary: 'Fail an operation',
    required: ['operation'],
    optional: ['nth', 'user'],
  },
  drop: {
    ...hsm,
    summary: 'Drop the connection during an operation',
    optional: [...CALL_FLAGS, 'executes'],
  },
  'die-after': { ...hsm, summary: 'Complete an operation but never respond', optional: CALL_FLAGS },
  late: {
    ...hsm,
    summary: 'Complete an operation after the client disconnects',
    optional: [...CALL_FLAGS, 'ms'],
  },
  'logged-in': { ...hsm, summary: "Open an application's session for a user", required: ['user'] },
  'stale-clients': {
    ...hsm,
    summary: 'Let applications lock a user with its old password',
    required: ['user'],
  },
  'missing-user': { ...hsm, summary: 'Remove a user; --off restores it', required: ['user'] },
  failures: {
    ...hsm,
    summary: "Set a user's failed logins; the lockout limit locks it",
    required: ['user', 'count'],
  },
  'set-password': {
    ...hsm,
    summary: 'Change a password; --off restores it',
    required: ['user', 'password'],
  },
  'sync-refuse': { ...hsm, summary: 'Refuse to replicate a user that exists' },
  'wrong-masking-key': {
    ...hsm,
    summary: 'Reject users from clones, as an unrelated cluster does',
  },
  full: { ...hsm, summary: 'Have no room for another user' },
  quorum: {
    ...hsm,
    summary: 'Require approvals for user management (default: 2)',
    optional: ['count'],
  },
  'tokens-expire': {
    ...hsm,
    summary: 'Expire quorum tokens now, and new ones after --ms',
    optional: ['ms'],
  },
  'left-token': {
    ...hsm,
    summary: "Add a quorum token from a user's earlier login",
    required: ['user'],
  },
  'other-key': { ...hsm, summary: "Reject a user's signatures", required: ['user'] },
  'extra-key': {
    ...hsm,
    scope: 'required',
    summary: "Give a user a key that the other HSMs don't get",
    required: ['user'],
  },
  degraded: {
    ...hsm,
    summary: 'Make AWS report the HSM as DEGRADED, or as --state',
    optional: ['state'],
  },
  replaced: {
    ...hsm,
    summary: 'Put another HSM at the same address',
    optional: ['aws-too', 'users'],
  },

  added: { ...cluster, summary: 'Add an HSM', optional: ['users'] },
  joining: { ...cluster, summary: 'Start to add an HSM with the current users; --off ends it' },
  'cluster-state': {
    ...cluster,
    summary: 'Make AWS report another cluster state',
    required: ['state'],
  },
  'limited-write': {
    ...cluster,
    summary: 'Refuse changes to users, as during a migration',
    optional: ['state'],
  },
  partial: {
    ...cluster,
    summary: 'Fail an operation on the first --count HSMs',
    required: ['operation', 'count'],
    optional: ['nth'],
  },
  'backed-up': {
    ...cluster,
    summary: 'Create a backup dated --ms from now',
    optional: ['copy-to', 'ms'],
  },

  'region-lost': { ...region, summary: 'Silence its HSMs and APIs, and stop its replication' },
  'region-cut-off': {
    ...region,
    summary: 'Silence its HSMs and APIs for one host',
    required: ['host'],
  },

  throttle: { ...aws, summary: 'Throttle calls', optional: ['times'] },
  'aws-error': { ...aws, summary: 'Fail calls with an internal error', optional: ['times'] },
  'aws-reset': { ...aws, summary: 'Reset connections', optional: ['times'] },
  'aws-delay': { ...aws, summary: 'Delay every call', required: ['ms'] },
  'expired-credentials': {
    ...aws,
    summary: 'Reject the credentials as expired',
    optional: ['times'],
  },
  'region-denied': { ...aws, scope: 'required', summary: 'Deny a Region by policy' },
  'region-not-enabled': {
    ...aws,
    scope: 'required',
    summary: 'Reject the credentials, as a disabled Region does',
  },
  'action-denied': {
    ...aws,
    summary: 'Deny one action by policy, e.g. DescribeBackups',
    required: ['action'],
  },
  'aws-clock': {
    ...aws,
    scope: 'global',
    summary: "Set AWS's clock ahead, in all Regions",
    required: ['ms'],
  },

  'replica-failed': { ...secrets, summary: 'Fail the replicas; they keep serving what they have' },
  'stale-reads': {
    ...secrets,
    summary: 'Hide each change of a secret from reads for a while',
    required: ['ms'],
  },
} as const satisfies Record<string, FaultDefinition>

/** The argument of `lockstep-sim fault`. */
export type FaultName = keyof typeof FAULTS

/** The names of the faults of one target. */
export type FaultOf<Target extends FaultDefinition['target']> = {
  [Name in FaultName]: (typeof FAULTS)[Name]['target'] extends Target ? Name : never
}[FaultName]

/** Tells whether there is such a fault. */
export function isFaultName(text: string): text is FaultName {
  return Object.hasOwn(FAULTS, text)
}

/** A fault to turn on or off. Without HSMs, clusters and Regions, it applies everywhere. */
export interface FaultRequest {
  readonly kind: FaultName
  readonly off: boolean
  /** The IDs of the HSMs. A replaced HSM also matches its original ID. */
  readonly hsms: readonly string[]
  readonly clusters: readonly string[]
  readonly regions: readonly string[]
  readonly options: FaultOptions
}

/** The JSON of `lockstep-sim fault`. */
export interface FaultReport {
  readonly kind: FaultName
  readonly off: boolean
  /** Current IDs of the affected HSMs. */
  readonly hsms: readonly string[]
}
