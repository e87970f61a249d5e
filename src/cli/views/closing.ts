import { printable } from '../../adapters/terminal/printable.js'
import { durationInWords } from '../../domain/duration.js'
import type { Cell } from '../../domain/rotation/cell.js'
import type { RotationDocument } from '../../domain/rotation/outcome.js'
import { shellWord } from '../../domain/shell-word.js'
import type { SomeFlagValues } from '../options/flags.js'

/** Flags that open a store. */
export type Opening = Omit<SomeFlagValues<'STORE'>, 'store'>

/**
 * The last words about a rotation that is through: where the password is, whether it can be undone, and by what its journal is
 * known. What a pause leaves open is told by `renderPause`.
 * @param opening how the store is opened, as far as it is known; null where newer runs have given something else since, so
 * that it is history what is in force
 */
export const closingWords = (document: RotationDocument, opening: Opening | null = {}): readonly string[] => {
  const { outcome, procedure } = document
  if (outcome === 'paused') return []
  if (opening === null) return [ended(document)]
  const how =
    outcome === 'rolled-back' ? backInWords(document) : procedure === 'rotate' ? inForce(document, opening) : []
  return [...how, ended(document)]
}

const UNASKED: readonly Cell['proof'][] = ['copy', 'untouched']

const backInWords = ({ procedure, store, withoutProof, debts, cells }: RotationDocument): readonly string[] => [
  `${withoutProof.length + debts.length === 0 ? '' : 'but for the HSMs named above, '}applications log in with what they used before`,
  // Whoever changed it there by hand meanwhile would not show.
  ...(cells.some(({ proof }) => proof !== 'untouched') && cells.some(({ proof }) => UNASKED.includes(proof))
    ? ['cells shown as copy or untouched were not asked by a login, which users prove does']
    : []),
  ...(procedure === 'rotate' && store !== null ? [`${printable(store)} has dropped the new password`] : []),
]

const inForce = ({ store, users, wayBack }: RotationDocument, opening: Opening): readonly string[] => {
  if (store === null) return []
  const [user = ''] = users
  const which = users.length === 1 ? 'the new password' : 'the new password of each user, here the first one'
  return [
    `${which}: lockstep store get --store ${shellWord(printable(store))}${opened(opening)} --user ${shellWord(user)} --stage current --to file:PATH`,
    wayBack.byCurrent
      ? 'too late to undo; --stage previous hands out the old password, which a rotation with --new-password file:PATH gives again'
      : 'too late to undo; the old password was not known, so no store has it',
  ]
}

const KEYS = ['store-passphrase', 'store-recipient', 'store-identity'] as const

/** Flags with SECRET forms and public keys, never a secret. */
const opened = (opening: Opening): string =>
  KEYS.flatMap((name) => [opening[name] ?? []].flat().map((value) => ` --${name} ${shellWord(value)}`)).join('')

const ended = ({ elapsedMs, journal }: RotationDocument): string => {
  const took = `${durationInWords(elapsedMs)} from beginning to end`
  return journal === undefined ? took : `${took}; journal of ${journal.lines} lines, SHA-256 ${journal.sha256}`
}
