import { hash } from 'node:crypto'
import { createServer, type Server } from 'node:net'
import { listen, stopListening } from '../core/network.js'

/** The control server's port. Listening on it at a block's first address claims that block. */
export const CONTROL_PORT = 2220
const FIRST_OFFSET = 10
const HSMS_PER_BLOCK = 240
/** How many addresses are reserved for HSMs that faults add. */
const SPARE_ADDRESSES = 8
const MAX_ATTEMPTS = 200

/** Loopback addresses that belong to one running simulator. */
export interface AddressBlock {
  /** The address of the AWS endpoint and the control server. */
  readonly host: string
  /** Returns the address of an HSM, or null beyond the end of the block. */
  address(hsmIndex: number): string | null
  /** Stops the control server, which frees the block for other simulators. */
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
    const prefixes = Array.from({ length: blocks }, (_, index) => prefixOf(base + index))
    const claims = await claimAll(prefixes, control())
    if (claims === null) continue
    return {
      host: `${prefixes[0]}.1`,
      address(index) {
        const prefix = prefixes[Math.floor(index / HSMS_PER_BLOCK)]
        return prefix ? `${prefix}.${FIRST_OFFSET + (index % HSMS_PER_BLOCK)}` : null
      },
      release: () => Promise.all(claims.map(stopListening)),
    }
  }
  throw new Error(`no free block of loopback addresses after ${MAX_ATTEMPTS} attempts`)
}

/**
 * Returns the first three octets of a block. It skips 127.0 to 127.15, because resolvers and
 * package managers use some of those addresses.
 */
function prefixOf(block: number): string {
  return `127.${16 + (block >> 8)}.${block & 255}`
}

/** Returns a listener in each block, or null if another simulator has one of them. */
async function claimAll(prefixes: readonly string[], control: Server): Promise<Server[] | null> {
  const claims: Server[] = []
  try {
    for (const prefix of prefixes) {
      const server = claims.length === 0 ? control : createServer()
      claims.push(await listen(server, `${prefix}.1`, CONTROL_PORT))
    }
    return claims
  } catch (error) {
    await Promise.all(claims.map(stopListening))
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return null
    throw error
  }
}
