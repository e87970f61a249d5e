import { OperatorError, refusal } from '../common/errors.js'
import type { Secret } from '../common/secret.js'
import { secretVariable } from '../host/shell/secret-variables.js'
import { printable } from '../host/terminal/printable.js'
import { type Ask, askOnTerminal, canAsk, fromPrompt } from '../host/terminal/prompt.js'
import { requireSecretItself } from './beside-the-secret.js'
import { fromCommand } from './command.js'
import { fromEnvironment } from './environment.js'
import { fromFile } from './file.js'
import type { SecretForm } from './secret-form.js'

/** What a secret is wanted for; named in questions and errors. */
export interface SecretUse {
  /** The flag that asked for it, as it is typed. */
  readonly flag: string
  /** For the question at the prompt, e.g. `new password of CU:app_crypto`. */
  readonly what: string
  /** Whether it is asked twice at a prompt, because nothing else would notice a slip of the finger. */
  readonly confirm?: boolean
  /**
   * Whether it is the password of an HSM user: then several lines are no password, which is for who asked to say. Below
   * one on the first line there may be notes, as `pass` keeps them.
   */
  readonly ofUser?: boolean
  /** Whether all lines count, as in an age identity file; otherwise the first line is the secret. */
  readonly wholeText?: boolean
}

/** Fetches secrets from where the operator keeps them. */
export interface SecretSource {
  /**
   * Asked at most once per form and use: a prompt is shown, a command is run.
   * @throws {OperatorError} `NO_TERMINAL`, `PASSWORDS_DIFFER`, `SECRET_VARIABLE`, `SECRET_FILE` (exit 2),
   *   `SECRET_COMMAND`, `SECRETS_MANAGER` (exit 3), `INTERRUPTED` (exit 130); never with the secret in it
   */
  resolve(form: SecretForm, use: SecretUse): Promise<Secret>
}

/** What fetching secrets needs from outside; each has the usual meaning where it is left out. */
export interface SecretSourceParts {
  readonly env?: NodeJS.ProcessEnv
  /** The words of the command line: they tell which variables hold passwords. */
  readonly argv?: readonly string[]
  readonly ask?: Ask
  /** Whether there is a terminal to prompt on. */
  readonly mayAsk?: () => boolean
  /** Told about a secret that others can read. */
  readonly warn?: (text: string) => void
  /** How long a command may take. */
  readonly commandTimeoutMs?: number
}

/** Whether a secret isn't where its flag says, so that a prompt can replace it. */
const isMissing = (error: unknown): error is OperatorError =>
  error instanceof OperatorError && (error.code === 'SECRET_VARIABLE' || error.code === 'SECRET_FILE')

/** Fetches secrets from the terminal, the environment, files, commands and AWS Secrets Manager. */
export const secretSource = (parts: SecretSourceParts = {}): SecretSource => {
  const {
    env = process.env,
    argv = process.argv,
    ask = askOnTerminal,
    mayAsk = canAsk,
    warn = (text) => void process.stderr.write(`${printable(text)}\n`),
    commandTimeoutMs = 30_000,
  } = parts
  const fetch = async (form: SecretForm, use: SecretUse): Promise<Secret> => {
    switch (form.kind) {
      case 'prompt':
        return fromPrompt(use, ask)
      case 'env':
        return fromEnvironment(form.name, use, parts.env ? env[form.name] : secretVariable(form.name))
      case 'file':
        return fromFile(form.path, use, warn)
      case 'command':
        return fromCommand(form.command, use, { env, argv, timeoutMs: commandTimeoutMs })
      case 'secretsmanager': {
        // The AWS SDK is slow to load.
        const { fromSecretsManager } = await import('./secrets-manager.js')
        return fromSecretsManager(form.id, form.key, use, env)
      }
    }
  }
  return {
    async resolve(form, use) {
      const secret = await fetch(form, use).catch((error: unknown) => {
        if (!isMissing(error) || !mayAsk()) throw error
        warn(`${error.message}: asked for instead`)
        return fromPrompt(use, ask)
      })
      if (use.ofUser === true) requireSecretItself(secret, use, warn)
      return secret
    },
  }
}

/** How long is waited for a secret that the work can do without, in milliseconds. */
const DISPENSABLE_MS = 5_000

/**
 * Fetches what the work can do without: it never prompts, and doesn't wait long for a lost Region. What does not come
 * in time is `SECRET_LATE` (exit 3).
 * @param longestMs how long one is waited for
 */
export const dispensableSecrets = (longestMs = DISPENSABLE_MS): SecretSource => {
  const secrets = secretSource({ mayAsk: () => false, commandTimeoutMs: longestMs })
  return {
    resolve: async (form, use) => {
      const { within } = await import('../aws/timeout.js')
      const fetched = secrets.resolve(form, use)
      return within(longestMs, () => fetched).catch((error: Error) => {
        if (error instanceof OperatorError) throw error
        throw refusal('SECRET_LATE', `${use.flag}: the ${use.what} was not handed over: ${error.message}`)
      })
    },
  }
}
