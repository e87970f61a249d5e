import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { LockstepError, tryOrNull } from '../common/errors.js'
import type { Secret } from '../common/secret.js'
import { faultOf } from '../host/files/file-error.js'

/** Source: AWS CloudHSM User Guide, `quorum-auth-chsm-cli-first-time`. */
const RSA_BITS = 2048

const PRIVATE = /-----BEGIN [A-Z ]*PRIVATE KEY-----/
const ENCRYPTED = /BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/

/**
 * @returns PEM, the same for the same key however its file is formatted
 * @throws {LockstepError} `KEY_UNREADABLE`, `KEY_IS_PRIVATE`, `KEY_INVALID`
 */
export const readPublicKey = async (path: string): Promise<string> => {
  const pem = await readPem(path)
  if (PRIVATE.test(pem)) throw new LockstepError({ code: 'KEY_IS_PRIVATE', path })
  const key = parseKey(path, () => createPublicKey(pem), 'public')
  return key.export({ type: 'spki', format: 'pem' }).toString()
}

/**
 * @param askPassphrase called only if the key is encrypted
 * @throws {LockstepError} `KEY_UNREADABLE`, `KEY_IS_PUBLIC`, `KEY_INVALID`
 */
export const readPrivateKey = async (
  path: string,
  askPassphrase: () => Promise<Secret>,
): Promise<KeyObject> => {
  const key = await readPem(path)
  if (!PRIVATE.test(key) && key.includes('-----BEGIN PUBLIC KEY-----')) {
    throw new LockstepError({ code: 'KEY_IS_PUBLIC', path })
  }
  if (!ENCRYPTED.test(key)) return parseKey(path, () => createPrivateKey(key), 'private')
  const passphrase = (await askPassphrase()).reveal()
  return parseKey(path, () => createPrivateKey({ key, passphrase }), 'passphrase')
}

const readPem = (path: string): Promise<string> =>
  readFile(path, 'utf8').catch((error: unknown) => {
    throw new LockstepError({ code: 'KEY_UNREADABLE', path, fault: faultOf(error) })
  })

const parseKey = (
  path: string,
  parse: () => KeyObject,
  reason: 'public' | 'private' | 'passphrase',
): KeyObject => {
  // OpenSSL's own message could quote the key.
  const key = tryOrNull(parse)
  if (key === null) throw new LockstepError({ code: 'KEY_INVALID', reason, path })
  if (key.asymmetricKeyType === 'rsa' && key.asymmetricKeyDetails?.modulusLength === RSA_BITS)
    return key
  throw new LockstepError({ code: 'KEY_INVALID', reason: 'algorithm', path, bits: RSA_BITS })
}
