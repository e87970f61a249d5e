import { usageError } from '../common/errors.js'
import { hideRest } from '../common/text.js'

/** The value of `--store`. An `id` is a name or an ARN, and may contain `{user}` and `{family}`. */
export type StoreForm =
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'secretsmanager'; readonly id: string }
  | { readonly kind: 'command'; readonly command: string }

/** @throws {OperatorError} `STORE_MALFORMED_NAME` */
export const parseStoreForm = (text: string): StoreForm => {
  const [, kind, rest = ''] = /^(\w+):(.*\S.*)$/s.exec(text) ?? []
  if (kind === 'file') return { kind, path: rest }
  if (kind === 'command') return { kind, command: rest }
  if (kind !== 'secretsmanager') {
    throw usageError('STORE_MALFORMED_NAME', `--store "${hideRest(text)}" isn't a store`, [
      'Use secretsmanager:ID, file:PATH or command:CMD.',
    ])
  }
  if (!rest.includes('#')) return { kind, id: rest }
  throw usageError('STORE_MALFORMED_NAME', `--store "${text}" names a key of a secret`, [
    { text: 'Use the whole secret', flags: { store: text.replace(/#.*/s, '') } },
  ])
}
