import { armor, Decrypter, Encrypter, identityToRecipient } from 'age-encryption'
import { LockstepError } from '../common/errors.js'
import type { Notify } from '../common/problems/problem.js'
import type { StoreProblem } from '../common/problems/store.js'
import type { Secret } from '../common/secret.js'
import { passphraseIdentity, passphraseRecipient, TooCostly } from './age-passphrase.js'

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
   * @throws {LockstepError} `STORE_KEYS`, `STORE_UNWRITABLE`
   */
  encrypt(text: string, previous?: Buffer): Promise<Buffer>
  /** @throws {LockstepError} `STORE_LOCKED`, `STORE_MALFORMED` */
  decrypt(bytes: Buffer, description: string): Promise<string>
}

const isArmored = (bytes: Buffer): boolean =>
  /^\s*-----BEGIN AGE ENCRYPTED FILE-----/.test(bytes.toString('latin1'))

const binaryOf = (bytes: Buffer): Buffer =>
  isArmored(bytes) ? Buffer.from(armor.decode(bytes.toString())) : bytes

/** The header has a stanza for each recipient. rage adds a random one that isn't a recipient. */
const countRecipients = (bytes: Buffer): number => {
  const [header = ''] = binaryOf(bytes).toString('latin1').split('\n---', 1)
  return header.match(/^-> (?!\S*-grease\b)/gm)?.length ?? 0
}

/**
 * @param urgentWrites how many writes to prepare in the background; only a passphrase needs that
 * @throws {LockstepError} `STORE_KEYS`
 */
export const ageCipher = async (
  keys: StoreKeys,
  notify?: Notify,
  urgentWrites = 0,
): Promise<AgeCipher> => {
  const encrypter = new Encrypter()
  const decrypter = new Decrypter()
  if ('passphrase' in keys) {
    encrypter.addRecipient(passphraseRecipient(keys.passphrase, urgentWrites))
    decrypter.addIdentity(passphraseIdentity(keys.passphrase))
  } else {
    // sops separates recipients with commas.
    const recipients = keys.recipients?.flatMap((text) => text.split(','))
    for (const recipient of recipients ?? []) addRecipient(encrypter, recipient.trim())
    const identities = addIdentities(decrypter, keys.identity)
    for (const key of recipients ? [] : identities)
      encrypter.addRecipient(await identityToRecipient(key))
    // Otherwise lockstep could write a store that it can't open again.
    await decrypter.decrypt(await encrypter.encrypt('test')).catch(() => {
      throw new LockstepError({ code: 'STORE_KEYS', reason: 'not-a-recipient' })
    })
  }
  return {
    async encrypt(text, previous) {
      const bytes = Buffer.from(await encrypter.encrypt(text).catch(explainEncryption))
      // age doesn't say who the recipients of a file are, so they can't be kept.
      const lost = previous === undefined ? 0 : countRecipients(previous) - countRecipients(bytes)
      if (lost > 0 && !('recipients' in keys && keys.recipients)) {
        throw new LockstepError({ code: 'STORE_KEYS', reason: 'other-recipients', count: lost })
      }
      if (lost > 0) notify?.({ code: 'RECIPIENTS_DROPPED', count: lost })
      return previous && isArmored(previous) ? Buffer.from(armor.encode(bytes)) : bytes
    },
    async decrypt(bytes, description) {
      try {
        return await decrypter.decrypt(binaryOf(bytes), 'text')
      } catch (error) {
        const key = 'passphrase' in keys ? 'passphrase' : 'identity'
        throw new LockstepError(decryptionProblem(error as Error, bytes, description, key))
      }
    },
  }
}

const explainEncryption = (error: unknown): never => {
  if (!(error instanceof TooCostly)) throw error
  throw new LockstepError({ code: 'STORE_UNWRITABLE', reason: 'memory' })
}

/** The library's message isn't shown, because it may quote its input. */
const decryptionProblem = (
  error: Error,
  bytes: Buffer,
  store: string,
  key: 'passphrase' | 'identity',
): StoreProblem => {
  const code = 'STORE_MALFORMED'
  if (bytes.length === 0) return { code, reason: 'empty', store }
  if (!isArmored(bytes) && !bytes.toString('latin1').startsWith('age-encryption.org/'))
    return { code, reason: 'not-age', store }
  if (error.message.startsWith('no identity matched')) return { code: 'STORE_LOCKED', store, key }
  if (error instanceof TooCostly) return { code, reason: error.reason, store }
  return { code, reason: 'undecryptable', store }
}

const unsupported = (setting: 'store-identity' | 'store-recipient', reason: 'plugin' | 'ssh') =>
  new LockstepError({ code: 'STORE_KEYS', reason, setting })

/** A plugin's name comes between two ones, and the rest of a Bech32 string has none. */
const PLUGIN_RECIPIENT = /^age1(?!(?:pq|tag|tagpq)1)[a-z][\w.+-]{1,30}1/

const addRecipient = (encrypter: Encrypter, recipient: string): void => {
  const setting = 'store-recipient'
  try {
    encrypter.addRecipient(recipient)
  } catch {
    if (PLUGIN_RECIPIENT.test(recipient)) throw unsupported(setting, 'plugin')
    if (/^(ssh-|ecdsa-|sk-|github:)/.test(recipient)) throw unsupported(setting, 'ssh')
    if (/[/.\n]|^file:/.test(recipient))
      throw new LockstepError({ code: 'STORE_KEYS', reason: 'recipients-file' })
    // Anything else may be an identity in the wrong flag.
    const shown = recipient.startsWith('age1') ? recipient : null
    throw new LockstepError({ code: 'STORE_KEYS', reason: 'bad-recipient', recipient: shown })
  }
}

/** An identity file may also have comments, and identities of plugins. */
const addIdentities = (decrypter: Decrypter, identity: Secret): readonly string[] => {
  const setting = 'store-identity'
  const text = identity.reveal()
  const keys = text.match(/(?<=^\s*)AGE-SECRET-KEY-\S+/gm) ?? []
  if (keys.length === 0 && text.includes('AGE-PLUGIN-')) throw unsupported(setting, 'plugin')
  if (keys.length === 0 && text.includes('PRIVATE KEY-----')) throw unsupported(setting, 'ssh')
  try {
    for (const key of keys.length > 0 ? keys : [text]) decrypter.addIdentity(key)
    return keys
  } catch {
    throw new LockstepError({ code: 'STORE_KEYS', reason: 'bad-identity' })
  }
}
