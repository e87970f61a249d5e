import type { SimulatedHsm } from './hsm.js'
import { removeShares } from './key-management.js'
import { type ChangePasswordRequest, SERVICE } from './protocol.js'
import { withApproval } from './quorum.js'
import { type HsmReply, OK, refused, STATUS } from './status.js'
import {
  hashPassword,
  hasPassword,
  isAdmin,
  type Session,
  type User,
  type UserName,
  type UserType,
} from './user.js'

// The order of the checks decides which status a client gets if several apply.

/**
 * Changes a password, which also unlocks the user and drops its MFA and quorum keys. Admins can
 * change any password, and other users only their own.
 */
export function changePassword(
  hsm: SimulatedHsm,
  session: Session,
  { password, ...name }: ChangePasswordRequest,
): HsmReply {
  const user = hsm.find(name)
  const isOwn = session.user === user
  if (!isOwn && !isAdmin(session.user)) return refused(STATUS.notPermitted)
  if (!isManagedType(name.type)) return refused(STATUS.invalidUserType)
  if (!user) return refused(STATUS.noSuchUser)
  if (!hasValidLength(password)) return refused(STATUS.passwordLength)
  if (hsm.conditions.limitedWrite) return refused(STATUS.limitedWrite)
  // Assumed: your own password needs no approvals. AWS's pages differ.
  if (isOwn) return setPassword(hsm, user, password)
  return withApproval(hsm, session, SERVICE.userManagement, () => {
    if (hsm.sessionCount(user) > 0) return refused(STATUS.loggedInElsewhere)
    return setPassword(hsm, user, password)
  })
}

function setPassword(hsm: SimulatedHsm, user: User, password: string): HsmReply {
  if (!hsm.rules.acceptsSamePassword && hasPassword(user, password))
    return refused(STATUS.invalidInput)
  user.password = hashPassword(password)
  hsm.setFailures(user, 0)
  Object.assign(user, { mofnPubKey: false, quorumKey: undefined, mfa: false, mfaKey: undefined })
  // The first password change activates the first admin.
  if (user.type === 'PRECO') hsm.rename(user, { type: 'CO', name: user.name })
  return OK
}

/** Creates a user with the next ID of this HSM. */
export function createUser(
  hsm: SimulatedHsm,
  session: Session,
  { type, name, password }: ChangePasswordRequest,
): HsmReply {
  if (!isAdmin(session.user)) return refused(STATUS.notPermitted)
  if (!isManagedType(type)) return refused(STATUS.invalidUserType)
  if (!/^\w{1,31}$/.test(name)) return refused(STATUS.invalidInput)
  if (!hasValidLength(password)) return refused(STATUS.passwordLength)
  if (hsm.conditions.limitedWrite) return refused(STATUS.limitedWrite)
  return withApproval<object>(hsm, session, SERVICE.userManagement, () => {
    if (hsm.findByName(name)) return refused(STATUS.nameTaken)
    if (hsm.conditions.full) return refused(STATUS.full)
    const defaults = { mofnPubKey: false, mfa: false, failures: 0, locked: false }
    hsm.put({ ...defaults, id: hsm.nextId(), type, name, password: hashPassword(password) })
    return OK
  })
}

/** Deletes a user, and ends its shares of keys. */
export function deleteUser(hsm: SimulatedHsm, session: Session, name: UserName): HsmReply {
  if (!isAdmin(session.user)) return refused(STATUS.notPermitted)
  if (!isManagedType(name.type)) return refused(STATUS.invalidUserType)
  const user = hsm.find(name)
  if (!user) return refused(STATUS.noSuchUser)
  if (hsm.conditions.limitedWrite) return refused(STATUS.limitedWrite)
  return withApproval<object>(hsm, session, SERVICE.userManagement, () => {
    if (hsm.sessionCount(user) > 0) return refused(STATUS.loggedInElsewhere)
    hsm.remove(user)
    removeShares(hsm, user.name)
    return OK
  })
}

function isManagedType(type: string): type is UserType {
  return ['CO', 'CU', 'PCO', 'PRECO'].includes(type)
}

function hasValidLength(password: string): boolean {
  return password.length >= 7 && password.length <= 32
}
