import { constants, createHash, publicDecrypt } from 'node:crypto'

/** What precedes a SHA-256 digest in a signature. Source: RFC 8017, section 9.2, note 1. */
const DIGEST_INFO = Buffer.from('3031300d060960864801650304020105000420', 'hex')

/**
 * Whether `signature` is one of RSA PKCS#1 v1.5 over a digest as it is, by the owner of a public key.
 * @param publicKey PEM; if undefined, no signature is valid
 * @param signature base64
 */
export const isSignedBy = (publicKey: string | undefined, digest: Buffer, signature: string): boolean => {
  if (publicKey === undefined) return false
  try {
    const key = { key: publicKey, padding: constants.RSA_PKCS1_PADDING }
    return publicDecrypt(key, Buffer.from(signature, 'base64')).equals(Buffer.concat([DIGEST_INFO, digest]))
  } catch {
    return false
  }
}

export const digestOf = (data: Buffer): Buffer => createHash('sha256').update(data).digest()
