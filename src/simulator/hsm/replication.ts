import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto'
import type { SimulatedHsm } from './hsm.js'
import { SERVICE } from './protocol.js'
import { requiredApprovals, withApproval } from './quorum.js'
import { type HsmReply, OK, refused, STATUS } from './status.js'
import { isAdmin, isSameHash, type Session, type User } from './user.js'

// A user moves between HSMs as a masked object: nonce, tag and AES-256-GCM ciphertext, in base64.

const NONCE_BYTES = 12
const HEADER_BYTES = NONCE_BYTES + 16

/**
 * Returns a user as a masked object. This is the source's half of `syncUser` and of
 * `user replicate`.
 */
export function extractMaskedUser(
  hsm: SimulatedHsm,
  session: Session,
  userId: number,
): HsmReply<{ object: string }> {
  if (!isAdmin(session.user)) return refused(STATUS.notPermitted)
  const user = hsm.findById(userId)
  return user ? { ok: true, object: maskUser(hsm, user) } : refused(STATUS.noSuchUser)
}

/**
 * Adds or overwrites the user in a masked object. This is the destination's half of CMU's
 * `syncUser`.
 */
export function insertMaskedUser(hsm: SimulatedHsm, session: Session, object: string): HsmReply {
  return withUnmasked(hsm, session, object, (incoming) =>
    withApproval(hsm, session, SERVICE.cloning, () => syncUser(hsm, incoming)),
  )
}

function syncUser(hsm: SimulatedHsm, incoming: User): HsmReply {
  const userWithSameName = hsm.findByName(incoming.name)
  const existing = hsm.rules.syncUserMatches === 'id' ? hsm.findById(incoming.id) : userWithSameName
  if (!existing) return userWithSameName ? refused(STATUS.alreadyCreated) : addUser(hsm, incoming)
  const policy = hsm.conditions.refusesOverwrite ? 'refuse' : hsm.rules.syncUserExisting
  if (policy === 'ignore') return OK
  // Assumed: a match by ID never leads to two users with one name.
  if (policy === 'refuse' || (userWithSameName && userWithSameName !== existing))
    return refused(STATUS.alreadyCreated)
  const reply = overwrite(hsm, existing, incoming, hsm.sessionCount(existing))
  if (reply.ok) hsm.rename(existing, incoming)
  return reply
}

/**
 * Adds or overwrites the user in a masked object. This is the destination's half of
 * `user replicate`. Assumed: an existing user gets the password, but only if its other attributes
 * match.
 * @param locked whether the user is locked at the source
 */
export function replicateMaskedUser(
  hsm: SimulatedHsm,
  session: Session,
  object: string,
  locked: boolean,
): HsmReply {
  return withUnmasked(hsm, session, object, (incoming) => {
    // Assumed: a quorum blocks the command, which accepts no approval.
    if (requiredApprovals(hsm, SERVICE.userManagement) > 1) return refused(STATUS.quorumRequired)
    if (locked) hsm.setFailures(incoming, hsm.rules.lockoutLimit)
    const existing = hsm.findByName(incoming.name)
    return existing ? replicateOnto(hsm, session, existing, incoming) : addUser(hsm, incoming)
  })
}

/**
 * Overwrites an existing user for `user replicate`. Assumed: the user keeps its ID, and the
 * caller's own session doesn't block the change.
 */
function replicateOnto(
  hsm: SimulatedHsm,
  session: Session,
  existing: User,
  incoming: User,
): HsmReply {
  const attributes = ['type', 'locked', 'mfa', 'mofnPubKey'] as const
  if (attributes.some((key) => existing[key] !== incoming[key]))
    return refused(STATUS.attributesDiffer)
  if (isSameHash(existing.password, incoming.password)) return OK
  if (hsm.conditions.refusesOverwrite) return refused(STATUS.alreadyCreated)
  const ownSessions = session.user === existing ? 1 : 0
  return overwrite(hsm, existing, incoming, hsm.sessionCount(existing) - ownSessions)
}

/** Passes the user in a masked object to `write`, if the session may change users now. */
function withUnmasked(
  hsm: SimulatedHsm,
  session: Session,
  object: string,
  write: (user: User) => HsmReply,
): HsmReply {
  if (!isAdmin(session.user)) return refused(STATUS.notPermitted)
  const user = unmaskUser(hsm, object)
  if (!user) return refused(STATUS.cannotUnmask)
  return hsm.conditions.limitedWrite ? refused(STATUS.limitedWrite) : write(user)
}

/** Adds a copied user. Assumed: it keeps its ID if that is free. */
function addUser(hsm: SimulatedHsm, user: User): HsmReply {
  if (hsm.conditions.full) return refused(STATUS.full)
  hsm.put({ ...user, id: hsm.findById(user.id) ? hsm.nextId() : user.id })
  return OK
}

function overwrite(
  hsm: SimulatedHsm,
  existing: User,
  incoming: User,
  otherSessions: number,
): HsmReply {
  if (hsm.rules.syncUserOntoLoggedIn === 'deny' && otherSessions > 0)
    return refused(STATUS.loggedInElsewhere)
  const { password, mofnPubKey, mfa, quorumKey, mfaKey } = incoming
  Object.assign(existing, { password, mofnPubKey, mfa, quorumKey, mfaKey })
  if (hsm.rules.syncResetsFailures) hsm.setFailures(existing, 0)
  return OK
}

/** Encrypts a user, so that only the HSMs of its family can read it. */
function maskUser({ maskingKey, hsmType }: SimulatedHsm, user: User): string {
  const nonce = randomBytes(NONCE_BYTES)
  const cipher = createCipheriv('aes-256-gcm', maskingKey, nonce)
  // Assumed: failed logins and the lock stay on one HSM, while MFA and quorum keys move.
  const content = JSON.stringify({ hsmType, user: { ...user, failures: 0, locked: false } })
  const ciphertext = Buffer.concat([cipher.update(content), cipher.final()])
  return Buffer.concat([nonce, cipher.getAuthTag(), ciphertext]).toString('base64')
}

/**
 * Decrypts the user in a masked object, or returns null if the object is damaged or from another
 * family. Assumed: an hsm1.medium can't read one from an hsm2m.medium either.
 */
function unmaskUser(hsm: SimulatedHsm, object: string): User | null {
  const bytes = Buffer.from(object, 'base64')
  if (bytes.length < HEADER_BYTES) return null
  const decipher = createDecipheriv('aes-256-gcm', hsm.maskingKey, bytes.subarray(0, NONCE_BYTES))
  decipher.setAuthTag(bytes.subarray(NONCE_BYTES, HEADER_BYTES))
  try {
    const content = Buffer.concat([decipher.update(bytes.subarray(HEADER_BYTES)), decipher.final()])
    const { hsmType, user } = JSON.parse(content.toString()) as { hsmType: string; user: User }
    return hsmType === 'hsm2m.medium' && hsm.hsmType !== hsmType ? null : user
  } catch {
    return null
  }
}
