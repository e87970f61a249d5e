import type { RepairOptions } from '../family/actions/repair.js'
import type { Settings } from '../family/settings.js'
// The flags that several commands share. One that is also a key of `lockstep.yaml` stays text here:
// `parseSettings` reads both. A flag without `helpGroup` is on a command's first page of help.

import { Args, Flags } from '@oclif/core'
import { STAGES, type Stage } from '../common/stages.js'
import type { RunOptions } from '../family/actions/run.js'
import { DEFAULTS, LOCKOUT_LIMITS, UTILITY_CHOICES } from '../family/settings.js'
import { ROLLOUTS } from '../rotation/record/targets.js'
import { readSecretForm } from '../secrets/secret-form.js'

/** A flag that can be repeated. Each takes one value, so that a FAMILY after it isn't another. */
export const listFlag = Flags.custom({ multiple: true, multipleNonGreedy: true })

/** What a flag that is no setting has, so that printed commands repeat no mistyped value of it. */
export type Readable = { isReadable(text: string): boolean }

const SECRET = { helpValue: 'SECRET', isReadable: (text: string) => readSecretForm(text) !== null }

/** A flag that is no setting, and says where a secret comes from. Read it with `readSecretFlag`. */
export const secretFlag = Flags.custom<string>(SECRET)

/** The argument of commands that take a family's name instead of flags. */
export const familyArg = {
  // Without `ignoreStdin`, a password that is piped in would become the name.
  family: Args.string({ description: 'Family in lockstep.yaml', ignoreStdin: true }),
}

export const fileFlag = {
  file: Flags.string({
    summary: 'File to use instead of lockstep.yaml',
    helpValue: 'FILE',
    helpGroup: 'client',
    env: 'LOCKSTEP_FILE',
  }),
}

export const clusterFlags = {
  source: Flags.string({ summary: 'First cluster, as REGION/CLUSTER-ID', helpValue: 'CLUSTER' }),
  destination: listFlag({ summary: 'Clone of that cluster', helpValue: 'CLUSTER' }),
  cold: listFlag({
    summary: 'Clone that usually has no HSMs',
    helpValue: 'CLUSTER',
    helpGroup: 'client',
  }),
}

export const utilityFlag = {
  utility: Flags.string({
    summary: "AWS's program; auto picks cmu if all HSMs are hsm1.medium",
    helpGroup: 'client',
    options: [...UTILITY_CHOICES],
    default: DEFAULTS.utility,
  }),
}

export const userFlag = {
  user: listFlag({ summary: 'User whose password changes', helpValue: 'CU:NAME' }),
}

export const alternateFlag = {
  alternate: Flags.boolean({
    summary: 'The two users take turns, and share one secret',
    helpGroup: 'client',
  }),
}

export const adminStoreFlags = {
  'second-admin': Flags.string({
    summary: "Admin who changes the first admin's password",
    helpValue: 'NAME',
    helpGroup: 'client',
  }),
  'admin-store': Flags.string({
    summary: "Where to keep the two admins' passwords",
    helpValue: 'STORE',
    helpGroup: 'client',
  }),
}

export const adminFlags = {
  admin: listFlag({ summary: 'HSM admin who makes the change', helpValue: '[CLUSTER=]NAME' }),
  'admin-password': listFlag({ summary: "That admin's password", helpValue: '[CLUSTER=]SECRET' }),
  ...adminStoreFlags,
}

export const passwordFlags = {
  'new-password': listFlag({
    summary: 'New password, or "generate"',
    helpValue: '[USER=]SECRET|generate|store:VERSION',
  }),
  'current-password': listFlag({
    summary: 'Old password; makes a rollback possible',
    helpValue: '[USER=]SECRET',
  }),
}

export const storeKeyFlags = {
  'store-passphrase': Flags.string({
    summary: 'Passphrase of a file store',
    helpValue: 'SECRET',
    helpGroup: 'client',
  }),
  'store-recipient': listFlag({
    summary: 'age recipient of a file store',
    helpValue: 'KEY',
    helpGroup: 'client',
  }),
  'store-identity': Flags.string({
    summary: 'age identity that decrypts a file store',
    helpValue: 'SECRET',
    helpGroup: 'client',
  }),
}

export const storeFlags = {
  store: Flags.string({ summary: 'Where to keep the passwords', helpValue: 'STORE' }),
  ...storeKeyFlags,
}

export const rotationFlag = {
  rotation: Flags.string({ summary: 'Rotation, as "rotate status" shows it', helpValue: 'ID' }),
}

export const outFlag = {
  out: Flags.string({ summary: 'File to write, or - for stdout', helpValue: 'FILE' }),
}

export const yesFlag = { yes: Flags.boolean({ summary: "Don't ask for confirmation", char: 'y' }) }

export const dryRunFlag = { 'dry-run': Flags.boolean({ summary: 'Show the plan and stop' }) }

export const rolloutFlag = {
  rollout: Flags.string({
    summary: 'How to change the Regions after the canary',
    helpGroup: 'pace',
    options: [...ROLLOUTS],
    default: DEFAULTS.rollout,
  }),
}

export const paceFlags = {
  'bake-time': Flags.string({
    summary: 'How long to wait between Regions',
    helpValue: 'TIME',
    helpGroup: 'pace',
  }),
  'pause-before': Flags.option({
    summary: 'Pause before this step',
    helpGroup: 'pace',
    options: STAGES,
  })(),
}

export const skipFlags = {
  skip: listFlag({
    summary: 'Continue without this HSM, cluster or Region',
    helpValue: 'HSM|CLUSTER|REGION',
    helpGroup: 'failures',
  }),
  reason: Flags.string({
    summary: 'Why you rotate, or why you skip',
    helpValue: 'TEXT',
    helpGroup: 'failures',
  }),
}

export const createMissingFlag = {
  'create-missing': Flags.boolean({
    summary: "Create the user on HSMs that don't have it",
    helpGroup: 'failures',
  }),
}

export const discardFlag = {
  'discard-pending': Flags.boolean({
    summary: "Replace a rotation that can't be continued or rolled back",
    helpGroup: 'failures',
  }),
}

export const retryFlag = {
  retry: Flags.boolean({
    summary: 'Try a password again that a cluster has refused',
    helpGroup: 'failures',
  }),
}

export const lockoutFlag = {
  'lockout-limit': Flags.integer({
    summary: 'Failed logins that lock a user',
    helpValue: 'N',
    helpGroup: 'failures',
    ...LOCKOUT_LIMITS,
    default: DEFAULTS.lockoutLimit,
  }),
}

export const approvalFlags = {
  approver: listFlag({
    summary: 'Admin who can approve for a quorum',
    helpValue: '[CLUSTER=]NAME=SIGNER',
    helpGroup: 'approvals',
  }),
  'approver-key': listFlag({
    summary: "A signer's public key, as registered on the HSMs",
    helpValue: 'NAME=FILE',
    helpGroup: 'approvals',
  }),
  'admin-mfa': listFlag({
    summary: "Who signs the admin's MFA token",
    helpValue: '[CLUSTER=]SIGNER',
    helpGroup: 'approvals',
  }),
  'wait-for-approval': Flags.string({
    summary: 'How long to wait for each signature',
    helpValue: 'TIME',
    helpGroup: 'approvals',
    default: `${DEFAULTS.approvalWaitMs / 60_000}m`,
  }),
  'allow-self-approval': Flags.boolean({
    summary: 'Let the admin who makes the change approve it too',
    helpGroup: 'approvals',
  }),
}

export const userMfaFlag = {
  'user-mfa': listFlag({
    summary: "Who signs a rotated user's MFA token",
    helpValue: 'USER=SIGNER',
    helpGroup: 'approvals',
  }),
}

export const notifyFlags = {
  notify: listFlag({
    summary: 'Where to report start, pause, signing requests and end',
    helpValue: 'webhook:URL|sns:ARN|command:CMD',
    helpGroup: 'hooks',
  }),
  'notify-secret': Flags.string({
    summary: 'Key that signs webhook requests',
    helpValue: 'SECRET',
    helpGroup: 'hooks',
  }),
}

/** Who lockstep is in AWS. */
export const identityFlags = {
  profile: listFlag({
    summary: 'AWS profile, also for secrets, lock and SNS',
    helpValue: 'NAME',
    helpGroup: 'client',
  }),
  'role-arn': Flags.string({ summary: 'Role to assume', helpValue: 'ARN', helpGroup: 'client' }),
  'role-name': Flags.string({
    summary: "Assume this role instead, in the account of each family's role",
    helpValue: 'NAME',
    helpGroup: 'client',
  }),
  accounts: Flags.string({
    summary: 'YAML file with several accounts and roles',
    helpValue: 'FILE',
    helpGroup: 'client',
  }),
  'endpoint-url': Flags.string({
    summary: "Endpoint instead of AWS's",
    helpValue: 'URL',
    helpGroup: 'client',
  }),
}

export const awsFlags = {
  region: listFlag({
    summary: 'Region to search, instead of all',
    helpValue: 'REGION',
    helpGroup: 'client',
  }),
  ...identityFlags,
}

export const lockFlag = {
  lock: Flags.string({
    summary: 'Table that shares locks and failed logins with other hosts',
    helpValue: 'dynamodb:REGION/TABLE',
    helpGroup: 'client',
    env: 'LOCKSTEP_LOCK',
  }),
}

export const verboseFlag = {
  verbose: Flags.boolean({ summary: 'Show all details', helpGroup: 'output' }),
}

/** For every command that talks to the HSMs of a family. */
export const hsmFlags = {
  ...awsFlags,
  'response-timeout': Flags.string({
    summary: 'How long to wait for an HSM (default: 3m, with cmu 30s)',
    helpValue: 'TIME',
    helpGroup: 'client',
  }),
  ...fileFlag,
  ...verboseFlag,
  transcript: Flags.string({
    summary: "Save the dialog with AWS's utility, without passwords or IDs",
    helpValue: 'FILE',
    helpGroup: 'output',
  }),
}

/** What finds a rotation that has begun. */
export const existingRotationFlags = {
  ...clusterFlags,
  ...userFlag,
  ...alternateFlag,
  ...storeFlags,
  ...rotationFlag,
  ...awsFlags,
  ...lockFlag,
  ...fileFlag,
}

/** What `rotate start`, `resume` and `rollback` have in common. */
export const runFlags = {
  ...dryRunFlag,
  ...yesFlag,
  'wait-for-drain': Flags.string({
    summary: 'How long to wait for the user to log out',
    helpValue: 'TIME',
    helpGroup: 'pace',
    default: '0s',
  }),
  ...skipFlags,
  ...retryFlag,
  ...lockoutFlag,
  ...approvalFlags,
  ...userMfaFlag,
  'before-change': Flags.string({
    summary: "Run before each run's first change; a failure pauses",
    helpValue: 'CMD',
    helpGroup: 'hooks',
  }),
  'after-change': Flags.string({
    summary: 'Run when the change is complete or rolled back',
    helpValue: 'CMD',
    helpGroup: 'hooks',
  }),
  ...notifyFlags,
  ticket: Flags.string({
    summary: 'Change or incident number, e.g. CHG0042',
    helpValue: 'TEXT',
    helpGroup: 'output',
  }),
  events: Flags.string({
    summary: 'Write progress as JSON Lines; - is stdout',
    helpValue: 'FILE|-',
    helpGroup: 'output',
  }),
  ...hsmFlags,
  ...lockFlag,
}

const { skip: _skip, ...ofWholeRun } = runFlags

/** A failover and a failback take the clusters, users and stores only from the family. */
export const recoveryFlags = {
  ...adminFlags,
  'current-password': listFlag({
    summary: 'The password to set, if the store has none',
    helpValue: '[USER=]SECRET',
  }),
  ...storeKeyFlags,
  ...ofWholeRun,
  ...discardFlag,
}

/** The flags of one run, as the library takes them. */
export const runOptions = (flags: {
  readonly yes: boolean
  readonly 'dry-run': boolean
  readonly retry: boolean
  readonly skip?: readonly string[] | undefined
  readonly reason?: string | undefined
  readonly ticket?: string | undefined
  readonly 'pause-before'?: Stage | undefined
}): RunOptions => {
  const { yes: confirmed, 'dry-run': dryRun, 'pause-before': pauseBefore } = flags
  const { retry, skip, reason, ticket } = flags
  return { confirmed, dryRun, pauseBefore, retry, skip, reason, ticket }
}

/** The flags of a repair, a failover or a failback, as the library takes them. */
export const repairOptions = (
  flags: Parameters<typeof runOptions>[0] & { readonly 'discard-pending': boolean },
  { currentPasswords, adminPasswords }: Settings,
): RepairOptions => ({
  ...runOptions(flags),
  discardPending: flags['discard-pending'],
  currentPasswords,
  adminPasswords,
})
