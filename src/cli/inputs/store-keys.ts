import { usageError } from '../../common/errors.js'
import type { Secret } from '../../common/secret.js'
import { secretVariable } from '../../host/shell/secret-variables.js'
import { canAsk } from '../../host/terminal/prompt.js'
import { invisibleIn, mistakeIn } from '../../secrets/mistaken-password.js'
import { parseSecretForm, type SecretForm } from '../../secrets/secret-form.js'
import type { SecretSource } from '../../secrets/secret-source.js'
import type { StoreKeys } from '../../store/age-box.js'
import type { SomeFlagValues } from '../options/flags.js'

/** Where the key of a file store comes from: an identity if there are recipients, otherwise a passphrase. */
export interface KeySource {
  readonly form: SecretForm
  readonly recipients: readonly string[] | undefined
}

/** A copy of the file allows unlimited guesses. */
const MIN_PASSPHRASE_LENGTH = 12

const keysError = (message: string) =>
  usageError('STORE_KEYS', message, [
    'Use --store-passphrase (or LOCKSTEP_STORE_PASSPHRASE), or --store-recipient with --store-identity.',
  ])

/** @throws {OperatorError} `STORE_KEYS`, `LITERAL_SECRET` */
export const keySourceOf = (flags: SomeFlagValues<'STORE'>, mayPrompt: boolean): KeySource => {
  const { 'store-passphrase': passphrase, 'store-identity': identity, 'store-recipient': recipients } = flags
  if ((identity === undefined) !== (recipients === undefined)) {
    throw keysError('--store-recipient and --store-identity need each other')
  }
  if (identity !== undefined && passphrase !== undefined) {
    throw keysError('a store has a passphrase or recipients, not both')
  }
  const variable = secretVariable('LOCKSTEP_STORE_PASSPHRASE') ? 'env:LOCKSTEP_STORE_PASSPHRASE' : undefined
  const text = identity ?? passphrase ?? variable ?? (canAsk() ? 'prompt' : undefined)
  if (text === undefined || (text === 'prompt' && !mayPrompt)) throw keysError('the store needs a passphrase or a key')
  return { form: parseSecretForm(text, identity === undefined ? '--store-passphrase' : '--store-identity'), recipients }
}

/** A wrong passphrase for a new store would lock away the only copy of a password, so it's fetched twice. */
export const fetchKeys = async (source: KeySource, secrets: SecretSource, isNew: boolean): Promise<StoreKeys> => {
  const { form, recipients } = source
  if (recipients !== undefined) {
    const use = { flag: '--store-identity', what: 'age identity of the store', wholeText: true }
    return { recipients, identity: await secrets.resolve(form, use) }
  }
  const use = { flag: '--store-passphrase', what: `passphrase of the ${isNew ? 'new ' : ''}store`, confirm: isNew }
  const passphrase = await secrets.resolve(form, use)
  if (!isNew) return { passphrase }
  if (form.kind === 'command' && !passphrase.equals(await secrets.resolve(form, use))) {
    throw usageError('STORE_KEYS', 'the command of --store-passphrase prints another passphrase each time', [
      'Use a command that reads a saved passphrase.',
    ])
  }
  checkNewPassphrase(passphrase)
  return { passphrase }
}

const checkNewPassphrase = (passphrase: Secret): void => {
  const unfit = (reason: string, advice: string) =>
    usageError('STORE_KEYS', `the passphrase of the new store ${reason}`, [advice])
  const text = passphrase.reveal()
  const mistake = mistakeIn(text, '')
  if (mistake !== null) throw unfit(mistake.looks, mistake.instead)
  const invisible = invisibleIn(text)
  if (invisible !== null) throw unfit(`has ${invisible}`, 'Type it instead of pasting it.')
  if ([...text].length < MIN_PASSPHRASE_LENGTH) {
    throw unfit(`has fewer than ${MIN_PASSPHRASE_LENGTH} characters`, 'openssl rand -base64 24   generate one')
  }
}
