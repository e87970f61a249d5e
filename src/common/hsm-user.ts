import { usageError } from './errors.js'
import type { Branded } from './ids.js'
import { counted } from './text.js'

/** The utility's codes. Source: AWS CloudHSM User Guide, `manage-hsm-users-cmu`. */
export type HsmUserType = 'CO' | 'CU' | 'AU' | 'PCO' | 'PRECO'

/** A user as an operator names it. Users are the same across HSMs when type and lower-cased name agree. */
export interface HsmUserRef {
  readonly type: HsmUserType
  readonly name: string
}

/** `CU:app_crypto`: how a user is written in every output, journal and store. */
export type UserKey = Branded<string, 'UserKey'>

/** One row of a user listing. */
export interface HsmUser extends HsmUserRef {
  /** Assigned per HSM; null where the utility does not show it. */
  readonly userId: number | null
  readonly mofnPubKey: boolean
  /** Failed logins in a row as this HSM counts them; null where the utility does not show it. */
  readonly loginFailureCount: number | null
  readonly mfa: boolean
  /** Whether the utility says that the user is locked; null where it shows a failure count instead. */
  readonly locked: boolean | null
  /** What the HSMs of a cluster disagree about, where the utility shows one merged row for all of them. */
  readonly inconsistent: readonly string[]
}

/** `type:name`, the name as typed. */
export const userKey = (user: HsmUserRef): UserKey => `${user.type}:${user.name}` as UserKey

/** Names of users count the same however they are capitalised. */
export const sameName = (one: string, other: string): boolean => one.toLowerCase() === other.toLowerCase()

/** Whether two references name one user: names fold case, types do not, a PCO counts as CO. */
export const sameUser = (a: HsmUserRef, b: HsmUserRef): boolean =>
  adminType(a.type) === adminType(b.type) && sameName(a.name, b.name)

/** The first row of each name, of every listing in which one was looked for. */
const firstRows = new WeakMap<readonly HsmUser[], ReadonlyMap<string, HsmUser>>()

/** The row of `users` that is `ref`, if it is listed. However many there are, the next one is found at once. */
export const findUser = (users: readonly HsmUser[], ref: HsmUserRef): HsmUser | undefined => {
  const first = (firstRows.get(users) ?? indexed(users)).get(ref.name.toLowerCase())
  // One name may stand there under two types.
  return first === undefined || sameUser(first, ref) ? first : users.find((user) => sameUser(user, ref))
}

const indexed = (users: readonly HsmUser[]): ReadonlyMap<string, HsmUser> => {
  const first = new Map<string, HsmUser>()
  for (const user of users) {
    const name = user.name.toLowerCase()
    if (!first.has(name)) first.set(name, user)
  }
  firstRows.set(users, first)
  return first
}

/** The type that counts: a PCO is a CO that has not changed its first password. */
export const adminType = (type: HsmUserType): HsmUserType => (type === 'PCO' ? 'CO' : type)

/** One or two users by name, and more by their number. */
export const formatUsers = (users: readonly string[]): string =>
  users.length > 2 ? counted(users.length, 'user') : users.join(' and ')

/** The utility's codes and the words the CloudHSM CLI has for them. */
const TYPES: Readonly<Record<string, HsmUserType>> = {
  CO: 'CO',
  CU: 'CU',
  AU: 'AU',
  PCO: 'PCO',
  PRECO: 'PRECO',
  admin: 'CO',
  'crypto-user': 'CU',
}

/** At most 31 characters, `_` the only special one. Source: AWS CloudHSM User Guide, `createUser`. */
const NAME = /^\w{1,31}$/

/** Whether `text` has the form of a user: a type, `:` and a name. */
export const isUserText = (text: string): boolean => {
  const at = text.indexOf(':')
  return at > 0 && Object.hasOwn(TYPES, text.slice(0, at)) && NAME.test(text.slice(at + 1))
}

/**
 * Reads `CU:name`; `crypto-user:name` and `admin:name` are accepted as well.
 * @throws {OperatorError} `USER_MALFORMED` (exit 2)
 */
export const parseUserRef = (text: string): HsmUserRef => {
  const at = text.indexOf(':')
  const type = at < 0 ? undefined : TYPES[text.slice(0, at)]
  const name = text.slice(at + 1)
  if (type !== undefined && NAME.test(name)) return { type, name }
  const why = at < 0 ? 'has no user type' : type === undefined ? 'has an unknown user type' : 'has no valid user name'
  throw usageError('USER_MALFORMED', `the user "${text}" ${why}`, [
    'write it as CU:name (crypto user) or CO:name (admin); a name has 1 to 31 letters, digits or "_"',
  ])
}

/**
 * Reads the name of the admin: `admin`, or with its type as `CO:admin`.
 * @throws {OperatorError} `ADMIN_MALFORMED` (exit 2)
 */
export const parseAdmin = (text: string): HsmUserRef => {
  const user = text.includes(':') ? parseUserRef(text) : { type: 'CO' as const, name: text }
  if (NAME.test(user.name) && (user.type === 'CO' || user.type === 'PCO')) return user
  throw usageError('ADMIN_MALFORMED', `"${text}" isn't the name of an admin`, ['--admin admin'])
}
