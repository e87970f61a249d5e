import { hash } from 'node:crypto'
import { simulatorUsageError } from '../core/errors.js'

// AWS knows a named host by its access key, and an HSM by the address that it connects from.

/** Returns the value of `--host`, which becomes part of paths and of access keys. */
export function parseHost(name: string): string {
  if (/^\w[\w-]{0,31}$/.test(name)) return name
  throw simulatorUsageError(`invalid host "${name}"`, 'Use up to 32 letters, digits, "_" or "-".')
}

/** A host's address is in 127.8.0.0/13, which no simulator claims for its HSMs. */
export function addressOfHost(name: string): string {
  const [a = 0, b = 0, c = 0] = hash('sha256', name, 'buffer')
  return `127.${8 + (a % 8)}.${b}.${c}`
}

/** A host's access key is that of its account, with the host's name after a dot. */
export function accessKeyOfHost(accountKey: string, host: string | null): string {
  return host === null ? accountKey : `${accountKey}.${host}`
}

/** Undoes `accessKeyOfHost`. */
export function splitAccessKey(accessKeyId: string) {
  const [accountKey = '', host = null] = accessKeyId.split('.')
  return { accountKey, host }
}
