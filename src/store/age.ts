import { armor, Decrypter, Encrypter, identityToRecipient } from 'age-encryption'
import { refusal, usageError } from '../common/errors.js'
import type { Secret } from '../common/secret.js'
import { counted } from '../common/text.js'

/**
 * The identity is the text of an age identity file. Recipients are public keys; the default is the
 * identity's own.
 */
export type StoreKeys =
  | { readonly passphrase: Secret }
  | { readonly recipients: readonly string[] | undefined; readonly identity: Secret }

/** Encrypts and decrypts in the age format (age-encryption.org/v1). */
export interface AgeCipher {
  /**
   * @param previous the file that the result replaces; if that is armored, so is the result
   * @throws {OperatorError} `STORE_KEYS`
   */
  encrypt(text: string, previous?: Buffer): Promise<Buffer>
  /** @throws {OperatorError} `STORE_LOCKED`, `STORE_MALFORMED` */
  decrypt(bytes: Buffer, description: string): Promise<string>
}

/**
 * Base-2 logarithm of scrypt's cost, which every write pays: about 0.15 s. The `age` program uses
 * 18; one more random character in the passphrase makes up for the difference.
 */
const WORK_FACTOR = 15

const isArmored = (bytes: Buffer): boolean =>
  /^\s*-----BEGIN AGE ENCRYPTED FILE-----/.test(bytes.toString('latin1'))

const binaryOf = (bytes: Buffer): Buffer =>
  isArmored(bytes) ? Buffer.from(armor.decode(bytes.toString())) : bytes

/** The header has a stanza for each recipient. rage adds a random one that isn't a recipient. */
const countRecipients = (bytes: Buffer): number => {
  const [header = ''] = binaryOf(bytes).toString('latin1').split('\n---', 1)
  return header.match(/^-> (?!\S*-grease\b)/gm)?.length ?? 0
}

/** @throws {OperatorError} `STORE_KEYS` */
export const ageCipher = async (
  keys: StoreKeys,
  warn?: (text: string) => void,
): Promise<AgeCipher> => {
  const encrypter = new Encrypter()
  const decrypter = new Decrypter()
  if ('passphrase' in keys) {
    encrypter.setPassphrase(keys.passphrase.reveal())
    encrypter.setScryptWorkFactor(WORK_FACTOR)
    decrypter.addPassphrase(keys.passphrase.reveal())
  } else {
    // sops separates recipients with commas.
    const recipients = keys.recipients?.flatMap((text) => text.split(','))
    for (const recipient of recipients ?? []) addRecipient(encrypter, recipient.trim())
    const identities = addIdentities(decrypter, keys.identity)
    for (const key of recipients ? [] : identities)
      encrypter.addRecipient(await identityToRecipient(key))
    // Otherwise lockstep could write a store that it can't open again.
    await decrypter.decrypt(await encrypter.encrypt('test')).catch(() => {
      throw usageError('STORE_KEYS', "--store-identity doesn't belong to any --store-recipient", [
        USE_RECIPIENT,
      ])
    })
  }
  return {
    async encrypt(text, previous) {
      const bytes = Buffer.from(await encrypter.encrypt(text))
      // age doesn't say who the recipients of a file are, so they can't be kept.
      const lost = previous === undefined ? 0 : countRecipients(previous) - countRecipients(bytes)
      if (lost > 0 && !('recipients' in keys && keys.recipients)) {
        throw usageError(
          'STORE_KEYS',
          `the store has ${counted(lost, 'other recipient')}, which would lose access`,
          ['Name every recipient with --store-recipient.'],
        )
      }
      if (lost > 0)
        warn?.(
          `Warning: --store-recipient omits ${lost} of the store's recipients, which lose access`,
        )
      return previous && isArmored(previous) ? Buffer.from(armor.encode(bytes)) : bytes
    },
    async decrypt(bytes, description) {
      try {
        return await decrypter.decrypt(binaryOf(bytes), 'text')
      } catch (error) {
        throw decryptionError(
          error as Error,
          bytes,
          description,
          'passphrase' in keys ? 'passphrase' : 'identity',
        )
      }
    },
  }
}

/** The library's message isn't shown, because it may quote its input. */
const decryptionError = ({ message }: Error, bytes: Buffer, store: string, key: string) => {
  const malformed = (reason: string, advice: string) =>
    refusal('STORE_MALFORMED', `${store} ${reason}`, [advice])
  if (bytes.length === 0)
    return malformed('is empty', 'Restore it from a backup, or delete it to start over.')
  if (!isArmored(bytes) && !bytes.toString('latin1').startsWith('age-encryption.org/')) {
    return malformed("isn't an age file", 'Check --store.')
  }
  if (message.startsWith('no identity matched')) {
    return refusal('STORE_LOCKED', `this ${key} doesn't open ${store}`, [`Check --store-${key}.`])
  }
  if (message.includes('work factor is too high')) {
    return malformed(
      'has a work factor that is not supported by lockstep',
      'Encrypt it again with age.',
    )
  }
  return malformed('is damaged', 'Restore it from a backup.')
}

const USE_RECIPIENT = 'Use the recipient that age-keygen -y prints for your identity file.'

const unsupported = (
  flag: string,
  what: string,
  advice = 'Create a key with age-keygen, or use a passphrase.',
) => usageError('STORE_KEYS', `${flag} is ${what}, which is not supported by lockstep`, [advice])

/** A plugin's name comes between two ones, and the rest of a Bech32 string has none. */
const PLUGIN_RECIPIENT = /^age1(?!(?:pq|tag|tagpq)1)[a-z][\w.+-]{1,30}1/

const addRecipient = (encrypter: Encrypter, recipient: string): void => {
  const flag = '--store-recipient'
  try {
    encrypter.addRecipient(recipient)
  } catch {
    if (PLUGIN_RECIPIENT.test(recipient)) throw unsupported(flag, 'a plugin recipient')
    if (/^(ssh-|ecdsa-|sk-|github:)/.test(recipient)) throw unsupported(flag, 'an SSH key')
    if (/[/.\n]|^file:/.test(recipient))
      throw unsupported(flag, 'a recipients file', `Repeat ${flag} for each line.`)
    // Anything else may be an identity in the wrong flag.
    const shown = recipient.startsWith('age1') ? ` "${recipient}"` : ''
    throw usageError('STORE_KEYS', `${flag}${shown} isn't a valid age recipient`, [USE_RECIPIENT])
  }
}

/** An identity file may also have comments, and identities of plugins. */
const addIdentities = (decrypter: Decrypter, identity: Secret): readonly string[] => {
  const flag = '--store-identity'
  const text = identity.reveal()
  const keys = text.match(/(?<=^\s*)AGE-SECRET-KEY-\S+/gm) ?? []
  if (keys.length === 0 && text.includes('AGE-PLUGIN-'))
    throw unsupported(flag, 'a plugin identity')
  if (keys.length === 0 && text.includes('PRIVATE KEY-----')) throw unsupported(flag, 'an SSH key')
  try {
    for (const key of keys.length > 0 ? keys : [text]) decrypter.addIdentity(key)
    return keys
  } catch {
    throw usageError('STORE_KEYS', `${flag} isn't a valid age identity`, [
      'Use a file that age-keygen has written. Its secret line starts with "AGE-SECRET-KEY-".',
    ])
  }
}
