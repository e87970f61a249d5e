import { createHash } from 'node:crypto'
import type { Sha256 } from './ids.js'

export function sha256(bytes: Uint8Array | string): Buffer {
  return createHash('sha256').update(bytes).digest()
}

/** In hexadecimal, as `sha256sum` prints it. */
export function sha256Of(bytes: Uint8Array | string): Sha256 {
  return sha256(bytes).toString('hex') as Sha256
}
