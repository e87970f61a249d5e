import { type AwsAccess, accountOf, type Identity } from '../../aws/access.js'
import { shellWord } from '../../common/text.js'
import { configPath, programPath } from '../../hsm/installed-config.js'

/** Names an identity in a sentence. */
export const formatIdentity = ({ profile, roleArn }: Identity): string =>
  roleArn ?? (profile === null ? 'your default credentials' : `profile ${profile}`)

/**
 * Advice to run the AWS CLI in the same Region and account. It has no flag for a role, so the text
 * names it.
 */
export const awsCliAdvice = (
  text: string,
  command: string,
  { region, profile, roleArn }: AwsAccess,
): { text: string; command: string } => ({
  text:
    roleArn === undefined ? text : `${text}, with credentials for account ${accountOf(roleArn)}`,
  command:
    `aws ${command} ${formatFlags({ region, profile: roleArn === undefined ? profile : null })}`.trimEnd(),
})

/** Omits flags without a value. */
export const formatFlags = (flags: Record<string, string | null | undefined>): string =>
  Object.entries(flags)
    .flatMap(([name, value]) => (value ? `--${name} ${shellWord(value)}` : []))
    .join(' ')

/** Advice for a cluster without HSMs that the settings don't list as cold. */
export const LIST_AS_COLD =
  'If it\'s a standby, list it under "cold:" in lockstep.yaml, or with --cold, instead of as a destination.'

/** Advice for text of a utility that lockstep doesn't know. */
export const REPORT_DIALOG =
  "For a bug report, add --transcript transcript.txt to lockstep's command, and send that file."

/** Advice for a printed command that has `--config`, which CloudHSM CLI may not take. */
export const ifConfigIsRejected = (): string =>
  `If CloudHSM CLI rejects --config, leave that out, and generate its own client config instead, with --out ${shellWord(configPath('cloudhsm-cli'))}.`

/** For more keys than this, the advice is a loop. */
const MAX_KEY_COMMANDS = 3

/** Returns the commands that run CloudHSM CLI once for each key. */
export const commandsForKeys = (
  keys: readonly { readonly reference: string }[],
  argumentsFor: (reference: string) => string,
): string[] => {
  // AWS's package doesn't put it on the PATH.
  const run = (key: string) => `${shellWord(programPath('cloudhsm-cli'))} ${argumentsFor(key)}`
  const references = keys.map(({ reference }) => reference)
  if (keys.length <= MAX_KEY_COMMANDS) return references.map(run)
  return [`for key in ${references.join(' ')}; do ${run('$key')} || break; done`]
}
