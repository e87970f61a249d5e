import { pluralize } from '../text/format.js'

/**
 * A user's type as cloudhsm_mgmt_util (CMU) writes it: crypto officer (admin), crypto user,
 * appliance user, primary crypto officer or precrypto officer.
 * Source: AWS CloudHSM User Guide, `manage-hsm-users-cmu`.
 */
export type HsmUserType = 'CO' | 'CU' | 'AU' | 'PCO' | 'PRECO'

/** Identifies a user across HSMs. Compare with `sameUser`. */
export interface HsmUserRef {
  readonly type: HsmUserType
  readonly name: string
}

/** One row of a user listing. */
export interface HsmUser extends HsmUserRef {
  /** The ID on this HSM, since each HSM assigns its own. Null if the utility doesn't show it. */
  readonly userId: number | null
  /** Whether the user has registered a quorum key. */
  readonly mofnPubKey: boolean
  /** Consecutive failed logins on this HSM; null if the utility doesn't show them. */
  readonly loginFailureCount: number | null
  readonly mfa: boolean
  /** Whether the user is locked, or null if the utility shows a failure count instead. */
  readonly locked: boolean | null
  /**
   * The attributes that differ between a cluster's HSMs. Only a utility that shows one row for the
   * whole cluster reports any.
   */
  readonly inconsistent: readonly string[]
}

/** The entry of `HsmUser.inconsistent` for an attribute whose value lockstep doesn't know. */
export const UNREADABLE = 'unreadable'

/** Formats a user as `CU:app_crypto`, for JSON, and for a sentence in which its role matters. */
export function formatUser(user: HsmUserRef): string {
  return `${user.type}:${user.name}`
}

/** Returns `app_crypto` for `CU:app_crypto`. */
export function userName(user: string): string {
  return user.slice(user.indexOf(':') + 1)
}

/** Tells whether two user names are equal, ignoring case as an HSM does. */
export function sameName(a: string, b: string): boolean {
  return a.length === b.length && a.toLowerCase() === b.toLowerCase()
}

/** Tells whether one of the `users` of a family, or of a change, has this name. */
export function isFamilyUser(
  name: string,
  { users }: { readonly users: readonly HsmUserRef[] },
): boolean {
  return users.some((user) => sameName(user.name, name))
}

/** Tells whether two references have the same type and name, as an HSM compares them. */
export function sameUser(a: HsmUserRef, b: HsmUserRef): boolean {
  return normalizeUserType(a.type) === normalizeUserType(b.type) && sameName(a.name, b.name)
}

/** Returns a user's row in a listing, comparing as `sameUser` does. */
export function findUser(users: readonly HsmUser[], ref: HsmUserRef): HsmUser | undefined {
  return users.find((user) => sameUser(user, ref))
}

/** Returns CO for a PCO, which is a cluster's first admin, and any other type as it is. */
export function normalizeUserType(type: HsmUserType): HsmUserType {
  return type === 'PCO' ? 'CO' : type
}

/** Formats up to two users by name, and more as a count, such as `3 users`. */
export function summarizeUsers(users: readonly string[]): string {
  return users.length > 2 ? pluralize(users.length, 'user') : users.map(userName).join(' and ')
}

/**
 * The prefixes allowed in `TYPE:name`: CMU's types, and CloudHSM CLI's role `crypto-user`. The role
 * `admin` is left out, because a misplaced `admin:PASSWORD` would be taken for a user.
 */
const TYPES_BY_PREFIX: Readonly<Record<string, HsmUserType>> = {
  CO: 'CO',
  CU: 'CU',
  AU: 'AU',
  PCO: 'PCO',
  PRECO: 'PRECO',
  'crypto-user': 'CU',
}

/**
 * Tells whether a text can name a user: at most 31 characters, `_` the only special one.
 * Source: AWS CloudHSM User Guide, `createUser`.
 */
export function isUserName(text: string): boolean {
  return /^\w{1,31}$/.test(text)
}

/**
 * Parses `CU:name`, `crypto-user:name`, or a name with another type's prefix. A bare `name` is a
 * crypto user. Returns null for any other text.
 */
export function parseUserRef(text: string): HsmUserRef | null {
  const [, prefix = 'CU', name = text] = /^([^:]*):(.*)$/s.exec(text) ?? []
  const type = Object.hasOwn(TYPES_BY_PREFIX, prefix) ? TYPES_BY_PREFIX[prefix] : undefined
  return type !== undefined && isUserName(name) ? { type, name } : null
}

/** Tells whether AWS manages a user's password, so that lockstep must not change it. */
export function isReservedUser({ type, name }: HsmUserRef): boolean {
  return type === 'AU' || sameName(name, 'app_user') || sameName(name, 'kmsuser')
}

/**
 * Returns one spelling for all references to the same user, such as `CU:app_crypto`: the name is in
 * lower case, and PCO becomes CO. The state uses it as a key.
 */
export function canonicalUser({ type, name }: HsmUserRef): string {
  return `${normalizeUserType(type)}:${name.toLowerCase()}`
}
