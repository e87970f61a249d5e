import { dirname } from 'node:path'
import type { UserKey } from '../../common/hsm-user.js'
import type { ReplicaRef, StoreNotice, StoreProblem } from '../../common/problems/store.js'
import { counted, cutShort, shellWord } from '../../common/text.js'
import type { Advice } from '../error-report.js'
import { formatIdentity } from './command-words.js'
import { ifLost, mayBeOutage, toFailBack } from './dr-advice.js'
import { formatFault, formatWriteFault, isErrno } from './file-faults.js'
import {
  locked,
  type Notices,
  type Rows,
  refused,
  step,
  usage,
  type Words,
  warning,
} from './row.js'
import {
  addReplica,
  copyIsSeparate,
  formatSecret,
  noAccess,
  onSecret,
  replaceReplica,
  replicationFailed,
  settingOf,
  storeIn,
  unlabel,
} from './secret-advice.js'
import {
  effectOfTwoLogins,
  formatKeys,
  OVERWRITE_SECOND_LOGIN,
  toRepair,
  wordsOfClaim,
  wordsOfNoLogin,
} from './secret-shapes.js'
import { formatPasswordFault } from './secrets.js'

const USE_ONE_KEY = 'Use --store-passphrase (or LOCKSTEP_STORE_PASSPHRASE), or --store-identity.'
const USE_RECIPIENT = 'Use the recipient that age-keygen -y prints for your identity file.'
const USE_AGE_KEY = 'Create a key with age-keygen, or use a passphrase.'
const CHECK_ENDPOINTS =
  "Check --endpoint-url, the AWS_ENDPOINT_URL variables, and each profile's endpoint_url."

const unsupported = (setting: string, what: string): string =>
  `--${setting} is ${what}, which is not supported by lockstep`

const unknownOnCluster =
  (why: string) =>
  ({ user, clusterId }: { user: UserKey; clusterId: string }): Words => [
    `the store doesn't know the password of ${user} on ${clusterId}`,
    why,
  ]

export const STORE_ROWS: Rows<StoreProblem> = {
  STORE_UNREADABLE: refused("The store can't be read", {
    file: ({ path, fault, ...which }) => [
      `the store ${path} ${formatFault(fault)}`,
      `Check --${settingOf(which)}.`,
    ],
    command: ({ detail }) => [
      `can't read the store: its command ${detail}`,
      'To see its errors, run it with LOCKSTEP_STORE_ACTION=read. It prints passwords, so add >/dev/null.',
    ],
    'no-access': noAccess('read'),
  }),
  STORE_UNWRITABLE: refused("The store can't be written", {
    file: ({ path, fault, ...which }) => [
      formatWriteFault(path, fault),
      isErrno(fault, 'ENOENT')
        ? { text: 'Create the folder', command: `mkdir -m 700 -p ${shellWord(dirname(path))}` }
        : `Fix that, or choose another place for --${settingOf(which)}.`,
    ],
    command: ({ detail, ...which }) => [
      `can't write the store: its command ${detail}`,
      `Check the command of --${settingOf(which)}.`,
    ],
    memory: () => [
      "there isn't enough memory to encrypt the store",
      "Raise this process's memory limit.",
    ],
    'no-access': noAccess('write'),
    replica: ({ secret, primaryRegion, storeName, ...which }, situation) => [
      `the secret ${secret.name} (${secret.access.region}) is a read-only replica`,
      storeIn('Use its primary', primaryRegion, storeName, which),
      ifLost(primaryRegion, situation),
    ],
    'rotation-enabled': ({ secret }) => [
      `AWS's automatic rotation is on for the secret ${secret.name}`,
      onSecret(secret, 'Turn it off', 'cancel-rotate-secret'),
    ],
    'too-many-labels': ({ secret, excess }) => [
      `the secret ${secret.name} has too many labels`,
      ...distinct(
        excess.map((label) => unlabel(secret, "Remove labels that you don't need", label)),
      ),
    ],
    'value-too-large': ({ secret }) => [
      `the keys of other tools leave no room in the secret ${secret.name}`,
      'A version has 64 KB. Move the large keys to another secret, and repeat this command.',
    ],
    'state-too-large': ({ secret, versionId }) => [
      `the list of kept passwords is too large for the secret ${secret.name}`,
      'Save the password of each cluster that is behind, with "store get --cluster".',
      unlabel(secret, 'Then drop the list, and repeat this command', {
        label: 'LOCKSTEP_STATE',
        versionId,
      }),
    ],
  }),
  STORE_MISSING: refused("The store's file or secret doesn't exist", {
    file: ({ path, ...which }) => [
      `the store ${path} doesn't exist`,
      `Check --${settingOf(which)}. The first rotation creates this file, on the host where it runs.`,
      'If that rotation was killed before it had created the file, start it again.',
    ],
    'no-secret': ({ secret, replicaRegions }) => {
      if (secret.id.startsWith('arn:'))
        return [`${formatSecret(secret)} doesn't exist`, 'Check the ARN.']
      const replicas = replicaRegions.map((region) => ` Region=${region}`).join('')
      const create =
        replicas === '' ? 'create-secret' : `create-secret --add-replica-regions${replicas}`
      return [
        `can't find ${formatSecret(secret)}\nIt isn't in the account of ${formatIdentity(secret.access)}.`,
        'If it is in another account, name that with --profile or --role-arn.',
        onSecret(secret, "If it doesn't exist yet, create it", create, '--name'),
      ]
    },
    deleted: ({ secret }) => [
      `the secret ${secret.id} is scheduled for deletion`,
      onSecret(secret, 'Restore it', 'restore-secret'),
    ],
  }),
  STORE_KEYS: usage("The passphrase or the keys of a file store are missing, or can't be used", {
    'not-a-file': ({ kind }) => [
      `a ${kind} store doesn't take a passphrase or keys`,
      'Remove --store-passphrase, --store-recipient and --store-identity.',
    ],
    'no-identity': () => ['--store-recipient needs --store-identity', USE_ONE_KEY],
    'both-keys': () => ['a store has a passphrase or an identity, not both', USE_ONE_KEY],
    'no-key': () => ['the store needs a passphrase or a key', USE_ONE_KEY],
    'unstable-passphrase': () => [
      'the command of --store-passphrase prints another passphrase each time',
      'Use a command that reads a saved passphrase.',
    ],
    'weak-passphrase': ({ fault }) => [
      `the passphrase of the new store ${formatPasswordFault(fault)}`,
      fault.rule === 'invisible'
        ? 'Type it instead of pasting it.'
        : { text: 'To generate one', command: 'openssl rand -base64 24' },
    ],
    'not-a-recipient': () => [
      "--store-identity doesn't belong to any --store-recipient",
      USE_RECIPIENT,
    ],
    'bad-identity': () => [
      "--store-identity isn't a valid age identity",
      'Use a file that age-keygen has written. Its secret line starts with "AGE-SECRET-KEY-".',
    ],
    'bad-recipient': ({ recipient }) => [
      `--store-recipient${recipient === null ? '' : ` "${recipient}"`} isn't a valid age recipient`,
      USE_RECIPIENT,
    ],
    'recipients-file': () => [
      unsupported('store-recipient', 'a recipients file'),
      'Repeat --store-recipient for each line.',
    ],
    plugin: ({ setting }) => [
      unsupported(
        setting,
        setting === 'store-identity' ? 'a plugin identity' : 'a plugin recipient',
      ),
      USE_AGE_KEY,
    ],
    ssh: ({ setting }) => [unsupported(setting, 'an SSH key'), USE_AGE_KEY],
    'other-recipients': ({ count }) => [
      `the store has ${counted(count, 'other recipient')}, which would lose access`,
      'Name every recipient with --store-recipient.',
    ],
  }),
  STORE_LOCKED: refused(
    "The passphrase or the identity doesn't open the store",
    ({ store, key }) => [`this ${key} doesn't open ${store}`, `Check --store-${key}.`],
  ),
  STORE_MALFORMED: refused("The store is damaged, or isn't one of lockstep's", {
    empty: ({ store }) => [
      `${store} is empty`,
      'Restore it from a backup, or delete it to start over.',
    ],
    'not-age': ({ store, ...which }) => [
      `${store} isn't an age file`,
      `Check --${settingOf(which)}.`,
    ],
    'work-factor': ({ store }) => [
      `${store} has a work factor that is not supported by lockstep`,
      'Encrypt it again with age.',
    ],
    memory: ({ store }) => [
      `there isn't enough memory to decrypt ${store}`,
      "Raise this process's memory limit, then try again.",
    ],
    undecryptable: ({ store }) => [`${store} is damaged`, 'Restore it from a backup.'],
    'not-a-store': ({ store, ...which }) => [
      `${store} doesn't contain a lockstep store`,
      `Check --${settingOf(which)}.`,
    ],
    'bad-field': ({ store, field, ...which }) => [
      `${store} is damaged at ${field || 'its top'}`,
      "lockstep didn't write that, so find out who can write the store.",
      which.ofAdmins
        ? 'Restore it from a backup, or correct its JSON.'
        : 'Restore it from a backup, correct its JSON, or rotate with another --store and --no-rollback.',
    ],
    'no-login': wordsOfNoLogin,
  }),
  STORE_MALFORMED_NAME: usage("`--store` doesn't name a store for these users", {
    form: (which, situation) => [
      `${situation.setting(settingOf(which))} isn't a store`,
      'Use secretsmanager:ID, file:PATH or command:CMD.',
    ],
    key: ({ id, ...which }, situation) => [
      `${situation.setting(settingOf(which))} names a key of a secret`,
      { text: 'Use the whole secret', flags: { [settingOf(which)]: `secretsmanager:${id}` } },
    ],
    'no-family': (which) => [`--${settingOf(which)} contains {family}, but no family is named`],
    'no-user': ({ id, userCount }) => [
      'each user needs its own secret, so --store needs {user}',
      !id.startsWith('arn:') && {
        text: 'For example',
        flags: { store: `secretsmanager:${id}/{user}` },
      },
      userCount === 2 && { text: 'If the two users take turns', flags: { alternate: true } },
    ],
  }),
  STORE_NOT_READ_BACK: refused("The store didn't return what was written", {
    file: ({ store }) => [`${store} didn't return what was written`, 'Check the disk.'],
    command: ({ store }) => [
      `${store} didn't return what was written`,
      'With LOCKSTEP_STORE_ACTION=read, it must print what it got with LOCKSTEP_STORE_ACTION=write.',
      'Run only one rotation at a time with this store.',
    ],
    secret: ({ secret }) => [
      `the secret ${secret.id} didn't return what was written`,
      onSecret(secret, 'See its versions', 'describe-secret'),
    ],
  }),
  REPLICA_BEHIND: refused("A replica of the store's secret doesn't get the new password", {
    failed: ({ replica }) => replicationFailed(replica),
    unreadable: ({ replica, cause }, situation, nested) => {
      const [message, ...advice] = nested(cause)
      const isDown = cause.reason !== 'no-access' || mayBeOutage(cause.failure)
      const skip = [...situation.typed('skip'), replica.region]
      return [
        `can't read the new password back in ${replica.region}\n${message}`,
        ...(isDown ? [] : advice),
        situation.maySkip && {
          text: 'To continue without that Region and its clusters',
          flags: { skip },
        },
        isDown && ifLost(replica.region, situation),
      ]
    },
    late: ({ replica }) => [
      `the replica of the secret in ${replica.region} didn't get the new password`,
      `Applications there would keep the old one. If replication of ${replica.secret.name} stays stuck, replace the replica.`,
      ...replaceReplica(replica),
    ],
  }),
  STORE_CHANGED: refused("Another program changed the store's file during a write", ({ store }) => [
    `another program changed ${store} during a write`,
    'Write to this file from only one host at a time.',
  ]),
  STORE_BUSY: locked("Another process is writing to the store's file", ({ store }) => [
    `another process is writing to ${store}`,
    'Try again when that process has ended.',
  ]),
  STORE_TOO_SLOW: refused(
    'The store answers too slowly for a safe change',
    ({ store, limitMs }) => [
      `${store} takes more than ${limitMs / 1000} s to read`,
      'lockstep reads it just before each change, so that two machines never change the same HSM.',
    ],
  ),
  STORE_OTHER_USER: refused(
    "The store's secret belongs to another user",
    ({ secret, user, ...which }) => [
      `the secret ${secret.id} belongs to another user than ${user}`,
      'Its key "username" names the user, without CU:. "HSM_USER" counts only without that key.',
      `Check --${settingOf(which)}. With {user} in it, each user has its own secret.`,
    ],
  ),
  STORE_STALE: refused(
    "In a hook, the store's secret is older than what the rotation has seen",
    ({ secret }) => [
      `the secret ${secret.name} doesn't show the rotation's last change`,
      "This command runs in a hook, and didn't use what may be an outdated password.",
      onSecret(secret, 'See its versions and its replicas', 'describe-secret'),
    ],
  ),
  STORE_OUTDATED: refused(
    "A replica of the store's secret was promoted",
    ({ secret, promoted, storeName, ...which }, situation) => [
      `the secret ${secret.name} has a second primary in ${promoted}\nThe one in ${secret.access.region} may have an outdated password.`,
      situation.line.family === null
        ? storeIn('Name the family, or use the other one', promoted, storeName, which)
        : step('If another host has just failed over, see what is left to do', situation.check()),
      toFailBack('If every Region works, make them one again', situation),
      ifLost(secret.access.region, situation),
    ],
  ),
  FOREIGN_PENDING: refused(
    "Another tool has a pending version in the store's secret",
    ({ secret, versionId }) => [
      `another tool has a pending version in the secret ${secret.name}`,
      unlabel(secret, 'If that tool no longer needs it, remove its label', {
        label: 'AWSPENDING',
        versionId,
      }),
    ],
  ),
  STORE_OF_AWS: refused(
    'The store has real passwords, and the command uses the simulator',
    ({ store }) => [
      'the store has real passwords, and this command uses the simulator',
      `The store is ${store}.`,
      "To practice, use another folder, with a lockstep.yaml and a store of its own. A real family's hooks and receivers would really run.",
      `To work on AWS, open a new shell. ${CHECK_ENDPOINTS}`,
    ],
  ),
  STORE_OF_SIMULATOR: refused(
    'The store has practice passwords, and the command uses AWS',
    ({ store, ...which }) => [
      'the store has practice passwords, and this command uses AWS',
      `The store is ${store}.`,
      `To work on AWS, name another one with --${settingOf(which)}, or move this one away.`,
      'To practice, point this shell at the simulator with lockstep-sim env.',
    ],
  ),
  ENDPOINTS_MIXED: refused('Some endpoints lead to the simulator, and others to AWS', {
    profiles: () => [
      'some profiles lead to the simulator, and others to AWS',
      'Use the profiles that the rotation began with, and only those of one kind.',
      CHECK_ENDPOINTS,
    ],
    secret: ({ ofClusters }) => [
      `the clusters belong to ${ofClusters === 'aws' ? 'AWS' : 'the simulator'}, but the store's secret doesn't`,
      'Send CloudHSM and Secrets Manager to the same place.',
      CHECK_ENDPOINTS,
    ],
  }),
  ENDPOINT_UNKNOWN: refused(
    "An endpoint doesn't answer, and may be the simulator's",
    ({ service }) => [
      `the endpoint of ${service} doesn't answer`,
      "lockstep can't tell whether it's the simulator. If it is, start it and run lockstep-sim env again.",
      CHECK_ENDPOINTS,
    ],
  ),
  NOT_IN_STORE: refused("The store doesn't have the password to copy", {
    'no-label': ({ store, user, label, labels }) => [
      `the store has no ${label} password of ${user}`,
      `The store is ${store}.`,
      ...labels.map((other) => ({
        text: `To copy the ${other} password`,
        flags: { label: other },
      })),
    ],
    'other-clusters': ({ store, user, clusters }) => [
      `the store's password of ${user} is for other clusters`,
      `In ${store}, it's for ${cutShort(clusters)}. Check --store.`,
    ],
    'other-user': ({ user, label, owner }) => [
      `the store's ${label} password is that of ${owner}, not of ${user}`,
      { text: 'The two users alternate. To copy it', flags: { alternate: true } },
    ],
    'list-unreadable': unknownOnCluster("Its list of the clusters that are behind can't be read."),
    'never-rotated': unknownOnCluster('No rotation has had that cluster. Check --cluster.'),
    'never-stored': unknownOnCluster(
      'The cluster was skipped, and its old password was never stored.',
    ),
    'no-candidate': ({ clusterId, count }) => [
      `the store has only ${counted(count, 'password')} for ${clusterId}`,
      { text: 'To copy the likeliest', flags: { candidate: false } },
    ],
  }),
  TO_MALFORMED: usage('`--to` is neither a file nor a command', () => [
    "--to isn't file:PATH or command:CMD",
    {
      text: 'lockstep never prints a password. Copy it to a file',
      flags: { to: 'file:app-password' },
    },
  ]),
  TO_COMMAND: refused('The command of `--to` failed', ({ detail }) => [
    `the command of --to ${detail}`,
    'Its output is hidden, because it may contain the password. To see it, run the command yourself with other input.',
  ]),
  TO_UNWRITABLE: refused("The file of `--to` can't be written", ({ path, fault }) => [
    formatWriteFault(path, fault),
    'Choose another file for --to.',
  ]),
  FILE_EXISTS: refused('The file exists, and only `--force` replaces it', ({ path }) => [
    `${path} already exists`,
    { text: 'To replace it', flags: { force: true } },
  ]),
}

export const STORE_NOTICES: Notices<StoreNotice> = {
  RECIPIENTS_DROPPED: ({ count }) =>
    warning(`--store-recipient omits ${count} of the store's recipients, which lose access`),
  COPY_READABLE: ({ path }) =>
    warning(`other accounts can read ${path}, because its file system ignores modes`),
  NO_REPLICA: ({ replicas }) => {
    const regions = replicas.map(({ region }) => region).join(', ')
    const { name, access } = (replicas[0] as ReplicaRef).secret
    return warning(
      `the secret ${name} has no replica in ${regions}\nIf ${access.region} is lost, applications there can't read the password.`,
      ...replicas.map((replica) => addReplica(replica, `Add one in ${replica.region}`)),
    )
  },
  REPLICA_FAILED: ({ replica }) => warning(...replicationFailed(replica)),
  COPY_SEPARATE: ({ replica }) => warning(...copyIsSeparate(replica)),
  REPLICA_SLOW: ({ secret, region }) =>
    `Waiting up to 10 s between changes of the secret ${secret.name}: its replica in ${region} is slow`,
  SECRET_CHANGED: wordsOfClaim,
  SECRET_KEYS_KEEP_PASSWORD: ({ secret, keys }) =>
    warning(
      `the secret ${secret.name} has the password inside ${formatKeys(keys)}\nlockstep replaces only a whole password or PIN, so the old one stays there.\nAn application that logs in with it locks the user.`,
    ),
  SECRET_KEYS_DISAGREE: ({ secret, keys }, situation) =>
    warning(
      `the secret ${secret.name} has a second login in ${formatKeys(keys)}\n${effectOfTwoLogins(keys)} Only a repair overwrites the second.`,
      toRepair(OVERWRITE_SECOND_LOGIN, situation),
    ),
  SECRET_KEYS_ALIGNED: ({ secret, keys }) =>
    `Corrected the login in ${formatKeys(keys)} of the secret ${secret.name}. Restart the applications that read it.`,
  SECRET_RESTORED: ({ secret }) =>
    warning(
      `another tool had overwritten the secret ${secret.name}. lockstep restored it.\nRestart the applications that have read it since.`,
    ),
  CHANGES_USER_IN_USE: ({ user, standby }) =>
    warning(`${user} alternates with ${standby}, and this changes the one in use`),
  RECENT_SWITCH: ({ standby }) =>
    warning(
      `the last switch was less than an hour ago\nAn application that still has ${standby}'s password would lock that user.`,
    ),
}

const distinct = (steps: readonly Advice[]): readonly Advice[] => [
  ...new Map(steps.map((advice) => [JSON.stringify(advice), advice])).values(),
]
