import type {
  PasswordFault,
  SecretPurpose,
  SecretsNotice,
  SecretsProblem,
} from '../../common/problems/secrets.js'
import { shellWord } from '../../common/text.js'
import { absolutePath } from '../../host/folders.js'
import { wordsOfFailure } from './aws-failures.js'
import { ifLost } from './dr-advice.js'
import { formatFault } from './file-faults.js'
import { type Notices, type Rows, refused, usage, warning } from './row.js'

/** Names a secret after "the", such as `new password of CU:app`. */
export const formatPurpose = (purpose: SecretPurpose): string => {
  switch (purpose.kind) {
    case 'admin-password': {
      const { admins, clusters } = purpose
      if (admins.length === 0) return "admin's password"
      const where = clusters.length === 0 ? '' : ` on ${clusters.join(', ')}`
      return `password of admin "${admins.join(', ')}"${where}`
    }
    case 'current-password':
    case 'new-password': {
      const { kind, users } = purpose
      const names = users.length > 3 ? `${users.length} users` : users.join(', ')
      return `${kind.replace('-', ' ')} of ${names || 'the user'}`
    }
    case 'store-passphrase':
      return purpose.isNew ? 'passphrase of the new store' : 'passphrase of the store'
    case 'store-identity':
      return 'age identity of the store'
    case 'key-passphrase':
      return `passphrase of the key of ${purpose.signer}`
    case 'notify':
      return 'URL of a webhook'
    case 'notify-secret':
      return 'key that signs notifications'
    case 'mfa-code':
      return `MFA code of ${purpose.device}`
  }
}

/** Characters that pages, chats and spreadsheets add to a copied password. */
const INVISIBLE: Readonly<Record<string, string>> = {
  ' ': 'a space',
  '\t': 'a tab',
  '\n': 'a line break',
  '\r': 'a carriage return',
  '\u00a0': 'a non-breaking space',
  '\u200b': 'a zero-width space',
  '\ufeff': 'a byte order mark',
}

/** Continues "the password …". */
export const formatPasswordFault = (fault: PasswordFault): string => {
  switch (fault.rule) {
    case 'invisible': {
      const name = INVISIBLE[String.fromCodePoint(fault.codePoint)] ?? 'an invisible character'
      const code = fault.codePoint.toString(16).toUpperCase().padStart(4, '0')
      return `has ${name} (U+${code}) at position ${fault.position}`
    }
    case 'too-short':
      return `has ${fault.length} characters, fewer than ${fault.limit}`
    case 'too-long':
      return `has ${fault.length} characters, more than ${fault.limit}`
    case 'leading-hyphen':
      return 'begins with "-"'
    case 'space':
      return 'contains a space'
    case 'colon':
      return 'contains ":"'
    case 'not-ascii':
      return "contains a character that isn't ASCII"
  }
}

const cannotRead = ({ kind }: SecretPurpose, reason: string) => `can't read --${kind}: ${reason}`

const inSecret = ({ purpose, id }: { purpose: SecretPurpose; id: string }, reason: string) =>
  cannotRead(purpose, `the secret ${id} ${reason}`)

export const SECRETS_ROWS: Rows<SecretsProblem> = {
  NO_TERMINAL: usage('A secret needs a prompt, and there is no terminal', ({ purpose }) => [
    `can't ask for the ${formatPurpose(purpose)} without a terminal`,
    `Set --${purpose.kind} to env:NAME, file:PATH, command:CMD or secretsmanager:ID.`,
  ]),
  PASSWORDS_DIFFER: usage('The two entries at a prompt differed three times', ({ purpose }) => [
    `the two entries of the ${formatPurpose(purpose)} didn't match`,
    `Try again, or read it from a file with --${purpose.kind} file:PATH.`,
  ]),
  PASSWORD_RULES: usage("A password can't be one of an HSM user", ({ owner, isNew, fault }) => {
    const reason = formatPasswordFault(fault)
    if (!isNew) {
      return [`the password of ${owner} ${reason}`, 'Compare it with the one in your vault.']
    }
    return [
      `the new password of ${owner} ${reason}`,
      'Use 8 to 32 ASCII characters, without spaces, ":" or a leading "-".',
      { text: 'Or have one generated', flags: { 'new-password': 'generate' } },
    ]
  }),
  SECRET_VARIABLE: usage(
    "The variable of `env:NAME` is empty or isn't set",
    ({ purpose, name, isSet }, situation) => {
      const what = formatPurpose(purpose)
      // In a flag, a name that no variable has may be a password, as after `env:$PASSWORD`.
      if (isSet || (situation.line.family !== null && !situation.has(purpose.kind))) {
        const message = cannotRead(
          purpose,
          `the variable ${name} ${isSet ? 'is empty' : "isn't set"}`,
        )
        return [message, `Export ${name} with the ${what}.`]
      }
      return [
        cannotRead(purpose, "the variable that it names isn't set"),
        `Export a variable with the ${what}, and write its name after env:, without a $.`,
      ]
    },
  ),
  SECRET_FILE: usage("The file of `file:PATH` can't be read", ({ purpose, path, fault }) => [
    cannotRead(purpose, `${path} ${formatFault(fault)}`),
    `Put the ${formatPurpose(purpose)} in a plain text file that only you can read.`,
  ]),
  SECRET_COMMAND: refused('The command of `command:CMD` printed no secret', {
    failed: ({ purpose, ending }) => [cannotRead(purpose, `the command ${ending}`), runIt(purpose)],
    output: ({ purpose, fault }) => [
      cannotRead(purpose, `the command's output ${formatFault(fault)}`),
      runIt(purpose),
    ],
  }),
  SECRET_LATE: refused("A secret that a run can do without didn't arrive in time", (problem) => [
    cannotRead(problem.purpose, `no answer within ${problem.timeoutMs / 1000} s`),
  ]),
  SECRETS_MANAGER: refused("The secret of `secretsmanager:ID` can't be read", {
    binary: (problem) => [inSecret(problem, 'is binary')],
    empty: (problem) => [inSecret(problem, 'is empty')],
    'needs-key': (problem) => [
      inSecret(problem, 'is JSON'),
      `Name the key of the ${formatPurpose(problem.purpose)}: ${problem.id}#KEY.`,
    ],
    'not-json': (problem) => [inSecret(problem, `isn't JSON, so it has no key "${problem.key}"`)],
    'no-text': (problem) => [inSecret(problem, `has no text under the key "${problem.key}"`)],
    'not-found': (problem) => [
      inSecret(problem, `isn't in ${problem.region}`),
      'Check its name and account, and that it has a value. For another Region, use its ARN.',
    ],
    failed: (problem) => {
      const { secretId, access } = problem
      const [message, ...advice] = wordsOfFailure(problem.failure, {
        secretId,
        access,
        allow: ['Allow secretsmanager:GetSecretValue on it.'],
        keyActions: 'kms:Decrypt',
      })
      return [inSecret(problem, `wasn't returned by ${access.region}\n${message}`), ...advice]
    },
  }),
}

const runIt = (purpose: SecretPurpose): string =>
  `The command must print the ${formatPurpose(purpose)} without prompting. To see its errors, run it yourself.`

export const SECRETS_NOTICES: Notices<SecretsNotice> = {
  SECRET_FILE_SHARED: ({ path, keeper }) => {
    const advice = {
      operator: { text: 'To protect it', command: `chmod 600 ${shellWord(absolutePath(path))}` },
      owner: "You can't change its mode. Ask its owner to let only this account read it.",
      mount:
        "Set its mode where it's mounted from: in Kubernetes, defaultMode 0440 with an fsGroup; in Docker, mode 0400 with this account's uid, on the secret or the host's file.",
    }
    return warning(`other accounts can read ${path}.`, advice[keeper])
  },
  READ_FROM_REPLICA: ({ id, region, replica, isThrottled }, called) =>
    warning(
      `${isThrottled ? 'AWS is throttling' : "can't read"} Secrets Manager in ${region}\nlockstep reads ${id} from its replica in ${replica}, which may lack the last changes.`,
      // Its other advice needs the primary. A check says this with its findings.
      !isThrottled && called.line.command === 'rotate status' && ifLost(region, called),
    ),
  ASKING_INSTEAD: ({ problem }, _, nested) => warning(nested(problem)[0]),
}
