import { type NamedOption, type Option, parsersIn, section } from './option.js'

const values = parsersIn(() => import('./values.js'))
const users = parsersIn(() => import('../../common/hsm-user.js'))
const secrets = parsersIn(() => import('../../secrets/secret-form.js'))
const stores = parsersIn(() => import('../../store/store-form.js'))
const locks = parsersIn(() => import('../../locks/lock-form.js'))
const signers = parsersIn(() => import('../../approvals/signer-form.js'))
const notifications = parsersIn(() => import('../../notifications/notify-form.js'))

// Sets of commands.
const START = ['rotate start'] as const
const FORWARD = [...START, 'rotate resume'] as const
const RUNS = [...FORWARD, 'rotate rollback'] as const
const WRITES = [...RUNS, 'users sync'] as const
const PLANS = [...START, 'rotate plan'] as const
const EXISTING = ['rotate resume', 'rotate rollback', 'rotate status', 'report'] as const
const USERS = ['users list', 'users drift', 'users verify', 'users sync'] as const
const ON_HSMS = [...RUNS, 'rotate plan', ...USERS] as const
const ON_CLUSTERS = [...ON_HSMS, ...EXISTING, 'config generate', 'doctor'] as const
const ON_FAMILIES = [
  ...ON_CLUSTERS,
  'clusters verify',
  'clusters backups',
  'families init',
  'store get',
] as const
const ON_AWS = [...ON_FAMILIES, 'clusters list'] as const
const ON_STORE = [...WRITES, ...EXISTING, 'doctor', 'store get'] as const
const ON_USERS = [
  ...PLANS,
  ...EXISTING,
  'users verify',
  'users sync',
  'doctor',
  'families init',
  'store get',
] as const
const ALL = [...ON_AWS, 'rotate list', 'rotate force-unlock', 'families list', 'approve'] as const

/** In the order of their topic's help. */
export const COMMANDS = [...new Set(ALL)]

export type CommandName = (typeof ALL)[number]

const KEY_LIST = { key: true, multiple: true } as const
const ONE = { multiple: false } as const
const CLUSTER = { value: 'CLUSTER', key: true, parser: values('parseClusterRef') } as const
const SECRET = { value: 'SECRET', parser: secrets('parseSecretForm') } as const
const TIME = { value: 'TIME', key: true, parser: values('parseTime') } as const

/** Every flag of every command, in the order of `--help`. */
export const OPTIONS = {
  CLUSTERS: section([...ON_CLUSTERS, 'rotate force-unlock'], 'main', {
    source: {
      ...CLUSTER,
      help: 'First cluster, as REGION/CLUSTER-ID',
      example: 'us-east-1/cluster-aaaaaaaaaaa',
      variants: { 'rotate start': { help: 'Cluster to change first, as REGION/CLUSTER-ID' } },
    },
    destination: {
      ...CLUSTER,
      help: 'Clone of that cluster',
      multiple: true,
      variants: { 'rotate start': { help: 'Clone to change next' } },
    },
    utility: {
      commands: [...PLANS, ...USERS, 'config generate', 'doctor'],
      group: 'client',
      help: "AWS's program; auto picks cmu if all HSMs are hsm1.medium",
      choices: ['auto', 'cmu', 'cloudhsm-cli'],
      default: 'auto',
      key: true,
    },
  }),
  USER: section(ON_USERS, 'main', {
    user: {
      ...KEY_LIST,
      help: 'User whose password changes',
      example: 'CU:app_crypto',
      value: 'CU:NAME',
      parser: users('parseUserRef'),
      variants: {
        'users verify': { ...ONE, help: 'User to log in as' },
        'users sync': { ...ONE, help: 'User to replicate' },
        'store get': { help: 'User whose password you need' },
      },
    },
    alternate: {
      commands: [...ON_STORE, 'rotate plan', 'families init'],
      group: 'client',
      help: 'The two users take turns, and share one secret',
      key: true,
      variants: {
        'rotate start': {
          group: 'pace',
          help: 'Switch between two users, so that applications keep running',
        },
      },
    },
  }),
  ADMIN: section([...WRITES, 'doctor'], 'main', {
    admin: {
      commands: [...WRITES, 'doctor', 'rotate plan', 'families init'],
      ...KEY_LIST,
      help: 'HSM admin who makes the change',
      example: 'admin',
      value: 'NAME',
      per: 'CLUSTER',
      parser: values('parseClusterAdmin'),
      variants: { 'families init': ONE },
    },
    'admin-password': {
      ...KEY_LIST,
      help: "That admin's password",
      example: 'env:ADMIN_PASSWORD',
      value: 'SECRET',
      per: 'CLUSTER',
      parser: values('parseClusterSecret'),
    },
  }),
  PASSWORDS: section([...START, 'doctor'], 'main', {
    'new-password': {
      commands: [...FORWARD, 'doctor'],
      ...KEY_LIST,
      help: 'New password, or "generate"',
      example: 'generate',
      value: 'SECRET|generate|current|store:VERSION',
      per: 'USER',
      parser: secrets('parseNewPassword'),
    },
    'current-password': {
      ...KEY_LIST,
      help: 'Old password; makes a rollback possible',
      value: 'SECRET',
      per: 'USER',
      parser: secrets('parseUserSecret'),
    },
  }),
  STORE: section(ON_STORE, 'client', {
    store: {
      commands: [...ON_STORE, 'rotate plan', 'families init'],
      group: 'main',
      help: 'Where to keep the passwords',
      example: 'file:passwords.age',
      value: 'STORE',
      key: true,
      parser: stores('parseStoreForm'),
    },
    'store-passphrase': { ...SECRET, help: 'Passphrase of a file store', key: true },
    'store-recipient': { ...KEY_LIST, help: 'age recipient of a file store', value: 'KEY' },
    'store-identity': { ...SECRET, help: 'age identity that decrypts a file store', key: true },
  }),
  TASK: section([], 'main', {
    rotation: {
      commands: [...EXISTING, 'rotate force-unlock', 'clusters backups'],
      help: 'Rotation, as "rotate status" shows it',
      value: 'ID',
    },
    password: { ...SECRET, commands: ['users verify'], help: 'Password to verify by login' },
    from: {
      commands: ['users sync'],
      help: 'Where to replicate the user from',
      example: 'cluster-aaaaaaaaaaa',
      value: 'HSM|CLUSTER|SERVER_ID',
    },
    to: {
      commands: ['store get', 'users sync'],
      help: 'Where to copy the password',
      example: 'file:app-password',
      value: 'file:PATH|command:CMD',
      variants: {
        'users sync': {
          help: 'Where to replicate it, instead of everywhere',
          value: 'HSM|CLUSTER|SERVER_ID',
          multiple: true,
        },
      },
    },
    label: {
      commands: ['store get'],
      help: 'Which password to copy',
      choices: ['pending', 'current', 'previous'],
      default: 'current',
    },
    cluster: {
      commands: ['store get'],
      help: 'Copy the password that this cluster has, also if it is behind',
      value: 'CLUSTER',
    },
    candidate: {
      commands: ['store get'],
      help: 'If the cluster may have several, which one (default: 1)',
      value: 'N',
      range: [1, 999],
    },
    force: { commands: ['store get'], help: 'Replace an existing file' },
    out: {
      commands: ['rotate plan', 'config generate', 'report'],
      help: 'File to write, or - for stdout',
      example: 'merged.cfg',
      value: 'FILE',
    },
    format: {
      commands: ['report', 'rotate plan'],
      help: 'By default, the extension of --out decides',
      choices: ['html', 'markdown', 'json', 'bundle'],
      variants: { 'rotate plan': { choices: ['json', 'markdown'] } },
    },
    check: { commands: ['config generate'], help: 'Only compare the file with what AWS reports' },
    'skip-inactive': { commands: ['config generate'], help: "Skip HSMs that aren't ACTIVE" },
    watch: { commands: ['rotate status'], help: 'Show progress while the rotation runs' },
    'print-policy': { commands: ['doctor'], help: 'Print the least IAM policy needed, and stop' },
    'dry-run': { commands: WRITES, help: 'Show the plan and stop' },
    yes: {
      commands: [...WRITES, 'rotate force-unlock', 'approve'],
      help: "Don't ask for confirmation",
      char: 'y',
    },
  }),
  SIGNER: section(['approve'], 'main', {
    as: { help: 'Your name, as the operator knows it', example: 'alice', value: 'NAME' },
    key: {
      help: 'Your private key in PEM, or a command that signs a 32-byte digest',
      example: 'alice.key',
      value: 'FILE|command:CMD',
    },
    'key-passphrase': { ...SECRET, help: 'Passphrase of the key file', default: 'prompt' },
  }),
  PACE: section(FORWARD, 'pace', {
    plan: {
      commands: START,
      help: 'Plan to carry out, if the clusters still match it',
      value: 'FILE',
      exclusive: ['source', 'destination', 'user', 'alternate', 'rollout', 'due'],
    },
    due: {
      commands: [...START, 'families list'],
      help: 'For schedulers: rotate only if "every" has passed, or resume',
      variants: { 'families list': { group: 'main', help: 'List only the families that are due' } },
    },
    rollout: {
      commands: PLANS,
      help: 'How to change the Regions after the canary',
      choices: ['one-region-at-a-time', 'all-at-once'],
      default: 'one-region-at-a-time',
      key: true,
    },
    'bake-time': { ...TIME, help: 'How long to wait between Regions' },
    'pause-before': {
      help: 'Pause before this step',
      choices: ['source', 'canary', 'rollout', 'finalize'],
    },
    'wait-for-drain': {
      ...TIME,
      commands: RUNS,
      help: 'How long to wait for the user to log out',
      default: '0s',
    },
  }),
  FAILURES: section([...RUNS, 'rotate plan'], 'failures', {
    skip: {
      help: 'Continue without this HSM, cluster or Region',
      value: 'HSM|CLUSTER|REGION',
      multiple: true,
    },
    reason: { help: 'Why you rotate, or why you skip', value: 'TEXT' },
    'create-missing': {
      commands: [...FORWARD, 'rotate plan', 'doctor'],
      help: "Create the user on HSMs that don't have it",
      key: true,
    },
    'no-rollback': { commands: START, help: "Continue even if you won't be able to roll back" },
    retry: { commands: WRITES, help: 'Try a password again that a cluster has refused' },
    'discard-pending': {
      commands: START,
      help: "Replace a rotation that can't be resumed or rolled back",
    },
    'lockout-limit': {
      commands: [...WRITES, 'rotate plan', 'users drift', 'users verify', 'doctor'],
      help: 'Failed logins that lock a user',
      value: 'N',
      range: [3, 50],
      default: 5,
      key: true,
    },
  }),
  APPROVALS: section([...WRITES, 'doctor'], 'approvals', {
    approver: {
      ...KEY_LIST,
      help: 'Admin who can approve for a quorum',
      value: '[CLUSTER=]NAME=SIGNER',
      parser: signers('parseApprover'),
    },
    'approver-key': {
      ...KEY_LIST,
      help: "A signer's public key, as registered on the HSMs",
      value: 'NAME=FILE',
      parser: signers('parseApproverKey'),
    },
    'admin-mfa': {
      ...KEY_LIST,
      help: "Who signs the admin's MFA token",
      value: 'SIGNER',
      per: 'CLUSTER',
      parser: signers('parseAdminMfa'),
    },
    'user-mfa': {
      commands: [...RUNS, 'doctor'],
      ...KEY_LIST,
      help: "Who signs a rotated user's MFA token",
      value: 'USER=SIGNER',
      per: 'USER',
      parser: signers('parseUserMfa'),
    },
    'wait-for-approval': { ...TIME, help: 'How long to wait for each signature', default: '30m' },
    'allow-self-approval': { help: 'Let the admin who makes the change approve it too', key: true },
  }),
  HOOKS: section(RUNS, 'hooks', {
    'before-change': {
      help: "Run before each run's first change; a failure pauses",
      value: 'CMD',
      key: true,
    },
    'after-change': {
      help: 'Run when the rotation is complete or rolled back',
      value: 'CMD',
      key: true,
    },
  }),
  NOTIFICATIONS: section([...RUNS, 'doctor'], 'hooks', {
    notify: {
      ...KEY_LIST,
      help: 'Where to report start, pause, signing requests and end',
      value: 'webhook:URL|sns:ARN|command:CMD',
      parser: notifications('parseNotifyForm'),
    },
    'notify-secret': { ...SECRET, help: 'Key that signs webhook requests', key: true },
  }),
  AWS: section([...ON_AWS, 'rotate force-unlock'], 'client', {
    region: {
      commands: ON_AWS,
      ...KEY_LIST,
      help: 'Region to search, instead of all',
      value: 'REGION',
    },
    profile: { ...KEY_LIST, help: 'AWS profile, also for secrets, lock and SNS', value: 'NAME' },
    'role-arn': { help: 'Role to assume', value: 'ARN', key: true },
    accounts: { help: 'YAML file with several accounts and roles', value: 'FILE', key: true },
    'endpoint-url': { help: "Endpoint instead of AWS's", value: 'URL', key: true },
  }),
  HOST: section(ON_HSMS, 'client', {
    'response-timeout': {
      ...TIME,
      commands: [...ON_HSMS, 'doctor'],
      help: 'How long to wait for an HSM (default: 3m, with cmu 30s)',
      parser: values('parseResponseTimeout'),
    },
    lock: {
      commands: [
        ...WRITES,
        ...EXISTING,
        'rotate plan',
        'users verify',
        'doctor',
        'rotate force-unlock',
      ],
      help: 'Table that shares locks and failed logins with other hosts',
      value: 'dynamodb:REGION/TABLE',
      env: 'LOCKSTEP_LOCK',
      key: true,
      parser: locks('parseLockForm'),
      variants: { 'rotate force-unlock': { group: 'main' } },
    },
    file: {
      commands: [...ON_FAMILIES, 'families list', 'rotate force-unlock'],
      help: 'File to use instead of lockstep.yaml',
      value: 'FILE',
      env: 'LOCKSTEP_FILE',
    },
  }),
  OUTPUT: section(RUNS, 'output', {
    ticket: { help: 'Change or incident number, e.g. CHG0042', value: 'TEXT' },
    events: { help: 'Write progress as JSON Lines; - is stdout', value: 'FILE|-' },
    verbose: {
      commands: [...ON_HSMS, 'rotate status', 'doctor', 'clusters list'],
      help: 'Show all details',
    },
    json: { commands: ALL, help: 'Print JSON' },
  }),
} satisfies Record<string, Record<string, Option & { readonly commands: readonly CommandName[] }>>

export const ALL_OPTIONS: readonly NamedOption[] = Object.values(OPTIONS).flatMap((options) =>
  Object.entries<Option>(options).map(([name, option]) => ({ ...option, name })),
)

export const optionNamed = (name: string): Option | undefined =>
  ALL_OPTIONS.find((option) => option.name === name)

/** @param command for example `rotate start` */
export const optionsOf = (command: string): readonly NamedOption[] =>
  ALL_OPTIONS.filter(({ commands }) => commands.includes(command)).map((option) => ({
    ...option,
    ...option.variants?.[command],
  }))
