import { createHash } from 'node:crypto'
import type { Sha256 } from './ids.js'

export const sha256 = (bytes: Uint8Array | string): Buffer =>
  createHash('sha256').update(bytes).digest()

/** In hexadecimal, as `sha256sum` prints it. */
export const sha256Of = (bytes: Uint8Array | string): Sha256 =>
  sha256(bytes).toString('hex') as Sha256
