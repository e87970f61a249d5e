import { hash } from 'node:crypto'
import type { SimulatedHsm } from './hsm.js'
import { type Approval, SERVICE, type TokenListing } from './protocol.js'
import { type HsmReply, OK, refused, STATUS } from './status.js'
import { isSignedBy } from './tokens.js'
import { isAdmin, type Session } from './user.js'

/** Returns how many approvals a service needs (AWS's "M value"), or 0 without a quorum. */
export function requiredApprovals({ conditions }: SimulatedHsm, service: number): number {
  if (service === SERVICE.userManagement) return conditions.quorum
  return service === SERVICE.cloning ? conditions.cloningQuorum : 0
}

/**
 * Creates a quorum token for the logged-in admin, and returns its record in base64. An admin can
 * have one token for each service. For CloudHSM CLI, the switch `tokenLimit` decides whether
 * another admin's token is in the way too.
 */
export function createToken(
  hsm: SimulatedHsm,
  session: Session,
  service: number,
): HsmReply<{ record: string }> {
  const { user } = session
  if (!isAdmin(user)) return refused(STATUS.notPermitted)
  const isExclusive = session.sdk5 && hsm.rules.tokenLimit === 'per-service'
  const ofService = hsm.tokens.active.filter((token) => token.service === service)
  if (ofService.some(({ owner }) => isExclusive || owner === user)) {
    return refused(STATUS.tokenExists)
  }
  if (hsm.tokens.isFull) return refused(STATUS.tokensFull)
  const token = hsm.tokens.create(
    session,
    user,
    service,
    hsm.conditions.tokenSeconds ?? hsm.rules.tokenSeconds,
  )
  return { ok: true, record: token.record.toString('base64') }
}

/**
 * Adds approvals to the session's token.
 * @param data the records of all HSMs, concatenated, in base64
 */
export function approveToken(
  hsm: SimulatedHsm,
  session: Session,
  data: string,
  approvals: readonly Approval[],
): HsmReply {
  const bytes = Buffer.from(data, 'base64')
  const token = hsm.tokens.active.find(
    (token) => token.session === session && bytes.includes(token.record),
  )
  if (!token) return refused(STATUS.noToken)
  const digest = hash('sha256', bytes, 'buffer')
  for (const { type, name, signature } of approvals) {
    const approver = hsm.find({ type, name })
    if (
      !isAdmin(approver) ||
      !approver.mofnPubKey ||
      !isSignedBy(approver.quorumKey, digest, signature)
    ) {
      return refused(STATUS.badApproval)
    }
    token.approvers.add(approver.name.toLowerCase())
  }
  return OK
}

/** Lists the tokens that haven't expired. It needs no login. */
export function listTokens(hsm: SimulatedHsm): HsmReply<{ tokens: TokenListing[] }> {
  return {
    ok: true,
    tokens: hsm.tokens.active.map(({ owner, service, expiresAt, approvers }) => ({
      user: owner.name,
      service,
      secondsLeft: Math.max(0, Math.floor((expiresAt - Date.now()) / 1000)),
      required: requiredApprovals(hsm, service),
      approvers: [...approvers],
    })),
  }
}

/** Deletes the logged-in admin's tokens, or those of all users. */
export function deleteTokens(hsm: SimulatedHsm, session: Session, scope: 'user' | 'all'): HsmReply {
  if (!isAdmin(session.user)) return refused(STATUS.notPermitted)
  hsm.tokens.remove(({ owner }) => scope === 'all' || owner === session.user)
  return OK
}

/**
 * Runs `operation` if the session has enough approvals. Assumed: only a successful operation uses
 * up the token.
 */
export function withApproval<T>(
  hsm: SimulatedHsm,
  session: Session,
  service: number,
  operation: () => HsmReply<T>,
): HsmReply<T> {
  const required = requiredApprovals(hsm, service)
  if (required <= 1) return operation()
  const approved = hsm.tokens.active.find(
    (token) => token.session === session && token.service === service,
  )
  if (!approved || approved.approvers.size === 0) return refused(STATUS.quorumRequired)
  if (approved.approvers.size < required) return refused(STATUS.tooFewApprovals)
  const reply = operation()
  if (reply.ok) hsm.tokens.remove((token) => token === approved)
  return reply
}
