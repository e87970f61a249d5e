import { createHash } from 'node:crypto'
import type { Sha256 } from './ids.js'

/** Returns the 32 bytes of a SHA-256 hash. */
export function sha256(bytes: Uint8Array | string): Buffer {
  return createHash('sha256').update(bytes).digest()
}

/** Returns a SHA-256 hash in hexadecimal, as `sha256sum` prints it. */
export function sha256Hex(bytes: Uint8Array | string): Sha256 {
  return sha256(bytes).toString('hex') as Sha256
}
