import type { CredentialStore } from '../domain/credential-store.js'
import type { SecretSource } from '../domain/secret-source.js'
import type { Wiring } from '../wiring.js'
import type { SomeFlagValues } from './options/flags.js'
import { requireFlag } from './options/required.js'
import { storeKeys, untilTyped } from './store-keys.js'

/** How a store is opened. */
export interface StoreUse {
  /** Whether it is made sure that it can be written. */
  readonly write?: boolean
  /** Whether a file that is not there may be made, instead of being a mistake. */
  readonly mayBeNew?: (store: string) => boolean
}

/**
 * Opens the store that `--store` names.
 * @param note says something to people
 * @throws {OperatorError} `STORE_KEYS` (exit 2), and those of the store and of a SECRET
 */
export const openStore = async (
  flags: SomeFlagValues<'STORE'>,
  source: SecretSource,
  { write = true, mayBeNew = () => write }: StoreUse,
  wiring: Wiring,
  note: (text: string) => void,
): Promise<CredentialStore> => {
  const text = requireFlag(flags.store, '--store', '--store file:/path/to/credentials.age')
  let notes: string[] = []
  const open = (keys: SecretSource) => {
    notes = []
    const later = (line: string) => void notes.push(line)
    return wiring.openStore(text, (isNew) => storeKeys(text, flags, keys, { isNew, note: later }), mayBeNew)
  }
  const store = await untilTyped(source, open, (error) => note(error.message))
  for (const line of notes) note(line)
  if (write) await store.checkWritable()
  return store
}
