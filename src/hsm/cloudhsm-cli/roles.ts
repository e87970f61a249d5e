import { refusal } from '../../common/errors.js'
import { type HsmUserRef, type HsmUserType, userKey } from '../../common/hsm-user.js'

/** Roles that can be typed. Source: AWS CloudHSM User Guide, `cloudhsm_cli-login`. */
export type CliRole = 'admin' | 'crypto-user'

/** One page prints `crypto_user` for `crypto-user`. */
const folded = (role: string): string => role.toLowerCase().replaceAll('_', '-')

const TYPES: ReadonlyMap<string, HsmUserType> = new Map([
  ['admin', 'CO'],
  ['crypto-user', 'CU'],
  ['unactivated-admin', 'PRECO'],
  ['internal(appliance-user)', 'AU'],
])

/** Null for an unknown role. */
export const typeOf = (role: string): HsmUserType | null => TYPES.get(folded(role)) ?? null

export const sameRole = (printed: string, typed: CliRole): boolean => folded(printed) === typed

/**
 * Refuses names that the program's shell-like parser could take for something else.
 * @throws {OperatorError} `USER_NOT_TYPEABLE`
 */
export const typedUser = (user: HsmUserRef): { readonly name: string; readonly role: CliRole } => {
  const role = user.type === 'CU' ? 'crypto-user' : user.type === 'CO' || user.type === 'PCO' ? 'admin' : null
  if (role === null || !/^\w[\w.-]{0,30}$/.test(user.name)) {
    throw refusal('USER_NOT_TYPEABLE', `cloudhsm-cli doesn't accept the user ${userKey(user)}`, [
      'it knows admins (CO) and crypto users (CU), with names of up to 31 letters, digits and "_"',
    ])
  }
  return { name: user.name, role }
}
