import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { tryOrNull, usageError } from '../common/errors.js'
import type { Secret } from '../common/secret.js'
import { shellWord } from '../common/text.js'
import { formatFileError } from '../host/files/file-error.js'

/** Source: AWS CloudHSM User Guide, `quorum-auth-chsm-cli-first-time`. */
const RSA_BITS = 2048

const PRIVATE = /-----BEGIN [A-Z ]*PRIVATE KEY-----/
const ENCRYPTED = /BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/

/**
 * @returns PEM, the same for the same key however its file is formatted
 * @throws {OperatorError} `KEY_UNREADABLE`, `KEY_IS_PRIVATE`, `KEY_INVALID` (exit 2)
 */
export const readPublicKey = async (path: string): Promise<string> => {
  const pem = await readPem(path)
  if (PRIVATE.test(pem)) {
    throw usageError(
      'KEY_IS_PRIVATE',
      `${path} is a private key, which only its owner should have`,
      [
        {
          text: 'Its owner can print the public key',
          command: `openssl pkey -in ${shellWord(path)} -pubout`,
        },
      ],
    )
  }
  const key = parseKey(path, () => createPublicKey(pem), "isn't a public key in PEM")
  return key.export({ type: 'spki', format: 'pem' }).toString()
}

/**
 * @param askPassphrase called only if the key is encrypted
 * @throws {OperatorError} `KEY_UNREADABLE`, `KEY_IS_PUBLIC`, `KEY_INVALID` (exit 2)
 */
export const readPrivateKey = async (
  path: string,
  askPassphrase: () => Promise<Secret>,
): Promise<KeyObject> => {
  const key = await readPem(path)
  if (!PRIVATE.test(key) && key.includes('-----BEGIN PUBLIC KEY-----')) {
    throw usageError('KEY_IS_PUBLIC', `${path} is a public key, but signing needs the private key`)
  }
  if (!ENCRYPTED.test(key))
    return parseKey(path, () => createPrivateKey(key), "isn't a private key in PEM")
  const passphrase = (await askPassphrase()).reveal()
  return parseKey(
    path,
    () => createPrivateKey({ key, passphrase }),
    "can't be opened with this passphrase",
  )
}

const readPem = (path: string): Promise<string> =>
  readFile(path, 'utf8').catch((error: unknown) => {
    throw usageError('KEY_UNREADABLE', `can't read the key: ${path} ${formatFileError(error)}`)
  })

const parseKey = (path: string, parse: () => KeyObject, failure: string): KeyObject => {
  // OpenSSL's own message could quote the key.
  const key = tryOrNull(parse)
  if (key === null) throw usageError('KEY_INVALID', `${path} ${failure}`)
  if (key.asymmetricKeyType === 'rsa' && key.asymmetricKeyDetails?.modulusLength === RSA_BITS)
    return key
  throw usageError('KEY_INVALID', `${path} isn't an RSA key with ${RSA_BITS} bits`, [
    'Use the key that is registered on the HSMs.',
  ])
}
