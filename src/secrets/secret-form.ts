/**
 * Where a secret comes from. The secret itself is never a setting, because every process can read
 * arguments, and settings are kept in version control.
 */
export type SecretForm =
  | { readonly kind: 'prompt' }
  | { readonly kind: 'env'; readonly name: string }
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'command'; readonly command: string }
  | { readonly kind: 'secretsmanager'; readonly id: string; readonly key: string | null }

/** Where a new password comes from. `store` is a password that the store has. */
export type NewPasswordForm =
  | SecretForm
  | { readonly kind: 'generate' }
  | { readonly kind: 'store'; readonly versionId: string }

const VARIABLE = /^[A-Za-z_][A-Za-z0-9_]*$/

/** Reads `prompt`, `env:NAME`, `file:PATH`, `command:CMD` or `secretsmanager:ID[#KEY]`, or null. */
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

/** Reads what `readSecretForm` does, and also `generate` and `store:VERSION`. */
export const readNewPasswordForm = (text: string): NewPasswordForm | null => {
  if (text === 'generate') return { kind: text }
  const [, versionId] = /^store:([\w-]+)$/.exec(text) ?? []
  return versionId === undefined ? readSecretForm(text) : { kind: 'store', versionId }
}

/** Whether a new password has to be fetched, because neither lockstep nor the store makes it. */
export const isSecretForm = (form: NewPasswordForm): form is SecretForm =>
  form.kind !== 'generate' && form.kind !== 'store'
