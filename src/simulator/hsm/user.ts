import { hash, randomBytes } from 'node:crypto'

/**
 * CMU's codes for the types of users. CO, PCO and PRECO are admins, CU is a crypto user, and AU is
 * AWS's appliance user.
 */
export const USER_TYPES = ['CO', 'CU', 'AU', 'PCO', 'PRECO'] as const

/** A user's type as CMU's code, which the simulator uses for both utilities. */
export type UserType = (typeof USER_TYPES)[number]

/** A user as a client names it. The type may be invalid. */
export interface UserName {
  readonly type: string
  readonly name: string
}

/** A user as one HSM stores it. */
export interface User {
  id: number
  type: UserType
  name: string
  /** The password's hash, or null if the user can't log in, like AWS's `app_user`. */
  password: PasswordHash | null
  /** Whether a quorum key is registered. */
  mofnPubKey: boolean
  mfa: boolean
  /** Public keys in PEM. If a registered key is undefined, no signature is valid. */
  quorumKey?: string | undefined
  mfaKey?: string | undefined
  /** Consecutive failed logins. */
  failures: number
  locked: boolean
}

/** One connection's login. A closed session keeps its user, for requests that are still queued. */
export interface Session {
  user: User | null
  /** Whether the client is SDK 5, which gets its own status if an MFA signature is missing. */
  readonly sdk5: boolean
  /** The digest that this session must sign for MFA. */
  challenge: Buffer | null
}

/**
 * Returns `TYPE:name` for use in maps. Types are case sensitive, and names aren't. Assumed: an HSM
 * knows a PCO as CO, since CMU rejects the type PCO in a command.
 */
export function userMapKey({ type, name }: UserName): string {
  return `${type === 'PCO' ? 'CO' : type}:${name.toLowerCase()}`
}

/** Tells whether there is a user, and it may manage others. */
export function isAdmin(user: User | null | undefined): user is User {
  return ['CO', 'PCO', 'PRECO'].includes(user?.type ?? '')
}

/**
 * A password's salted SHA-256 hash. It's cheap on purpose, so that a fleet with a thousand users
 * starts quickly.
 */
export interface PasswordHash {
  readonly salt: string
  readonly digest: string
}

/** Hashes a password with a new salt. */
export function hashPassword(password: string): PasswordHash {
  const salt = randomBytes(16).toString('hex')
  return { salt, digest: digestOf(salt, password) }
}

/** Tells whether a user has a password, without counting a login. */
export function hasPassword(user: User, password: string): boolean {
  return user.password !== null && user.password.digest === digestOf(user.password.salt, password)
}

/**
 * Tells whether two hashes are copies of each other. Equal passwords that were set separately have
 * different salts.
 */
export function isSameHash(a: PasswordHash | null, b: PasswordHash | null): boolean {
  return a?.digest === b?.digest
}

function digestOf(salt: string, password: string): string {
  return hash('sha256', `${salt} ${password}`, 'hex')
}
