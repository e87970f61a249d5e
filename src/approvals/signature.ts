import { constants, type KeyObject, privateEncrypt, publicDecrypt } from 'node:crypto'
import { tryOrNull } from '../common/errors.js'
import type { SignerProblem } from '../common/problems/approvals.js'
import { sha256 } from '../common/sha256.js'

export interface NamedKey {
  readonly name: string
  /** PEM, RSA with 2,048 bits. */
  readonly publicKey: string
}

const SIGNATURE_BYTES = 256
const SIGNATURE_BASE64 = /[A-Za-z0-9+/]{342}==/g

/** What precedes a SHA-256 digest in a signature. Source: RFC 8017, section 9.2, note 1. */
const DIGEST_INFO = Buffer.from('3031300d060960864801650304020105000420', 'hex')

/** Signs a digest without hashing it again, like `openssl pkeyutl -sign -pkeyopt digest:sha256`. */
export const signDigest = (key: KeyObject, digest: Uint8Array): Buffer =>
  privateEncrypt(
    { key, padding: constants.RSA_PKCS1_PADDING },
    Buffer.concat([DIGEST_INFO, digest]),
  )

/**
 * Splits what a tool printed, raw or as base64 in any number of lines. Null unless it's `count`
 * signatures.
 */
export const parseSignatures = (bytes: Uint8Array, count: number): readonly Buffer[] | null => {
  const raw = Buffer.from(bytes)
  if (raw.length === count * SIGNATURE_BYTES) {
    return Array.from({ length: count }, (_, at) =>
      raw.subarray(at * SIGNATURE_BYTES, (at + 1) * SIGNATURE_BYTES),
    )
  }
  const text = raw.toString('latin1').replace(/\s+/g, '')
  const pieces = text.match(SIGNATURE_BASE64) ?? []
  if (pieces.length !== count || pieces.join('') !== text) return null
  return pieces.map((piece) => Buffer.from(piece, 'base64'))
}

/**
 * Checks what a signer returned: one signature for each digest.
 * @param others keys that may have been used by mistake
 * @returns the signatures, or what is wrong with them
 */
export const checkSignatures = (
  answer: Uint8Array,
  digests: readonly Uint8Array[],
  signer: NamedKey,
  others: readonly NamedKey[] = [],
): readonly Buffer[] | SignerProblem => {
  const code = 'SIGNER_FAILED'
  const signatures = parseSignatures(answer, digests.length)
  if (signatures === null) {
    const expected = { signatures: digests.length, bytesEach: SIGNATURE_BYTES }
    return { code, reason: 'length', ...expected, bytes: answer.length }
  }
  for (const [at, digest] of digests.entries()) {
    const signature = signatures[at] as Buffer
    const signed = signedDigest(signer, signature)
    if (signed === null) {
      const other = others.find((key) => signedDigest(key, signature) !== null)
      if (other !== undefined) return { code, reason: 'other-key', name: other.name }
      return { code, reason: 'unknown-key', name: signer.name }
    }
    if (signed.equals(sha256(digest))) return { code, reason: 'hashed-again' }
    if (!signed.equals(digest)) return { code, reason: 'other-request' }
  }
  return signatures
}

/** Null if it's another key's signature, or not RSA PKCS#1 v1.5 over a SHA-256 digest. */
const signedDigest = ({ publicKey }: NamedKey, signature: Uint8Array): Buffer | null => {
  const opened = tryOrNull(() =>
    publicDecrypt({ key: publicKey, padding: constants.RSA_PKCS1_PADDING }, signature),
  )
  return opened?.subarray(0, DIGEST_INFO.length).equals(DIGEST_INFO)
    ? opened.subarray(DIGEST_INFO.length)
    : null
}
