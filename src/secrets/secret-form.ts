import { usageError } from '../common/errors.js'
import { type HsmUserRef, isUserText, parseUserRef } from '../common/hsm-user.js'
import type { Prompt } from '../host/terminal/prompt.js'

/**
 * Where a secret comes from. The secret itself is never an argument, because every process can read
 * arguments.
 */
export type SecretForm =
  | { readonly kind: 'prompt' }
  | { readonly kind: 'env'; readonly name: string }
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'command'; readonly command: string }
  | { readonly kind: 'secretsmanager'; readonly id: string; readonly key: string | null }

export type NewPasswordForm =
  | SecretForm
  | { readonly kind: 'generate' }
  | { readonly kind: 'current' }
  | { readonly kind: 'store'; readonly versionId: string }

/** A value of the form `[USER=]SECRET`. Without a user, it's for all users. */
export interface UserSecretForm<Form = SecretForm> {
  readonly user: HsmUserRef | null
  readonly form: Form
}

/** What a secret is for. */
export interface SecretUse extends Prompt {
  /** It's the password of an HSM user. */
  readonly ofUser?: boolean
  /** All lines count, as in an age identity file. Otherwise only the first does. */
  readonly wholeText?: boolean
}

const VARIABLE = /^[A-Za-z_][A-Za-z0-9_]*$/

/** @throws {OperatorError} `LITERAL_SECRET`, which doesn't repeat the text */
export const parseSecretForm = (text: string, flag: string): SecretForm => {
  const form = readSecretForm(text)
  if (form === null) throw literalSecret(flag)
  return form
}

/** @throws {OperatorError} `LITERAL_SECRET` */
export const parseUserSecret = (text: string, flag: string): UserSecretForm =>
  perUser(text, flag, readSecretForm)

/** Like `parseUserSecret`, but also accepts `generate`, `current` and `store:VERSION`. */
export const parseNewPassword = (text: string, flag: string): UserSecretForm<NewPasswordForm> =>
  perUser(text, flag, readNewPasswordForm)

/**
 * Looks for a user only if the text isn't a SECRET by itself, because paths and commands may
 * contain `=` too.
 */
const perUser = <Form>(text: string, flag: string, read: (text: string) => Form | null) => {
  const whole = read(text)
  if (whole !== null) return { user: null, form: whole }
  const [, user = '', rest = ''] = /^([^=]*)=(.*)$/s.exec(text) ?? []
  const form = isUserText(user) ? read(rest) : null
  if (form === null) throw literalSecret(flag)
  return { user: parseUserRef(user), form }
}

const readNewPasswordForm = (text: string): NewPasswordForm | null => {
  if (text === 'generate' || text === 'current') return { kind: text }
  const [, versionId] = /^store:([\w-]+)$/.exec(text) ?? []
  return versionId === undefined ? readSecretForm(text) : { kind: 'store', versionId }
}

/** Null if the text isn't a SECRET. */
export const readSecretForm = (text: string): SecretForm | null => {
  if (text === 'prompt') return { kind: 'prompt' }
  const [, kind, rest = ''] = /^(\w+):(.*\S.*)$/s.exec(text) ?? []
  if (kind === 'env') return VARIABLE.test(rest) ? { kind, name: rest } : null
  if (kind === 'file') return { kind, path: rest }
  if (kind === 'command') return { kind, command: rest }
  // A secret's name and ARN can't contain `#`. Source: AWS Secrets Manager API, `CreateSecret`.
  const [, id, key = null] = /^([^#]+)(?:#(.+))?$/s.exec(rest) ?? []
  return kind === 'secretsmanager' && id !== undefined ? { kind, id, key } : null
}

const literalSecret = (flag: string) => {
  const name = flag.slice('--'.length)
  return usageError('LITERAL_SECRET', `${flag} doesn't accept the secret itself`, [
    'Say where it comes from: env:NAME, file:PATH, command:CMD or secretsmanager:ID[#KEY].',
    { text: 'Or enter it at a prompt', flags: { [name]: 'prompt' } },
    ...(name === 'new-password'
      ? [{ text: 'Or have one generated', flags: { [name]: 'generate' } }]
      : []),
  ])
}
