import { simulatorUsageError, suggestNames } from '../core/errors.js'
import { OPERATIONS, type Operation } from '../hsm/protocol.js'
import type { UserName } from '../hsm/user.js'

/** The flags that faults can have, for `parseArgs`. `value` is the placeholder in the help. */
export const FAULT_FLAGS = {
  user: { type: 'string', value: 'CU:NAME' },
  operation: { type: 'string', value: 'OP' },
  nth: { type: 'string', value: 'N' },
  from: { type: 'string', value: 'N' },
  ms: { type: 'string', value: 'MS' },
  count: { type: 'string', value: 'N' },
  times: { type: 'string', value: 'N' },
  action: { type: 'string', value: 'NAME' },
  'copy-to': { type: 'string', value: 'REGION' },
  state: { type: 'string', value: 'STATE' },
  users: { type: 'string', value: 'sibling|original' },
  password: { type: 'string', value: 'SECRET' },
  host: { type: 'string', value: 'NAME' },
  fast: { type: 'boolean' },
  executes: { type: 'boolean' },
  counted: { type: 'boolean' },
  'aws-too': { type: 'boolean' },
} as const

/** The name of a fault's flag, without dashes. */
export type FaultFlag = keyof typeof FAULT_FLAGS

/** The flags as they were typed. Their values haven't been checked yet. */
export type FaultOptions = {
  readonly [Flag in FaultFlag]?: (typeof FAULT_FLAGS)[Flag]['type'] extends 'string'
    ? string
    : boolean
}

// These functions throw a usage error for an invalid value, and return null for a flag that isn't
// set.

/** Reads a flag with a whole number. */
export function numberOption(
  options: FaultOptions,
  flag: 'nth' | 'from' | 'ms' | 'count' | 'times',
  min = 1,
): number | null {
  const text = options[flag]
  if (text === undefined) return null
  const value = Number(text)
  if (Number.isInteger(value) && value >= min) return value
  throw simulatorUsageError(`--${flag} must be a whole number of at least ${min}, not "${text}"`)
}

/** Reads `--operation`. */
export function operationOption({ operation }: FaultOptions): Operation | null {
  if (operation === undefined) return null
  const known = OPERATIONS.find((name) => name === operation)
  if (!known)
    throw simulatorUsageError(
      `unknown operation "${operation}"`,
      ...suggestNames(operation, OPERATIONS),
    )
  return known
}

/** Reads `--users`, which says where a new HSM gets its users. */
export function usersOption({ users }: FaultOptions): 'sibling' | 'original' | null {
  if (users === undefined || users === 'sibling' || users === 'original') return users ?? null
  throw simulatorUsageError(`--users must be "sibling" or "original", not "${users}"`)
}

/** Reads a user such as `CU:app_crypto`, which must be given. */
export function parseFaultUser(text = ''): UserName {
  const [, type, name] = /^(CO|CU|AU|PCO|PRECO):(\w{1,31})$/.exec(text) ?? []
  if (!type || !name)
    throw simulatorUsageError(
      `invalid user "${text}"`,
      'Write TYPE:NAME, for example CU:app_crypto.',
    )
  return { type, name }
}
