import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { getOrCreate } from '../../src/core/collections.js'
import type { ShellOptions, ShellResult } from '../../src/core/os/shell.js'
import { signDigest } from '../../src/hsm/approvals/rsa.js'
import type { Signer } from '../../src/hsm/approvals/signers.js'
import type { Process } from './process.js'

/** The admins that have a quorum key in a layout with `quorum`. */
export const APPROVERS = ['alice', 'bob', 'carol']

const keyPairs = new Map<string, { privateKey: KeyObject; publicKey: string }>()

/** Returns an admin's RSA key pair. All worlds share the pairs, which are slow to generate. */
export function keyPairOf(name: string) {
  return getOrCreate(keyPairs, name, () => {
    const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    return { privateKey, publicKey: publicKey.export({ type: 'spki', format: 'pem' }).toString() }
  })
}

/** Returns an admin's entry in lockstep.yaml, whose command is `sign NAME`. */
export function signerOf(name: string): Signer {
  return { name, publicKey: keyPairOf(name).publicKey, kind: 'command', value: `sign ${name}` }
}

/**
 * Runs `sign NAME`: it waits, and then makes the call `sign`, which fails at `deny` and `drop-…`.
 */
export async function runSigner(
  process: Process,
  user: string,
  delayMs: number,
  { input, signal }: ShellOptions,
): Promise<ShellResult> {
  const askedAt = process.now()
  await process.wait(delayMs, signal)
  if (process.now() - askedAt > 29 * 60_000) process.hasMissedSigner = true
  if (signal?.aborted) return { error: 'was stopped', output: Buffer.alloc(0) }
  const output = await process.call({ name: 'sign', user }, (call) => {
    if (call.fault === 'deny') return null
    call.outcome = 'done'
    const digest = call.fault === 'partial' ? Buffer.alloc(32) : (input as Uint8Array)
    return signDigest(keyPairOf(user).privateKey, digest)
  })
  return output ? { error: null, output } : { error: 'exited with code 1', output: Buffer.alloc(0) }
}
