import type { AwsContext } from '../aws/context.js'
import { TimedOut, within } from '../aws/timeout.js'
import { LockstepError } from '../common/errors.js'
import type { Notify } from '../common/problems/problem.js'
import type { SecretPurpose } from '../common/problems/secrets.js'
import { Secret } from '../common/secret.js'
import { fromCommand, fromEnvironment, fromFile } from './read-secret.js'
import type { SecretForm } from './secret-form.js'
import { fromSecretsManager } from './secrets-manager.js'

/** Fetches secrets. No error contains one. */
export interface SecretSource {
  /**
   * Each call asks again, or runs the command again. If a variable or a file is missing, it asks
   * for the secret instead, if it can.
   * @throws {LockstepError} `NO_TERMINAL`, `SECRET_VARIABLE`, `SECRET_FILE`, `SECRET_COMMAND`,
   *   `SECRETS_MANAGER`, and what `ask` throws
   */
  resolve(form: SecretForm, purpose: SecretPurpose): Promise<Secret>
}

/** What a `SecretSource` reads from. */
export interface SecretSources {
  readonly aws: AwsContext
  readonly env: NodeJS.ProcessEnv
  /** Asks a person. It's absent if there is none. */
  readonly ask?: ((purpose: SecretPurpose) => Promise<string>) | undefined
  readonly notify: Notify
}

const COMMAND_TIMEOUT_MS = 30_000

const fetchSecret = async (
  { aws, env, ask, notify }: SecretSources,
  form: SecretForm,
  purpose: SecretPurpose,
  commandTimeoutMs = COMMAND_TIMEOUT_MS,
): Promise<Secret> => {
  switch (form.kind) {
    case 'prompt':
      if (ask === undefined) throw new LockstepError({ code: 'NO_TERMINAL', purpose })
      return new Secret(await ask(purpose))
    case 'env':
      return fromEnvironment(form.name, purpose, env)
    case 'file':
      return fromFile(form.path, purpose, notify)
    case 'command':
      return fromCommand(form.command, purpose, commandTimeoutMs)
    case 'secretsmanager':
      return fromSecretsManager({ aws, notify }, form, purpose)
  }
}

/** Fetches secrets from a person, the environment, files, commands and AWS Secrets Manager. */
export const secretSource = (sources: SecretSources): SecretSource => ({
  resolve: (form, purpose) =>
    fetchSecret(sources, form, purpose).catch((error: unknown) => {
      if (sources.ask === undefined || !(error instanceof LockstepError)) throw error
      const { problem } = error
      if (problem.code !== 'SECRET_VARIABLE' && problem.code !== 'SECRET_FILE') throw error
      sources.notify({ code: 'ASKING_INSTEAD', problem })
      return fetchSecret(sources, { kind: 'prompt' }, purpose)
    }),
})

/**
 * Fetches secrets that a run can do without. It never asks for a missing one, and doesn't wait long
 * for a lost Region: then it throws `SECRET_LATE`.
 */
export const optionalSecrets = (sources: SecretSources, timeoutMs = 5_000): SecretSource => ({
  resolve: (form, purpose) =>
    within(timeoutMs, () => fetchSecret(sources, form, purpose, timeoutMs)).catch((error) => {
      if (!(error instanceof TimedOut)) throw error
      throw new LockstepError({ code: 'SECRET_LATE', purpose, timeoutMs })
    }),
})
