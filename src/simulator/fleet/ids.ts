import { hash } from 'node:crypto'

// IDs are derived from a seed, so that a fleet has the same ones in every run.

type Seed = readonly (string | number)[]

const ALPHABET = '234567abcdefghijklmnopqrstuvwxyz'

/**
 * Returns an ID in CloudHSM's format: a prefix such as `hsm-`, then 11 characters without 0, 1, 8
 * and 9.
 */
export function deriveId(prefix: string, ...seed: Seed): string {
  return `${prefix}-${Array.from(digestOf(prefix, seed).subarray(0, 11), (byte) => ALPHABET[byte & 31]).join('')}`
}

/** Returns an ID in EC2's format: a prefix such as `vpc-`, then 17 hexadecimal digits. */
export function deriveHexId(prefix: string, ...seed: Seed): string {
  return `${prefix}-${digestOf(prefix, seed).toString('hex').slice(0, 17)}`
}

/** Returns an account's access key ID. `AKIA` marks a long-term key, and `ASIA` a temporary one. */
export function deriveAccessKey(prefix: 'AKIA' | 'ASIA', account: string): string {
  return (
    prefix +
    `${deriveId('', account)}${deriveId('', account, 'key')}`
      .replaceAll('-', '')
      .toUpperCase()
      .slice(0, 16)
  )
}

/** Returns a Region's Availability Zones. Every simulated Region has three. */
export function zonesOf(region: string): readonly string[] {
  return ['a', 'b', 'c'].map((letter) => region + letter)
}

function digestOf(prefix: string, seed: Seed): Buffer {
  return hash('sha256', JSON.stringify([prefix, ...seed]), 'buffer')
}
