import { groupBy } from '../../common/group-by.js'
import {
  type HsmUser,
  type HsmUserRef,
  sameName,
  sameUser,
  type UserKey,
  userKey,
  userName,
  userOfKey,
} from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import { nearest } from '../../common/text.js'
import { type Target, whereOf } from '../../hsm/target.js'
import type { Run } from '../engine/run.js'
import { changeQuorumOf, type TargetState } from '../engine/target-states.js'
import type { PendingRecord } from '../record/pending-record.js'
import { signerProblems } from './admin-login.js'
import { isMissing } from './inspect.js'

/**
 * What a write fixes: it creates a missing user, unlocks it, and registers its MFA and quorum key
 * again.
 */
const FIXED_BY_WRITE = ['cluster-coverage', 'locked', 'mfa', 'quorum']

/** Returns null unless AWS manages the user's password, so that lockstep must not change it. */
export const whyReserved = ({ type, name }: HsmUserRef): 'service' | 'kms' | null => {
  if (type === 'AU' || sameName(name, 'app_user')) return 'service'
  return sameName(name, 'kmsuser') ? 'kms' : null
}

/** Why a user can't be rotated on these targets, as far as their listings show. */
export const userProblems = (
  record: PendingRecord,
  targets: readonly TargetState[],
): readonly Problem[] =>
  record.users.flatMap((user, index): Problem[] => {
    // A repair doesn't need the standby. The next switch creates it.
    if (record.repair && record.alternate !== null && user !== record.alternate.to) return []
    const reason = whyReserved(userOfKey(user))
    if (reason !== null) return [{ code: 'USER_NOT_ROTATABLE', user, reason }]

    const rowOn = (state: TargetState) => state.users[index]?.row ?? null
    // The store's current password shows that the name isn't a typo.
    const mayBeGone = (record.repair && record.createMissing) || record.alternate?.to === user
    if (!mayBeGone && !record.ofAdmin && targets.every((state) => rowOn(state) === null)) {
      const listed = targets[0]?.inspection?.users ?? []
      const sameNamed = listed.filter((row) => sameName(row.name, userName(user))).map(userKey)
      const similar = [...new Set([...sameNamed, ...nearest(user, listed.map(userKey))])]
      return [{ code: 'USER_NOT_FOUND', user, similar }]
    }
    return targets
      .map((state) => rowProblem(user, rowOn(state), state.target, mayCreate(record, user)))
      .filter((problem) => problem !== null)
  })

/**
 * The user that applications will use is created wherever it's missing. The one in use has keys, so
 * it isn't.
 */
export const mayCreate = ({ alternate, createMissing }: PendingRecord, user: UserKey): boolean =>
  alternate === null ? createMissing : alternate.to === user

/** Why a user's password can't be set on one target. */
export const rowProblem = (
  user: UserKey,
  row: HsmUser | null,
  target: Target,
  createMissing: boolean,
): Problem | null => {
  const where = whereOf(target)
  if (isMissing(row) && !createMissing) return { code: 'USER_MISSING', where, user }
  if (row === null) return null
  const attributes = row.inconsistent.filter((attribute) => !FIXED_BY_WRITE.includes(attribute))
  if (attributes.length > 0) return { code: 'USER_INCONSISTENT', where, user, attributes }
  // A password change drops the key, and only together with MFA can an admin register it again.
  if (hasQuorumKey(row) && !hasMfa(row))
    return { code: 'USER_NOT_ROTATABLE', user, reason: 'quorum-key' }
  return null
}

/** Who makes a change, and who signs it. */
export interface AdminAndSigners extends Pick<Run, 'approvals'> {
  readonly ports: { adminOf(clusterId: ClusterId): { readonly user: HsmUserRef } }
}

/** Why this admin and these signers can't set a user's password on one target. */
export const adminAndSignerProblems = (
  run: AdminAndSigners,
  user: UserKey,
  row: HsmUser | null,
  state: TargetState,
): readonly Problem[] => {
  const { target, inspection } = state
  const admin = run.ports.adminOf(target.clusterId).user
  if (sameUser(admin, userOfKey(user)))
    return [{ code: 'USER_NOT_ROTATABLE', user, reason: 'admin' }]
  const problems = signerProblems(
    run.approvals,
    admin,
    target,
    inspection?.users ?? [],
    changeQuorumOf(state),
  )
  const lacksMfa = row !== null && hasMfa(row) && !run.approvals.hasMfaSigner(target.clusterId, row)
  return lacksMfa
    ? [{ code: 'USER_NEEDS_MFA', where: whereOf(target), user }, ...problems]
    : problems
}

/** On any HSM of the target. */
export const hasMfa = (row: HsmUser): boolean => row.mfa || row.inconsistent.includes('mfa')

export const hasQuorumKey = (row: HsmUser): boolean =>
  row.mofnPubKey || row.inconsistent.includes('quorum')

/** The users that have MFA on any of these targets. */
export const usersWithMfa = (targets: readonly TargetState[]): PendingRecord['mfa'] => {
  const listed = targets.flatMap(({ users }) =>
    users.flatMap(({ user, row }) => (row && hasMfa(row) ? { user, row } : [])),
  )
  return [...groupBy(listed, ({ user }) => user)].map(([user, rows]) => {
    return { user, isQuorumKey: rows.some(({ row }) => hasQuorumKey(row)) }
  })
}
