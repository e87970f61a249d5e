import { constants, type KeyObject, privateEncrypt, publicDecrypt } from 'node:crypto'
import { sha256 } from '../sha256.js'

/** A public key and whose it is. */
export interface NamedKey {
  readonly name: string
  /** PEM, RSA with 2,048 bits. */
  readonly publicKey: string
}

/** Bytes of a signature by such a key. */
export const SIGNATURE_BYTES = 256
/** The same in base64, as every tool writes it. */
const SIGNATURE_CHARACTERS = 344

/** What stands before a SHA-256 digest in a signature. Source: RFC 8017, section 9.2, note 1. */
const DIGEST_INFO = Buffer.from('3031300d060960864801650304020105000420', 'hex')

/** The digest that was signed; null where it was another key, or no RSA PKCS#1 v1.5 over a SHA-256 digest. */
const digestSigned = (publicKey: string, signature: Uint8Array): Buffer | null => {
  try {
    const opened = publicDecrypt({ key: publicKey, padding: constants.RSA_PKCS1_PADDING }, signature)
    const isKnown =
      opened.length === DIGEST_INFO.length + 32 && opened.subarray(0, DIGEST_INFO.length).equals(DIGEST_INFO)
    return isKnown ? opened.subarray(DIGEST_INFO.length) : null
  } catch {
    return null
  }
}

/** Signs a digest as it is, as `openssl pkeyutl -sign -pkeyopt digest:sha256` does. */
export const signDigest = (key: KeyObject, digest: Uint8Array): Buffer =>
  privateEncrypt({ key, padding: constants.RSA_PKCS1_PADDING }, Buffer.concat([DIGEST_INFO, digest]))

/** What else could have been signed, for the words of a fault. */
export interface SignedElsewhere {
  /** Keys of everybody who may sign. */
  readonly keys: readonly NamedKey[]
  /** Digests of other packets. */
  readonly digests: readonly Uint8Array[]
}

/**
 * Why a signature is not the one that was asked for, as the end of a sentence that begins with it; null where it is.
 * @param signer whose it should be
 */
export const signatureFault = (
  signer: NamedKey,
  digest: Uint8Array,
  signature: Uint8Array,
  { keys, digests }: SignedElsewhere,
): string | null => {
  if (signature.length !== SIGNATURE_BYTES) {
    return `has ${signature.length} bytes, and one of an RSA key of 2,048 bits has ${SIGNATURE_BYTES}`
  }
  const signed = digestSigned(signer.publicKey, signature)
  if (signed === null) {
    const other = keys.find(({ publicKey }) => digestSigned(publicKey, signature) !== null)
    return other === undefined
      ? `is not by the key that was given for ${signer.name}`
      : `is by the key of ${other.name}, not by that of ${signer.name}`
  }
  if (signed.equals(digest)) return null
  if (signed.equals(sha256(digest))) {
    return 'signs a hash of the digest: sign the digest as it is, by openssl pkeyutl and not by openssl dgst'
  }
  return digests.some((other) => signed.equals(other)) ? 'is for another packet' : 'is over another digest'
}

/**
 * Reads signatures as tools hand them out: raw, or base64 in however many lines.
 * @param count how many there should be
 * @returns why there are none, as the end of a sentence that begins with who gave them
 */
export const readSignatures = (bytes: Uint8Array, count: number): readonly Buffer[] | string => {
  const buffer = Buffer.from(bytes)
  if (buffer.length === count * SIGNATURE_BYTES) return cut(buffer, SIGNATURE_BYTES)
  const text = buffer.toString('latin1')
  if (text.trim() === '') return 'gave nothing'
  if (text.includes('-----BEGIN')) return 'gave a PEM, which is no signature'
  const characters = text.replace(/\s+/g, '')
  const isBase64 = /^[A-Za-z0-9+/=]+$/.test(characters)
  if (!isBase64 || characters.length !== count * SIGNATURE_CHARACTERS) {
    const wanted = count === 1 ? 'a signature' : `${count} signatures`
    return `gave ${buffer.length} bytes that are not ${wanted} of an RSA key of 2,048 bits, raw or in base64`
  }
  return cut(Buffer.from(characters, 'latin1'), SIGNATURE_CHARACTERS).map((piece) =>
    Buffer.from(piece.toString('latin1'), 'base64'),
  )
}

const cut = (buffer: Buffer, size: number): Buffer[] =>
  Array.from({ length: buffer.length / size }, (_, nth) => buffer.subarray(nth * size, (nth + 1) * size))
