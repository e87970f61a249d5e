import * as z from 'zod'
import { LockstepError } from '../../core/errors/errors.js'
import {
  formatUser,
  type HsmUser,
  type HsmUserRef,
  type HsmUserType,
  UNREADABLE,
} from '../../core/model/hsm-user.js'
import { parseOutput, UnexpectedOutputError } from '../api/hsm-client.js'
import { requireOneWord } from '../pty/safe-input.js'
import { lenientArray } from './fields.js'

/** The roles that commands accept. Source: AWS CloudHSM User Guide, `cloudhsm_cli-login`. */
type CliRole = 'admin' | 'crypto-user'

/** A user as it's typed in a command: the values of `--username` and `--role`. */
export interface CliUser {
  readonly name: string
  readonly role: CliRole
}

/** The user type of each role, by the role's name as `normalizeRole` spells it. */
const TYPES_BY_ROLE: ReadonlyMap<string, HsmUserType> = new Map([
  ['admin', 'CO'],
  ['cryptouser', 'CU'],
  ['unactivatedadmin', 'PRECO'],
  ['internalapplianceuser', 'AU'],
])

/** Tells whether an answer names the role that was typed. */
export function sameRole(printedRole: string, typedRole: CliRole): boolean {
  return normalizeRole(printedRole) === normalizeRole(typedRole)
}

/**
 * Returns the `--username` and `--role` for a user.
 * @throws {LockstepError} `USAGE` for a name or a type that commands don't accept
 */
export function toCliUser(user: HsmUserRef): CliUser {
  const name = requireOneWord(user.name)
  if (user.type === 'CU') return { name, role: 'crypto-user' }
  if (user.type === 'CO' || user.type === 'PCO') return { name, role: 'admin' }
  throw new LockstepError(
    'USAGE',
    `CloudHSM CLI doesn't accept the user ${formatUser(user)}`,
    'Name an admin (CO) or a crypto user (CU).',
  )
}

/**
 * A yes-or-no attribute, on which the HSMs may also disagree. AWS's guide always shows flags as
 * strings. Booleans are accepted too, in case that changes.
 */
const flagSchema = z.union([
  z.enum(['true', 'false', 'inconsistent']),
  z.boolean().transform((value) => `${value}` as const),
])
/**
 * A list of strategies for MFA or a quorum, reduced to a flag that says whether the user has any.
 */
const strategiesSchema = z
  .array(z.looseObject({ status: z.enum(['enabled', 'inconsistent']) }))
  .nullish()
  .transform((strategies) => {
    if (strategies?.some(({ status }) => status === 'inconsistent')) return 'inconsistent'
    return strategies?.length ? 'true' : 'false'
  })

/**
 * One row of `user list`. `quorum` is missing before version 5.8. An unknown value becomes null
 * instead of an error, so that one odd row doesn't block work on the other users.
 */
export const listedUserSchema = z.looseObject({
  // No control characters and no invisible ones.
  username: z.string().regex(/^[^\p{Cc}\p{Cf}]{1,255}$/u),
  role: z
    .string()
    .refine((role) => role === 'inconsistent' || typeOf(role) !== null)
    .nullable()
    .catch(null),
  locked: flagSchema.nullable().catch(null),
  mfa: strategiesSchema.or(z.null()).catch(null),
  quorum: strategiesSchema.or(z.null()).catch(null),
  'cluster-coverage': z.enum(['full', 'inconsistent']).nullable().catch(null),
})
type ListedUser = z.infer<typeof listedUserSchema>

const ATTRIBUTES = ['role', 'locked', 'mfa', 'quorum', 'cluster-coverage'] as const

const userListSchema = z.looseObject({ users: lenientArray(listedUserSchema) })

/**
 * The types under which a user with an inconsistent or unknown role is listed. The same name may be
 * a crypto user on some HSMs of the cluster and an admin on others.
 */
const POSSIBLE_TYPES: readonly HsmUserType[] = ['CO', 'CU']

/**
 * Parses the answer of `user list`. A user whose role is inconsistent or unknown is listed twice,
 * as an admin and as a crypto user, so that a search for either finds the user. A user that is
 * locked on some HSMs counts as locked.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-user-list`,
 * `troubleshoot-sdk5-inconsistent-value`.
 * @throws {UnexpectedOutputError}
 */
export function parseUserList(data: unknown): readonly HsmUser[] {
  const users = parseOutput(
    userListSchema,
    data,
    '"user list" printed an unknown format',
  ).users.flatMap(usersOf)
  // Every cluster has an admin, so an empty list means that the rows weren't understood.
  if (users.length === 0)
    throw new UnexpectedOutputError('"user list" shows no users that lockstep can read')
  return users
}

/** Returns the JSON keys of a row whose values differ between the HSMs of the cluster. */
export function inconsistentKeys(user: ListedUser): readonly string[] {
  return ATTRIBUTES.filter((key) => user[key] === 'inconsistent')
}

function usersOf(row: ListedUser): readonly HsmUser[] {
  return typesOf(row).map((type) => ({
    userId: null,
    type,
    name: row.username,
    mofnPubKey: isSetAnywhere(row.quorum),
    loginFailureCount: null,
    mfa: isSetAnywhere(row.mfa),
    locked: isSetAnywhere(row.locked),
    inconsistent: [...inconsistentKeys(row), ...(isReadable(row) ? [] : [UNREADABLE])],
  }))
}

function isReadable(row: ListedUser): boolean {
  return ATTRIBUTES.every((key) => row[key] !== null)
}

function isSetAnywhere(value: ListedUser['locked']): boolean {
  return value === 'true' || value === 'inconsistent'
}

function typesOf({ role }: ListedUser): readonly HsmUserType[] {
  const type = typeOf(role ?? '')
  return type === null ? POSSIBLE_TYPES : [type]
}

/**
 * Reduces a role to its letters, because one page of AWS's guide prints `crypto_user` for
 * `crypto-user`.
 */
function normalizeRole(role: string): string {
  return role.toLowerCase().replace(/[^a-z]/g, '')
}

/** Returns a role's type, or null if it's unknown. */
function typeOf(role: string): HsmUserType | null {
  return TYPES_BY_ROLE.get(normalizeRole(role)) ?? null
}
