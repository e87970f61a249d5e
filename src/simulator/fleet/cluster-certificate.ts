import { createPrivateKey, createPublicKey, hash, sign } from 'node:crypto'

/** The DER tags that a certificate needs. Source: ITU-T X.690. */
const TAG = {
  integer: 0x02,
  bits: 0x03,
  objectId: 0x06,
  utf8: 0x0c,
  time: 0x17,
  sequence: 0x30,
  set: 0x31,
}

const VERSION_TAG = 0xa0

const ED25519 = der(TAG.sequence, der(TAG.objectId, [0x2b, 0x65, 0x70]))
const COMMON_NAME = der(TAG.objectId, [0x55, 0x04, 0x03])
const PKCS8_ED25519 = Buffer.from('302e020100300506032b657004220420', 'hex')

/** A cache by family name, since signing takes longer than building the rest of a fleet. */
const certificates = new Map<string, string>()

/**
 * Returns the self-signed certificate of a family's clusters, in PEM. It depends only on the
 * family's name, because Ed25519 signatures need no random numbers. Node can't write certificates,
 * and a library for this one would be installed on every host that runs lockstep.
 */
export function clusterCertificate(family: string): string {
  const certificate = certificates.get(family) ?? createCertificate(family)
  certificates.set(family, certificate)
  return certificate
}

function createCertificate(family: string): string {
  const seed = hash('sha256', `cluster certificate of ${family}`, 'buffer')
  const key = createPrivateKey({
    key: Buffer.concat([PKCS8_ED25519, seed]),
    format: 'der',
    type: 'pkcs8',
  })
  const name = der(
    TAG.sequence,
    der(TAG.set, der(TAG.sequence, COMMON_NAME, der(TAG.utf8, `${family} cluster`))),
  )
  const body = der(
    TAG.sequence,
    der(VERSION_TAG, der(TAG.integer, [2])),
    der(TAG.integer, [1], seed.subarray(0, 8)),
    ED25519,
    name,
    der(TAG.sequence, der(TAG.time, '240101000000Z'), der(TAG.time, '440101000000Z')),
    name,
    createPublicKey(key).export({ format: 'der', type: 'spki' }),
  )
  const certificate = der(TAG.sequence, body, ED25519, der(TAG.bits, [0], sign(null, body, key)))
  const lines = certificate.toString('base64').match(/.{1,64}/g) ?? []
  return ['-----BEGIN CERTIFICATE-----', ...lines, '-----END CERTIFICATE-----', ''].join('\n')
}

/** Encodes one DER element: its tag, its length and its parts. */
function der(tag: number, ...parts: readonly (Buffer | string | readonly number[])[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)))
  return Buffer.concat([Buffer.from([tag, ...derLength(content.length)]), content])
}

function derLength(length: number): number[] {
  if (length < 0x80) return [length]
  if (length < 0x100) return [0x81, length]
  return [0x82, length >> 8, length & 0xff]
}
