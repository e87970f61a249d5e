import { LockstepError } from '../common/errors.js'
import { userName } from '../common/hsm-user.js'

/**
 * Where passwords are kept. An `id` is a name or an ARN, and may contain `{user}` and `{family}`.
 */
export type StoreForm =
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'secretsmanager'; readonly id: string }
  | { readonly kind: 'command'; readonly command: string }

/**
 * Reads `file:PATH`, `secretsmanager:ID` or `command:CMD`.
 * @throws {LockstepError} `STORE_MALFORMED_NAME`
 */
export const parseStoreForm = (text: string): StoreForm => {
  const [, kind, rest = ''] = /^(\w+):(.*\S.*)$/s.exec(text) ?? []
  if (kind === 'file') return { kind, path: rest }
  if (kind === 'command') return { kind, command: rest }
  const code = 'STORE_MALFORMED_NAME'
  if (kind !== 'secretsmanager') throw new LockstepError({ code, reason: 'form' })
  if (!rest.includes('#')) return { kind, id: rest }
  throw new LockstepError({ code, reason: 'key', id: rest.replace(/#.*/s, '') })
}

/** The inverse of `parseStoreForm`. */
export const formatStoreForm = (form: StoreForm): string => {
  if (form.kind === 'file') return `file:${form.path}`
  return form.kind === 'command' ? `command:${form.command}` : `secretsmanager:${form.id}`
}

/** The ID of one user's secret. The name is in lowercase, because HSMs ignore its case. */
export const idFor = (id: string, user: string): string =>
  id.replaceAll('{user}', userName(user).toLowerCase())
