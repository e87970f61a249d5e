import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { checkSignatures } from '../../src/approvals/signature.js'

/** An RSA key pair that is generated for this test run. */
export interface KeyPair {
  /** PEM. */
  readonly publicKey: string
  readonly privateKey: string
  readonly key: KeyObject
}

const made = new Map<string, KeyPair>()

/** A name gets the same pair in every test of a file. */
export const keysOf = (name: string): KeyPair => {
  const known = made.get(name)
  if (known !== undefined) return known
  const { privateKey, publicKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  const pair = { publicKey, privateKey, key: createPrivateKey(privateKey) }
  made.set(name, pair)
  return pair
}

export const isSignedBy = (publicKey: string, digest: Uint8Array, signature: Uint8Array): boolean =>
  typeof checkSignatures(signature, [digest], { name: 'signer', publicKey }) !== 'string'
