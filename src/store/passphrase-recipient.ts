import { createCipheriv, randomBytes, scrypt } from 'node:crypto'
import { type Recipient, Stanza } from 'age-encryption'
import type { Secret } from '../domain/secret.js'

/**
 * Base-2 logarithm of scrypt's cost, which every write pays. The `age` program uses 18; one more random character in
 * the passphrase makes up for the difference.
 */
const WORK_FACTOR = 15

/**
 * The scrypt recipient of age-encryption.org/v1. The library's own computes scrypt in JavaScript, which blocks the
 * program for each of a rotation's writes. This one uses Node's, and derives the next write's key in the background.
 */
export const passphraseRecipient = (passphrase: Secret): Recipient => {
  let next: Promise<SaltedKey> | undefined
  return {
    async wrapFileKey(fileKey) {
      // The format fixes the nonce at zero, so a key must never be used twice.
      const derived = next ?? deriveKey(passphrase)
      next = deriveKey(passphrase)
      next.catch(() => undefined)
      const { salt, key } = await derived
      const cipher = createCipheriv('chacha20-poly1305', key, Buffer.alloc(12), { authTagLength: 16 })
      const body = Buffer.concat([cipher.update(fileKey), cipher.final(), cipher.getAuthTag()])
      return [new Stanza(['scrypt', salt.toString('base64').replaceAll('=', ''), String(WORK_FACTOR)], body)]
    },
  }
}

interface SaltedKey {
  readonly salt: Buffer
  readonly key: Buffer
}

const deriveKey = (passphrase: Secret): Promise<SaltedKey> =>
  new Promise((resolve, reject) => {
    const salt = randomBytes(16)
    const labeled = Buffer.concat([Buffer.from('age-encryption.org/v1/scrypt'), salt])
    const cost = { N: 2 ** WORK_FACTOR, r: 8, p: 1, maxmem: 2048 * 2 ** WORK_FACTOR }
    scrypt(passphrase.reveal(), labeled, 32, cost, (error, key) => (error ? reject(error) : resolve({ salt, key })))
  })
