import { formatUsers, userName } from '../../common/hsm-user.js'
import type { SettingsProblem } from '../../common/problems/settings.js'
import { cutShort, formatList } from '../../common/text.js'
import { type Rows, type Say, usage } from './row.js'

/** Values for the advice on a missing flag. A guess at a lost Region must not be pasted. */
const EXAMPLES: Readonly<Record<string, string>> = {
  source: 'us-east-1/cluster-aaaaaaaaaaa',
  user: 'CU:app_crypto',
  admin: 'admin',
  'admin-password': 'env:ADMIN_PASSWORD',
  'new-password': 'generate',
  store: 'file:passwords.age',
  'second-admin': 'admin2',
  'admin-store': 'file:admins.age',
  lost: 'REGION',
  from: 'cluster-aaaaaaaaaaa',
  to: 'file:app-password',
  out: 'merged.cfg',
  as: 'alice',
  key: 'alice.key',
}

/** By setting, its form and what precedes the signer in an example. */
const SIGNER_FORMS: Readonly<Record<string, readonly [form: string, prefix: string]>> = {
  approver: ['NAME=SIGNER', 'alice='],
  'user-mfa': ['USER=SIGNER', 'CU:app_crypto='],
}

const USE_URL = 'Use webhook:https://HOST/PATH. If the URL is a secret, use webhook:env:NAME.'

/** Why a text that looks like a cluster ID isn't one. Source: CloudHSM v2 API model. */
const explainClusterId = (id: string): string | null => {
  const invalid = [...new Set(id.replace(/[2-7a-zA-Z]/g, ''))].map((letter) => `"${letter}"`)
  if (invalid.length > 0) return `A cluster ID never contains ${formatList(invalid, 'or')}.`
  if (id.length >= 11 && id.length <= 16) return null
  return `An ID has 11 to 16 characters after "cluster-", not ${id.length}.`
}

const twice: Say<{ setting: string; scope: string | null }> = ({ setting, scope }, situation) => [
  `${situation.setting(setting)} is given twice${scope === null ? '' : ` for ${scope}`}`,
]

const unused: Say<{ setting: string; named: string; known: readonly string[] }> = (
  { setting, named, known },
  situation,
) => [
  `${situation.setting(setting)} names ${named}, which isn't involved`,
  `It can name ${formatList(known, 'or')}.`,
]

export const SETTINGS_ROWS: Rows<SettingsProblem> = {
  LITERAL_SECRET: usage(
    'A setting has a secret instead of its source',
    ({ setting }, situation) => [
      `${situation.setting(setting)} doesn't accept the ${setting.endsWith('password') ? 'password' : 'secret'} itself`,
      'Say where it comes from: env:NAME, file:PATH, command:CMD or secretsmanager:ID[#KEY].',
      { text: 'Or enter it at a prompt', flags: { [setting]: 'prompt' } },
      setting === 'new-password' && {
        text: 'Or have one generated',
        flags: { [setting]: 'generate' },
      },
      !situation.isInFile && "What you typed may be in your shell's history.",
    ],
  ),
  USER_MALFORMED: usage("A user isn't written as `CU:NAME`", ({ setting }, situation) => [
    `${situation.setting(setting)} doesn't name a user`,
    'Write CU:NAME for a crypto user or CO:NAME for an admin, without a password.',
    'A name has 1 to 31 letters, digits or underscores.',
  ]),
  ADMIN_MALFORMED: usage("An admin isn't written as `NAME`", ({ setting }, situation) => [
    `${situation.setting(setting)} isn't the name of an admin`,
    `Write only the name, for example: admin. Its password has ${situation.setting('admin-password')}.`,
  ]),
  SIGNER_MALFORMED: usage("A signer isn't `dir:DIR` or `command:CMD`", ({ setting }, situation) => {
    const [form, prefix] = SIGNER_FORMS[setting] ?? ['SIGNER', '']
    return [
      `${situation.setting(setting)} isn't ${form}`,
      `SIGNER is dir:DIR for a person, or command:CMD for a program. For example, write ${prefix}dir:/media/stick.`,
    ]
  }),
  KEY_MALFORMED: usage("A signer's key isn't written as `NAME=FILE`", ({ setting }, situation) => [
    `${situation.setting(setting)} isn't NAME=FILE`,
    'Name the signer and their public key, for example alice=alice.pem.',
  ]),
  BAD_PROFILE: usage('The name of an AWS profile is empty', ({ setting }, situation) => [
    `${situation.setting(setting)} is empty`,
  ]),
  BAD_ROLE_ARN: usage("A role's ARN isn't valid", ({ setting }, situation) => [
    `${situation.setting(setting)} isn't the ARN of a role`,
    'Use an ARN such as arn:aws:iam::111122223333:role/NAME.',
  ]),
  BAD_PLACEHOLDER: usage(
    "A value has a placeholder that can't be filled in",
    ({ setting }, situation) => [
      `${situation.setting(setting)} has a placeholder that can't be filled in`,
      '{family} works only after secretsmanager:, and {user} only in such a store.',
      'Write the name instead.',
    ],
  ),
  BAD_ROLE_NAME: usage("A role's name isn't valid", ({ setting }, situation) => [
    `${situation.setting(setting)} isn't the name of a role`,
    'Give the part of its ARN that follows role/, such as lockstep-check.',
  ]),
  ROTATION_MALFORMED: usage("A rotation's ID isn't valid", ({ setting }, situation) => [
    `${situation.setting(setting)} isn't a rotation ID`,
    { text: 'See the rotations of this host', command: 'lockstep rotate list' },
  ]),
  BAD_CLUSTER_REFERENCE: usage("A cluster's name isn't valid", ({ setting, id }, situation) => [
    // An argument has no setting.
    `${setting ? situation.setting(setting) : 'an argument'} doesn't name a cluster${id === null ? '' : `: cluster-${id}`}`,
    (id !== null && explainClusterId(id)) ||
      'Use REGION/CLUSTER-ID, PROFILE:REGION/CLUSTER-ID or the ID alone.',
    { text: 'See your clusters', command: 'lockstep clusters list' },
  ]),
  BAD_TIME: usage("A time isn't valid", {
    form: ({ setting }, situation) => [
      `${situation.setting(setting)} isn't a time`,
      'Use a whole number and s, m, h or d, e.g. 90s.',
    ],
    'response-timeout': ({ setting }, situation) => [
      `${situation.setting(setting)} isn't between 1s and 1h`,
    ],
  }),
  LOCK_MALFORMED: usage("The lock table isn't named with its Region", {
    form: ({ setting }, situation) => [
      `${situation.setting(setting)} doesn't name a table`,
      'Use dynamodb:REGION/TABLE or dynamodb:ARN.',
    ],
    'no-region': ({ setting, table, region }, situation) => {
      const { AWS_REGION, AWS_DEFAULT_REGION } = process.env
      const guess = region || AWS_REGION || AWS_DEFAULT_REGION || 'us-east-1'
      return [
        `${situation.setting(setting)} dynamodb:${table} has no Region`,
        {
          text: "Name the table's Region, the same on every host, for example",
          flags: { lock: `dynamodb:${guess}/${table}` },
        },
      ]
    },
  }),
  NOTIFY_MALFORMED: usage("A receiver of notifications isn't valid", {
    form: ({ setting }, situation) => [
      `${situation.setting(setting)} isn't a receiver`,
      'Use sns:ARN, webhook:URL or command:CMD.',
    ],
    topic: ({ setting }, situation) => [
      `${situation.setting(setting)} doesn't name a topic's ARN`,
      'Use the form sns:arn:aws:sns:eu-west-1:111122223333:hsm-rotations.',
    ],
    'bare-url': ({ setting }, situation) => [
      `${situation.setting(setting)} needs "webhook:" before a URL`,
      USE_URL,
    ],
    url: ({ setting }, situation) => [
      `a webhook of ${situation.setting(setting)} isn't a URL`,
      USE_URL,
    ],
    credentials: ({ origin }, situation) => [
      `the webhook ${origin} has a user name or password in its URL`,
      `Remove it. To authenticate messages, use ${situation.setting('notify-secret')}.`,
    ],
  }),
  NOTIFY_WITHOUT_TLS: usage('A webhook on another host has an `http` URL', ({ origin }) => [
    `the webhook ${origin} doesn't use TLS`,
    'Use its https:// URL.',
  ]),
  BAD_SETTING: usage('A caller of the library passed an unknown setting, or a wrong value', {
    key: ({ setting }) => [`unknown setting "${setting}"`],
    value: ({ setting }) => [`${setting} has a value that it doesn't take`],
  }),
  FLAG_MISSING: usage('A flag or a setting that the command needs is missing', {
    settings: ({ settings }, situation) => {
      const names = formatList(settings.map((name) => situation.setting(name)))
      const [is, it] = settings.length === 1 ? ['is', 'it'] : ['are', 'them']
      const flags = Object.fromEntries(settings.map((name) => [name, EXAMPLES[name] ?? 'VALUE']))
      const message = `${names} ${is} missing`
      if (/^rotate (resume|rollback)$/.test(situation.line.command) && settings.includes('store')) {
        return [message, 'Name the family, or repeat the flags of the start.']
      }
      const { line, isRecovery } = situation
      // Every later command needs admin-store too, and a recovery has no flags for the others.
      const belongsInFile = (name: string) =>
        name === 'admin-store' || (isRecovery && !(name in line.flagsOf(line.command)))
      if (line.family !== null && settings.some(belongsInFile)) {
        const keys = formatList(settings.map((name) => `"${name}: ${flags[name]}"`))
        return [
          `family ${line.family} has no ${formatList(settings, 'or')}`,
          `Add ${it} to lockstep.yaml, for example ${keys}.`,
        ]
      }
      if (!settings.includes('source')) return [message, { text: `Add ${it}, for example`, flags }]
      return [
        message,
        { text: 'Name a family. To see them', command: 'lockstep families list' },
        { text: `Or add ${it}, for example`, flags },
      ]
    },
    'for-one': ({ setting, scope }) => [
      `--${setting} for ${scope} is missing`,
      `Add it, for example --${setting} ${scope}=${EXAMPLES[setting]}.`,
    ],
    'one-user': ({ users }) => [
      '--user must name one user',
      { text: `Choose one of ${cutShort(users)}`, flags: { user: users.slice(0, 1) } },
    ],
    every: ({ family }, situation) => {
      if (family !== null) {
        return [
          `--due needs "every", and family ${family} has none`,
          'Add how old its passwords may get to lockstep.yaml, for example "every: 90d".',
        ]
      }
      const command = situation.command('families list')
      const text = 'Add --all, or name those that have "every". To see them'
      return ['--due needs a family', { text, command }]
    },
    'bundle-file': () => [
      '--format bundle needs --out',
      { text: 'Write it to a file', flags: { out: 'evidence.tar' } },
    ],
  }),
  FLAG_TWICE: usage('A setting has two values for one cluster or user', twice),
  SIGNER_TWICE: usage('A signer is named twice', twice),
  KEY_TWICE: usage('A signer has two keys', twice),
  DUPLICATE_CLUSTER: usage('A cluster is named twice', ({ clusterId }) => [
    `${clusterId} is named twice`,
    'Name each cluster once.',
  ]),
  ADMIN_FOR_OTHER_CLUSTER: usage("An admin is for a cluster that isn't involved", unused),
  PASSWORD_FOR_OTHER_USER: usage("A password is for a user that isn't involved", unused),
  SIGNER_UNUSED: usage("A signer is for a cluster or a user that isn't involved", unused),
  KEY_MISSING: usage("A signer's public key is missing", ({ signer }) => [
    `can't check the signatures of ${signer} without a public key`,
    `Name the file of that key with --approver-key, in the form ${signer}=FILE.`,
  ]),
  KEY_SHARED: usage('Two signers have the same key', ({ signers }) => [
    `${formatList(signers)} have the same --approver-key`,
  ]),
  CANNOT_ALTERNATE: usage("These users can't alternate", {
    users: ({ users }, situation) => {
      const message = `--alternate needs two crypto users, not ${formatUsers(users)}`
      const isFamilys = situation.line.family !== null && !situation.has('alternate')
      if (isFamilys && situation.has('user')) {
        return [message, { text: "Rotate the family's two users", flags: { user: false } }]
      }
      const first = userName(users.find((user) => user.startsWith('CU:')) ?? 'app')
      const text = 'Name the user in use first. lockstep creates the second one'
      return [message, { text, flags: { user: [`CU:${first}`, `CU:${first.slice(0, 29)}_b`] } }]
    },
    order: ({ users }) => [
      `the two users alternate in the secret of ${users[0]}`,
      { text: 'Name them in this order', flags: { user: users, alternate: true } },
    ],
    cmu: () => [
      "--alternate needs CloudHSM CLI: lockstep can't compare keys with CMU",
      { text: 'Use CloudHSM CLI', flags: { utility: 'cloudhsm-cli' } },
    ],
  }),
}
