import { parseAdminMfa, parseApprover, parseApproverKey, parseUserMfa } from '../../approvals/signer-form.js'
import { UTILITY_CHOICES } from '../../clusters/utility.js'
import { parseUserRef } from '../../common/hsm-user.js'
import { parseLockForm } from '../../locks/lock-form.js'
import { parseNotifyForm } from '../../notifications/notify-form.js'
import { REPORT_FORMATS } from '../../report/formats.js'
import { DEFAULT_LOCKOUT_LIMIT } from '../../rotation/login-gate.js'
import { ROLLOUTS, STAGES } from '../../rotation/targets.js'
import { parseNewPassword, parseSecretForm, parseUserSecret } from '../../secrets/secret-form.js'
import { parseStoreForm } from '../../store/store-form.js'
import { parseClusterAdmin, parseClusterRef, parseClusterSecret, parseTime } from './values.js'

/** One flag. With neither `value` nor `choices` it is a switch. */
export interface Option {
  readonly help: string
  /** How help shows the value. Completion reads it too, and a trailing `FILE` marks a path. */
  readonly value?: string
  readonly choices?: readonly string[]
  /** Makes the value an integer. */
  readonly range?: readonly [min: number, max: number]
  readonly default?: string | number
  readonly multiple?: true
  /** A value with `CLUSTER=` or `USER=` before it overrides the family's value for that one only. */
  readonly per?: 'CLUSTER' | 'USER'
  readonly char?: 'y'
  readonly env?: string
  readonly exclusive?: string[]
  readonly dependsOn?: string[]
  /** Makes it a key of `lockstep.yaml`; a function also validates the value there. Consent for one run is never a key. */
  readonly key?: true | ((text: string, flag: string) => unknown)
}

/** Every flag of every command, by help group and in the order of `--help`. */
export const OPTIONS = {
  CLUSTERS: {
    source: { help: 'Cluster to change first', value: 'CLUSTER', key: parseClusterRef },
    destination: { help: 'Clone to change next', value: 'CLUSTER', multiple: true, key: parseClusterRef },
    utility: {
      help: "AWS's program to use; auto picks cmu only if all HSMs are hsm1.medium",
      choices: UTILITY_CHOICES,
      default: 'auto',
      key: true,
    },
  },
  WHAT: {
    user: { help: 'HSM user, e.g. CU:app_crypto', value: 'CU:NAME', multiple: true, key: parseUserRef },
    file: { help: 'Families file, instead of lockstep.yaml', value: 'FILE', env: 'LOCKSTEP_FILE' },
    plan: {
      help: 'Plan to carry out, if the clusters still match it',
      value: 'FILE',
      exclusive: ['source', 'destination', 'user', 'rollout'],
    },
    rotation: { help: 'Rotation, as rotate list shows it', value: 'ID' },
    'create-missing': { help: "Create the user on HSMs that don't have it", key: true },
    from: { help: 'Where to replicate users from', value: 'HSM|CLUSTER' },
    label: { help: 'Which password to copy', choices: ['pending', 'current', 'previous'], default: 'current' },
    due: { help: 'List only the families that are due' },
    'skip-inactive': { help: "Skip HSMs that aren't ACTIVE" },
  },
  ADMIN: {
    admin: {
      help: 'HSM admin who makes the change',
      value: 'NAME',
      per: 'CLUSTER',
      multiple: true,
      key: parseClusterAdmin,
    },
    'admin-password': {
      help: "That admin's password",
      value: 'SECRET',
      per: 'CLUSTER',
      multiple: true,
      key: parseClusterSecret,
    },
  },
  PASSWORDS: {
    'new-password': {
      help: 'New password; current and store:VERSION take it from the store',
      value: 'SECRET|generate|current|store:VERSION',
      per: 'USER',
      multiple: true,
      key: parseNewPassword,
    },
    'current-password': {
      help: 'Old password; makes a rollback possible',
      value: 'SECRET',
      per: 'USER',
      multiple: true,
      key: parseUserSecret,
    },
    password: { help: 'Password to verify by login', value: 'SECRET', per: 'USER', multiple: true },
  },
  STORE: {
    store: {
      help: 'Where to keep passwords: file:PATH, secretsmanager:ID or command:CMD',
      value: 'STORE',
      key: parseStoreForm,
    },
    'store-passphrase': {
      help: 'Passphrase of a file store',
      value: 'SECRET',
      key: parseSecretForm,
    },
    'store-recipient': {
      help: 'age recipient to encrypt a file store to',
      value: 'KEY',
      multiple: true,
      key: true,
    },
    'store-identity': {
      help: 'age identity that decrypts a file store',
      value: 'SECRET',
      key: parseSecretForm,
    },
  },
  SIGNER: {
    as: { help: 'Your name, as the operator knows it', value: 'NAME' },
    key: { help: 'Your private key in PEM, or a command that signs a 32-byte digest', value: 'FILE|command:CMD' },
    'key-passphrase': { help: 'Passphrase of an encrypted key file', value: 'SECRET', default: 'prompt' },
  },
  PACE: {
    'dry-run': { help: 'Show what would change and stop' },
    yes: { help: "Don't ask for confirmation", char: 'y' },
    rollout: {
      help: 'How the Regions after the canary are changed',
      choices: ROLLOUTS,
      default: 'one-region-at-a-time',
      key: true,
    },
    'bake-time': {
      help: 'How long to wait between Regions, e.g. 5m',
      value: 'TIME',
      key: parseTime,
    },
    'pause-before': { help: 'Pause before this step', choices: STAGES },
    'wait-for-drain': {
      help: 'How long to wait for a logged-in user to log out',
      value: 'TIME',
      default: '0s',
      key: parseTime,
    },
  },
  FAILURES: {
    skip: { help: 'Continue without this HSM, cluster or Region', value: 'HSM|CLUSTER|REGION', multiple: true },
    'retry-admin': { help: "Try the admin's password again after a failed login" },
    'no-rollback': { help: "Continue even if you won't be able to roll back" },
    'lockout-limit': {
      help: 'Number of failed logins that locks a user',
      value: 'N',
      range: [3, 50],
      default: DEFAULT_LOCKOUT_LIMIT,
      key: true,
    },
    'response-timeout': {
      help: 'How long to wait for an HSM; by default 180, with cmu 30 (120 to connect)',
      value: 'SECONDS',
      range: [1, 3600],
      key: true,
    },
    lock: {
      help: 'Table that shares locks and failed logins with other hosts',
      value: 'dynamodb:TABLE',
      env: 'LOCKSTEP_LOCK',
      key: parseLockForm,
    },
  },
  APPROVALS: {
    approver: {
      help: 'Admin who can approve for a quorum; SIGNER is dir:DIR or command:CMD',
      value: '[CLUSTER=]NAME=SIGNER',
      multiple: true,
      key: parseApprover,
    },
    'approver-key': {
      help: "A signer's public key, as registered on the HSMs",
      value: 'NAME=FILE',
      multiple: true,
      key: parseApproverKey,
    },
    'admin-mfa': {
      help: "Who signs the admin's MFA token",
      value: 'SIGNER',
      per: 'CLUSTER',
      multiple: true,
      key: parseAdminMfa,
    },
    'user-mfa': {
      help: "Who signs a rotated user's MFA token",
      value: 'USER=SIGNER',
      per: 'USER',
      multiple: true,
      key: parseUserMfa,
    },
    'wait-for-approval': {
      help: 'How long to wait for each signing request',
      value: 'TIME',
      default: '30m',
      key: parseTime,
    },
    'allow-self-approval': { help: 'Let the admin who makes the change approve it too', key: true },
  },
  HOOKS: {
    'before-change': {
      help: 'Command to run before the first change of each run; a failure pauses',
      value: 'CMD',
      key: true,
    },
    'after-change': {
      help: 'Command to run after the rotation has completed or was rolled back',
      value: 'CMD',
      key: true,
    },
  },
  NOTIFICATIONS: {
    notify: {
      help: 'Where to report start, pause, signing requests and end',
      value: 'webhook:URL|sns:ARN|command:CMD',
      multiple: true,
      key: parseNotifyForm,
    },
    'notify-secret': {
      help: 'Key that signs webhook requests',
      value: 'SECRET',
      key: parseSecretForm,
    },
  },
  RECORD: {
    reason: { help: 'Why you rotate, or why you skip an HSM or cluster', value: 'TEXT' },
    ticket: { help: 'Change or incident number, e.g. CHG0042', value: 'TEXT' },
  },
  AWS: {
    region: {
      help: 'Region to search, instead of all or LOCKSTEP_REGIONS',
      value: 'REGION',
      multiple: true,
      key: true,
    },
    profile: { help: 'AWS profile', value: 'NAME', multiple: true, key: true },
    'role-arn': { help: 'Role to assume', value: 'ARN', key: true },
    accounts: {
      help: 'YAML file with accounts: [{profile, regions, roleArn, externalId}]',
      value: 'FILE',
      key: true,
    },
    'endpoint-url': {
      help: "Endpoint to use instead of AWS's",
      value: 'URL',
      env: 'AWS_ENDPOINT_URL',
      key: true,
    },
  },
  OUTPUT: {
    out: { help: 'File to write; - is stdout', value: 'FILE' },
    check: { help: 'Only compare the file with what AWS reports' },
    to: { help: 'Where to copy the password', value: 'file:PATH|command:CMD' },
    force: { help: 'Replace an existing file' },
    format: {
      help: 'Format; by default the extension of --out decides, else markdown',
      choices: REPORT_FORMATS,
    },
    events: { help: 'Write progress as JSON Lines; - is stdout', value: 'FILE|-' },
    verbose: { help: 'Show all details' },
    watch: { help: 'Show progress while a process works on the rotation' },
    'print-policy': { help: 'Print the least IAM policy that these flags need, and stop' },
  },
} as const satisfies Record<string, Record<string, Option>>

/** The table as a list. */
export const ALL_OPTIONS = Object.entries(OPTIONS).flatMap(([group, options]) =>
  Object.entries<Option>(options).map(([name, option]) => ({ ...option, name, group })),
)

export const optionNamed = (name: string): Option | undefined => ALL_OPTIONS.find((option) => option.name === name)
