import type { SimulatedHsm } from './hsm.js'
import { handleKeyRequest } from './key-management.js'
import type { HsmRequest, ListedUser } from './protocol.js'
import { approveToken, createToken, deleteTokens, listTokens, requiredApprovals } from './quorum.js'
import { extractMaskedUser, insertMaskedUser, replicateMaskedUser } from './replication.js'
import { type HsmReply, OK, refused, STATUS } from './status.js'
import type { Session, User } from './user.js'
import { changePassword, createUser, deleteUser } from './user-management.js'

/** Carries out one request on one HSM. A refusal is returned, not thrown. */
export function handleRequest(hsm: SimulatedHsm, session: Session, request: HsmRequest): HsmReply {
  // A busy HSM still ends a session.
  if (request.op !== 'logout' && hsm.conditions.busyRequests > 0) {
    hsm.conditions.busyRequests -= 1
    return refused(STATUS.busy)
  }
  switch (request.op) {
    case 'login':
      return hsm.login(session, request)
    case 'logout':
      return hsm.logout(session)
    case 'challenge':
      return hsm.createChallenge(session)
    case 'list':
      return { ok: true, users: hsm.users.map(withoutSecrets) } as HsmReply
    case 'change':
      return changePassword(hsm, session, request)
    case 'create':
      return createUser(hsm, session, request)
    case 'delete':
      return deleteUser(hsm, session, request)
    case 'extract':
      return extractMaskedUser(hsm, session, request.userId)
    case 'insert':
      return insertMaskedUser(hsm, session, request.object)
    case 'replicate':
      return replicateMaskedUser(hsm, session, request.object, request.locked)
    case 'quorum':
      return { ok: true, value: requiredApprovals(hsm, request.service) } as HsmReply
    case 'token':
      return createToken(hsm, session, request.service)
    case 'approve':
      return approveToken(hsm, session, request.data, request.approvals)
    case 'tokens':
      return listTokens(hsm)
    case 'delete-tokens':
      return deleteTokens(hsm, session, request.scope)
    case 'e2e':
      return OK
    default:
      return handleKeyRequest(hsm, session, request)
  }
}

function withoutSecrets({ id, type, name, mofnPubKey, failures, mfa, locked }: User): ListedUser {
  return { id, type, name, mofnPubKey, failures, mfa, locked }
}
