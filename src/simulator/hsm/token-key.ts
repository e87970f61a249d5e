import { generateKeyPairSync, hash, type KeyObject } from 'node:crypto'

/** By CloudHSM CLI's names. */
export type Attributes = Readonly<Record<string, string | number | boolean>>

/** A key as an HSM lists it. User names are in lowercase. */
export interface ListedKey {
  readonly reference: string
  /** Null if the HSM doesn't show it to this user. */
  readonly owner: string | null
  readonly sharedWith: readonly string[]
  readonly attributes: Attributes
}

/** Never changed, so that HSMs can share one object. */
export interface TokenKey extends ListedKey {
  /** PEM; null unless it's a private key, because the simulator only signs. */
  readonly privateKey: string | null
}

/** Source: AWS CloudHSM User Guide, `cloudhsm_cli-key-share`. */
export const MAX_SHARED_USERS = 7

export interface NewKey extends Pick<ListedKey, 'owner' | 'sharedWith' | 'attributes'> {
  /** The reference and the check value are derived from it. */
  readonly seed: string
}

function createKey(
  { seed, attributes, ...users }: NewKey,
  fixed: Attributes,
  privateKey: string | null,
): TokenKey {
  const digest = hash('sha256', `${seed} ${fixed['class']}`)
  const defaults = {
    id: '0x',
    'check-value': `0x${digest.slice(-6)}`,
    token: true,
    private: true,
    sign: false,
  }
  return {
    ...users,
    reference: `0x${digest.slice(0, 12).padStart(16, '0')}`,
    attributes: { ...defaults, ...attributes, ...fixed },
    privateKey,
  }
}

export function aesKey(key: NewKey): TokenKey {
  return createKey(key, { 'key-type': 'aes', class: 'secret-key' }, null)
}

export const CURVES = ['prime256v1', 'secp256r1', 'secp384r1', 'secp256k1', 'secp521r1'] as const

/** OpenSSL knows secp256r1 only by its other name. */
export function generateEc(curve: string): KeyObject {
  return generateKeyPairSync('ec', { namedCurve: curve === 'secp256r1' ? 'prime256v1' : curve })
    .privateKey
}

/**
 * @returns the public key, which needs no shares because every crypto user sees it, and the private
 *   key
 */
export function keyPair(
  material: KeyObject,
  key: NewKey,
  publicAttributes: Attributes,
): [TokenKey, TokenKey] {
  const shared = { 'key-type': material.asymmetricKeyType ?? '', ...publicParts(material) }
  const pem = material.export({ type: 'pkcs8', format: 'pem' }).toString()
  return [
    createKey(
      { ...key, sharedWith: [], attributes: publicAttributes },
      { ...shared, class: 'public-key' },
      null,
    ),
    createKey(key, { ...shared, class: 'private-key' }, pem),
  ]
}

/** What it takes to verify a signature. */
function publicParts(material: KeyObject): Attributes {
  const { x, y, n, e } = material.export({ format: 'jwk' })
  const hex = (part = '') => Buffer.from(part, 'base64url').toString('hex')
  if (n === undefined) return { 'ec-point': `0x04${hex(x)}${hex(y)}` }
  return { 'public-exponent': `0x${hex(e)}`, modulus: `0x${hex(n)}` }
}
