import { Decrypter, Encrypter } from 'age-encryption'
import { refusal, usageError } from '../common/errors.js'
import type { Secret } from '../common/secret.js'

/** Recipients are public keys, `age1…`. The identity is the text of an age identity file. */
export type StoreKeys =
  | { readonly passphrase: Secret }
  | { readonly recipients: readonly string[]; readonly identity: Secret }

/** Encrypts and decrypts in the age format (age-encryption.org/v1). */
export interface AgeBox {
  seal(text: string): Promise<Uint8Array>
  /** @throws {OperatorError} `STORE_LOCKED`, `STORE_MALFORMED` */
  open(bytes: Uint8Array, description: string): Promise<string>
}

/**
 * Base-2 logarithm of scrypt's cost, which every write pays: about 0.15 s. The `age` program uses 18; one more random
 * character in the passphrase makes up for the difference.
 */
const WORK_FACTOR = 15

const HEADER = 'age-encryption.org/v1\n'

/** @throws {OperatorError} `STORE_KEYS` */
export const ageBox = async (keys: StoreKeys): Promise<AgeBox> => {
  const encrypter = new Encrypter()
  const decrypter = new Decrypter()
  if ('passphrase' in keys) {
    encrypter.setPassphrase(keys.passphrase.reveal())
    encrypter.setScryptWorkFactor(WORK_FACTOR)
    decrypter.addPassphrase(keys.passphrase.reveal())
  } else {
    for (const recipient of keys.recipients) addRecipient(encrypter, recipient)
    addIdentities(decrypter, keys.identity)
    // Otherwise lockstep could write a store that it can't open again.
    await decrypter.decrypt(await encrypter.encrypt('test')).catch(() => {
      throw usageError('STORE_KEYS', "--store-identity doesn't belong to any --store-recipient", [RECIPIENT_HINT])
    })
  }
  const key = 'passphrase' in keys ? 'passphrase' : 'identity'
  return {
    seal: (text) => encrypter.encrypt(text),
    async open(bytes, description) {
      if (Buffer.from(bytes.subarray(0, HEADER.length)).toString() !== HEADER) {
        throw refusal('STORE_MALFORMED', `${description} isn't an age file`, [
          bytes.length === 0 ? "It's empty. Restore it from a backup, or delete it to start over." : 'Check --store.',
        ])
      }
      // The library's error is dropped because it may quote its input.
      return decrypter.decrypt(bytes, 'text').catch((error: Error) => {
        throw error.message.startsWith('no identity matched')
          ? refusal('STORE_LOCKED', `this ${key} doesn't open ${description}`, [`Check --store-${key}.`])
          : refusal('STORE_MALFORMED', `${description} is damaged`, ['Restore it from a backup.'])
      })
    },
  }
}

const RECIPIENT_HINT = 'age-keygen -y prints the recipient of an identity file. It starts with "age1".'

const addRecipient = (encrypter: Encrypter, recipient: string): void => {
  try {
    encrypter.addRecipient(recipient)
  } catch {
    // Anything else may be an identity in the wrong flag.
    const shown = recipient.startsWith('age1') ? ` "${recipient}"` : ''
    throw usageError('STORE_KEYS', `--store-recipient${shown} isn't an age recipient`, [RECIPIENT_HINT])
  }
}

const addIdentities = (decrypter: Decrypter, identity: Secret): void => {
  const lines = identity.reveal().split('\n')
  try {
    for (const line of lines) if (!/^\s*(#|$)/.test(line)) decrypter.addIdentity(line.trim())
  } catch {
    throw usageError('STORE_KEYS', "--store-identity isn't an age identity", [
      'age-keygen creates one. Its secret line starts with "AGE-SECRET-KEY-1".',
    ])
  }
}
