import { hash } from 'node:crypto'
import { createServer, type Server } from 'node:net'
import { listen, stopListening } from '../network.js'

/** A listener on this port of a block's first address claims the block. */
export const CONTROL_PORT = 2220
const FIRST_OFFSET = 10
const HSMS_PER_BLOCK = 240
/** For HSMs that faults add. */
const SPARE_ADDRESSES = 8
const MAX_ATTEMPTS = 200

/** Loopback addresses that belong to one running simulator. */
export interface AddressBlock {
  /** The address of the AWS endpoint and the control server. */
  readonly host: string
  /** Null beyond the end of the block. */
  address(hsmIndex: number): string | null
  release(): Promise<unknown>
}

/** Claims the first free /24 blocks, starting at one that is derived from `seed`. */
export async function claimBlock(
  seed: string,
  hsmCount: number,
  control: () => Server,
): Promise<AddressBlock> {
  const blocks = Math.ceil((hsmCount + SPARE_ADDRESSES) / HSMS_PER_BLOCK)
  const start = hash('sha256', seed, 'buffer').readUInt16BE(0)
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const base = (start + attempt * blocks) % (224 * 256 - blocks)
    // Skips 127.0 to 127.15, because resolvers and package managers use some of those addresses.
    const prefix = (block: number): string =>
      `127.${16 + ((base + block) >> 8)}.${(base + block) & 255}`
    const claims: Server[] = []
    const release = () => Promise.all(claims.map(stopListening))
    try {
      for (let block = 0; block < blocks; block += 1) {
        claims.push(
          await listen(
            block === 0 ? control() : createServer(),
            `${prefix(block)}.1`,
            CONTROL_PORT,
          ),
        )
      }
    } catch (error) {
      await release()
      if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') continue
      throw error
    }
    const address = (index: number): string | null => {
      const block = Math.floor(index / HSMS_PER_BLOCK)
      return block < blocks ? `${prefix(block)}.${FIRST_OFFSET + (index % HSMS_PER_BLOCK)}` : null
    }
    return { host: `${prefix(0)}.1`, address, release }
  }
  throw new Error(`no free block of loopback addresses after ${MAX_ATTEMPTS} attempts`)
}
