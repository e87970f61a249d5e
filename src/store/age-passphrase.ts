// The scrypt stanza of age-encryption.org/v1, through age-encryption's interfaces for recipient
// types. The library's own scrypt is JavaScript and blocks the process; Node's runs in a thread.
import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto'
import { type Identity, type Recipient, Stanza } from 'age-encryption'
import { tryOrNull } from '../common/errors.js'
import type { Secret } from '../common/secret.js'

/**
 * Base-2 logarithm of scrypt's cost, which every write pays: about 0.15 s. The `age` program uses
 * 18; one more random character in the passphrase makes up for the difference.
 */
const WORK_FACTOR = 15

/** The most that a file may ask for, which takes 1 GiB of memory. */
const MAX_WORK_FACTOR = 20

/** The length of a salt, of a file key, and of its authentication tag. */
const BYTES = 16
const CIPHER = 'chacha20-poly1305'
const LABEL = Buffer.from('age-encryption.org/v1/scrypt')
/** It's fixed, so a derived key must never encrypt twice. */
const NONCE = Buffer.alloc(12)
/** The salt is canonical Base64 without padding. */
const STANZA_LINE = /^scrypt ([A-Za-z0-9+/]{21}[AQgw]) ([1-9]\d*)$/

/** A key can't be derived: a file asks for too much work, or this process lacks the memory. */
export class TooCostly extends Error {
  constructor(readonly reason: 'work-factor' | 'memory') {
    super(`can't derive a key from the passphrase (${reason})`)
  }
}

const deriveKey = (passphrase: Secret, salt: Buffer, workFactor: number): Promise<Buffer> =>
  new Promise((resolve, reject) => {
    const cost = { N: 2 ** workFactor, r: 8, p: 1, maxmem: Number.MAX_SAFE_INTEGER }
    scrypt(passphrase.reveal(), Buffer.concat([LABEL, salt]), 32, cost, (error, key) =>
      error ? reject(new TooCostly('memory')) : resolve(key),
    )
  })

/**
 * Encrypts for a passphrase, with a new salt for each write.
 * @param urgentWrites how many keys to derive now, one after the other, so that writes needn't wait
 */
export const passphraseRecipient = (passphrase: Secret, urgentWrites: number): Recipient => {
  const newKey = async () => {
    const salt = randomBytes(BYTES)
    return { salt, key: await deriveKey(passphrase, salt, WORK_FACTOR) }
  }
  const unused: Promise<{ salt: Buffer; key: Buffer } | null>[] = []
  while (unused.length < urgentWrites) {
    const next = Promise.resolve(unused.at(-1)).then(newKey)
    // After a failure, the write tries for itself.
    unused.push(next.catch(() => null))
  }
  return {
    async wrapFileKey(fileKey) {
      const { salt, key } = (await unused.shift()) ?? (await newKey())
      const cipher = createCipheriv(CIPHER, key, NONCE, { authTagLength: BYTES })
      const body = Buffer.concat([cipher.update(fileKey), cipher.final(), cipher.getAuthTag()])
      const saltText = salt.toString('base64').replaceAll('=', '')
      return [new Stanza(['scrypt', saltText, String(WORK_FACTOR)], body)]
    },
  }
}

/** Decrypts with a passphrase. It throws `TooCostly`, or an `Error` if the stanza is invalid. */
export const passphraseIdentity = (passphrase: Secret): Identity => ({
  async unwrapFileKey(stanzas) {
    const stanza = stanzas.find(({ args }) => args[0] === 'scrypt')
    if (stanza === undefined) return null
    const [, salt, workFactor] = STANZA_LINE.exec(stanza.args.join(' ')) ?? []
    // With a second recipient, somebody without the passphrase could have written the file.
    if (salt === undefined || stanzas.length > 1 || stanza.body.length !== 2 * BYTES)
      throw new Error('invalid scrypt stanza')
    if (Number(workFactor) > MAX_WORK_FACTOR) throw new TooCostly('work-factor')

    const key = await deriveKey(passphrase, Buffer.from(salt, 'base64'), Number(workFactor))
    const decipher = createDecipheriv(CIPHER, key, NONCE, { authTagLength: BYTES })
    decipher.setAuthTag(stanza.body.subarray(BYTES))
    const encrypted = stanza.body.subarray(0, BYTES)
    return tryOrNull(() => Buffer.concat([decipher.update(encrypted), decipher.final()]))
  },
})
