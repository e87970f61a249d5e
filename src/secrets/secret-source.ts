import { statSync } from 'node:fs'
import type { AwsContext } from '../aws/context.js'
import { LockstepError, refusal, tryOrNull, usageError } from '../common/errors.js'
import { printableLines } from '../common/printable.js'
import type { Secret } from '../common/secret.js'
import { absolutePath } from '../host/folders.js'
import { type Ask, askOnTerminal, canAsk, fromPrompt } from '../host/terminal/prompt.js'
import { mistakeIn } from './mistaken-password.js'
import { fromCommand, fromEnvironment, fromFile } from './read-secret.js'
import type { SecretForm, SecretUse } from './secret-form.js'

export interface SecretSource {
  /**
   * Each call prompts again, or runs the command again. No error contains the secret.
   * @throws {OperatorError} `NO_TERMINAL`, `PASSWORDS_DIFFER`, `PASSWORD_RULES`, `SECRET_VARIABLE`,
   *   `SECRET_FILE`, `SECRET_COMMAND`, `SECRETS_MANAGER`, `INTERRUPTED`
   */
  resolve(form: SecretForm, use: SecretUse): Promise<Secret>
}

interface SecretSourceOptions {
  readonly ask?: Ask
  /** Whether a prompt may replace a missing variable or file. */
  readonly mayAsk?: () => boolean
  readonly warn?: (text: string) => void
  readonly commandTimeoutMs?: number
}

/** Fetches secrets from the terminal, the environment, files, commands and AWS Secrets Manager. */
export const secretSource = (
  aws: AwsContext,
  {
    ask = askOnTerminal,
    mayAsk = canAsk,
    warn = (text) => void process.stderr.write(`${printableLines(text)}\n`),
    commandTimeoutMs = 30_000,
  }: SecretSourceOptions = {},
): SecretSource => {
  const fetch = async (form: SecretForm, use: SecretUse): Promise<Secret> => {
    if (form.kind === 'prompt') return fromPrompt(use, ask)
    if (form.kind === 'env') return fromEnvironment(form.name, use)
    if (form.kind === 'file') return fromFile(form.path, use, warn)
    if (form.kind === 'command') return fromCommand(form.command, use, commandTimeoutMs)
    // The AWS SDK is slow to load.
    const { fromSecretsManager } = await import('./secrets-manager.js')
    return fromSecretsManager(aws, form.id, form.key, use)
  }
  return {
    async resolve(form, use) {
      const secret = await fetch(form, use).catch((error: Error) => {
        if (!['env', 'file'].includes(form.kind) || !mayAsk()) throw error
        warn(`Warning: ${error.message}`)
        return fromPrompt(use, ask)
      })
      if (use.ofUser) checkPassword(secret.reveal(), use, warn)
      return secret
    },
  }
}

/**
 * Variables whose name ends in `_FILE` have the path of a password, and some env files keep their
 * quotes.
 */
const checkPassword = (text: string, use: SecretUse, warn: (text: string) => void): void => {
  if (isPathOfFile(text)) {
    throw usageError('PASSWORD_RULES', `the ${use.what} is the path of a file`, [
      `To read the password from a file, give ${use.flag} the form file:PATH.`,
    ])
  }
  if (/^(["'`]).+\1$/.test(text) && mistakeIn(text, '') === null) {
    warn(`Warning: the ${use.what} is in quotes, which count as part of it`)
  }
}

/** A plain word may be a password, and by chance the name of a file. */
const isPathOfFile = (text: string): boolean =>
  /[/.]/.test(text) && tryOrNull(() => statSync(absolutePath(text)).isFile()) === true

/**
 * For secrets that a run can do without: it never prompts for a missing one, and doesn't wait long
 * for a lost Region. Also throws `SECRET_LATE`.
 */
export const optionalSecrets = (aws: AwsContext, timeoutMs = 5_000): SecretSource => {
  const secrets = secretSource(aws, { mayAsk: () => false, commandTimeoutMs: timeoutMs })
  return {
    resolve: async (form, use) => {
      const { within } = await import('../aws/timeout.js')
      return within(timeoutMs, () => secrets.resolve(form, use)).catch((error: Error) => {
        if (error instanceof LockstepError) throw error
        throw refusal('SECRET_LATE', `can't read ${use.flag}: ${error.message}`)
      })
    },
  }
}
