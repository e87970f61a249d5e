// HSMs take RSA-2048 signatures in PKCS #1 v1.5, of a SHA-256 digest that isn't hashed again.
// Node's `sign` and `verify` always hash, so this file uses `privateEncrypt` and `publicDecrypt`.
// Source: AWS CloudHSM User Guide, `reference-mfa-cloudhsm-cli`.
import {
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  privateEncrypt,
  publicDecrypt,
} from 'node:crypto'
import { LockstepError } from '../../core/errors/errors.js'
import type { Io } from '../../core/io/io.js'
import { readText } from '../../core/os/files.js'
import { tryOrNull } from '../../core/try-or-null.js'
import type { Signer } from './signers.js'

/** The length of an RSA-2048 signature. */
export const SIGNATURE_BYTES = 256

/** The bytes before a SHA-256 digest in a signature. Source: RFC 8017, section 9.2, note 1. */
const DIGEST_INFO = Buffer.from('3031300d060960864801650304020105000420', 'hex')

/** Signs a SHA-256 digest, as `openssl pkeyutl -sign -pkeyopt digest:sha256` does. */
export function signDigest(privateKey: KeyObject, digest: Uint8Array): Buffer {
  return privateEncrypt(privateKey, Buffer.concat([DIGEST_INFO, digest]))
}

/** Tells whether each digest has a valid signature by this key, at the same index. */
export function verifySignatures(
  signatures: readonly Buffer[],
  digests: readonly Uint8Array[],
  publicKey: string,
): boolean {
  const payloads = tryOrNull(() =>
    signatures.map((signature) => publicDecrypt(publicKey, signature)),
  )
  return digests.every((digest, index) =>
    payloads?.[index]?.equals(Buffer.concat([DIGEST_INFO, digest])),
  )
}

/**
 * Returns a signer's public key in a normalized PEM form, so that keys can be compared as strings.
 * @throws {LockstepError} `FILE_UNUSABLE`
 */
export async function readPublicKey({ name, publicKey }: Signer): Promise<string> {
  const text = publicKey.startsWith('/') ? await readText(publicKey) : publicKey
  const key = tryOrNull(() => createPublicKey(text))
  if (key?.asymmetricKeyDetails?.modulusLength === SIGNATURE_BYTES * 8) return toPem(key)
  throw new LockstepError(
    'FILE_UNUSABLE',
    `the public-key of ${name} isn't an RSA-2048 key in PEM format`,
  )
}

/**
 * Reads a private key, asks for its passphrase if it has one, and checks that it belongs to
 * `publicKey`.
 * @throws {LockstepError} `FILE_UNUSABLE`, or what a prompt throws
 */
export async function readPrivateKey(path: string, publicKey: string, io: Io): Promise<KeyObject> {
  const text = await readText(path)
  const passphrase = /\bENCRYPTED\b/.test(text)
    ? await io.askSecret(`Enter the passphrase of ${path}`)
    : null
  const key = tryOrNull(() => createPrivateKey({ key: text, passphrase: passphrase?.reveal() }))
  if (key === null) {
    const fault = passphrase
      ? "can't be decrypted with that passphrase"
      : "isn't a private key in PEM format"
    throw new LockstepError('FILE_UNUSABLE', `${path} ${fault}`)
  }
  if (toPem(createPublicKey(key)) === publicKey) return key
  throw new LockstepError('FILE_UNUSABLE', `${path} doesn't match the public-key in lockstep.yaml`)
}

function toPem(publicKey: KeyObject): string {
  return publicKey.export({ type: 'spki', format: 'pem' }).toString()
}
