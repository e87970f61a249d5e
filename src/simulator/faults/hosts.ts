import { hash } from 'node:crypto'
import { simulatorUsageError } from '../core/errors.js'

// AWS knows a named host by its access key, and an HSM by the address that it connects from.

/** Validates and returns the value of `--host`, which becomes part of paths and of access keys. */
export function parseHost(name: string): string {
  if (/^\w[\w-]{0,31}$/.test(name)) return name
  throw simulatorUsageError(`invalid host "${name}"`, 'Use up to 32 letters, digits, "_" or "-".')
}

/**
 * Returns the address that a named host connects from. It's in 127.8.0.0/13, which no simulator
 * claims for its HSMs.
 */
export function addressOfHost(name: string): string {
  const [a = 0, b = 0, c = 0] = hash('sha256', name, 'buffer')
  return `127.${8 + (a % 8)}.${b}.${c}`
}

/**
 * Returns a host's access key: that of its account, followed by a dot and the host's name if it has
 * one.
 */
export function accessKeyOfHost(accountKey: string, host: string | null): string {
  return host === null ? accountKey : `${accountKey}.${host}`
}

/** Splits an access key into the account's key and the host's name, which may be null. */
export function splitAccessKey(accessKeyId: string) {
  const [accountKey = '', host = null] = accessKeyId.split('.')
  return { accountKey, host }
}
