import type { StoreKeys } from '../adapters/credential-store/age-box.js'
import { canAsk } from '../adapters/secret-source/prompt.js'
import { secretVariable } from '../adapters/shell/secret-variables.js'
import { OperatorError, usageError } from '../domain/errors.js'
import { isShortPassphrase, PASSPHRASE_LENGTH, UnfitPassphrase } from '../domain/passphrase.js'
import type { Secret } from '../domain/secret.js'
import { parseSecretForm } from '../domain/secret-form.js'
import type { SecretSource } from '../domain/secret-source.js'
import type { SomeFlagValues } from './options/flags.js'

/** What is known of the store whose keys are fetched, and who is told about them: said once they have opened it. */
interface Opening {
  readonly isNew: boolean
  readonly note: (text: string) => void
}

/**
 * Fetches what opens a store. Nothing contradicts a slip in the passphrase of a new one, and it would lock up the only
 * copy of a new credential: so it is asked for twice, and what is new is said.
 * @param text as `--store` has it
 * @throws {OperatorError} `LITERAL_SECRET`, `STORE_KEYS` (exit 2), and the source's own
 */
export const storeKeys = async (
  text: string,
  flags: SomeFlagValues<'STORE'>,
  source: SecretSource,
  { isNew, note }: Opening,
): Promise<StoreKeys> => {
  const said = flags['store-passphrase'] ?? (text.startsWith('file:') ? unsaidPassphrase(flags) : undefined)
  const passphrase = said === undefined ? undefined : await fetchPassphrase(said, source, isNew)
  const identity =
    flags['store-identity'] === undefined
      ? undefined
      : await source.resolve(parseSecretForm(flags['store-identity'], '--store-identity'), {
          flag: '--store-identity',
          what: 'age identity of the credential store',
          wholeText: true,
        })
  if (isNew) note(`${text} is a new store: nothing but the keys given now will open it.`)
  else if (passphrase !== undefined && isShortPassphrase(passphrase)) {
    note(`The passphrase of ${text} has fewer than ${PASSPHRASE_LENGTH} characters, which a new store would not take.`)
  }
  return {
    ...(passphrase === undefined ? {} : { passphrase }),
    ...(identity === undefined ? {} : { identity }),
    recipients: flags['store-recipient'] ?? [],
  }
}

/** How often a passphrase is asked for. */
const TRIES = 3

/**
 * Opens a store. Where somebody types its passphrase, a slip is no reason to begin all over again.
 * @param told why it is asked for once more
 */
export const untilTyped = async <T>(
  source: SecretSource,
  open: (source: SecretSource) => Promise<T>,
  told: (error: OperatorError) => void,
): Promise<T> => {
  for (let attempt = 1; ; attempt += 1) {
    let isTyped = false
    const watched: SecretSource = {
      resolve: (form, use) => {
        isTyped ||= form.kind === 'prompt'
        return source.resolve(form, use)
      },
    }
    try {
      return await open(watched)
    } catch (error) {
      const isLocked = error instanceof OperatorError && error.code === 'STORE_LOCKED'
      const isSlip = isLocked || error instanceof UnfitPassphrase
      if (!isSlip || !isTyped || attempt === TRIES) throw error
      told(error)
    }
  }
}

/** The environment has it, or somebody is there who knows it. */
const unsaidPassphrase = (flags: SomeFlagValues<'STORE'>): string | undefined => {
  if (secretVariable('LOCKSTEP_STORE_PASSPHRASE')) return 'env:LOCKSTEP_STORE_PASSPHRASE'
  const hasOtherKeys = flags['store-identity'] !== undefined || flags['store-recipient'] !== undefined
  return !hasOtherKeys && canAsk() ? 'prompt' : undefined
}

const fetchPassphrase = async (said: string, source: SecretSource, isNew: boolean): Promise<Secret> => {
  const form = parseSecretForm(said, '--store-passphrase')
  const use = {
    flag: '--store-passphrase',
    what: `passphrase of the ${isNew ? 'new ' : ''}credential store`,
    confirm: isNew,
  }
  const passphrase = await source.resolve(form, use)
  if (!isNew || form.kind !== 'command' || passphrase.equals(await source.resolve(form, use))) return passphrase
  throw usageError('STORE_KEYS', 'the command that --store-passphrase names prints another passphrase each time', [
    'name one that reads a passphrase, not one that makes it: nothing would open the store again',
  ])
}
