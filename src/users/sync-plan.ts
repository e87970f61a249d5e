import type { UtilityName } from '../clusters/utility.js'
import { refusal } from '../common/errors.js'
import { findUser, type HsmUser, type HsmUserRef, sameName, sameUser, userKey } from '../common/hsm-user.js'
import { nearest } from '../common/text.js'
import { type Target, whereOf } from '../hsm/target.js'
import { ProblemError } from '../rotation/problem.js'
import { distinctUsers, findName, isPartial } from './drift.js'
import type { UserList } from './visit-targets.js'

/** Why a user can't be replicated to a target. */
export type Obstacle =
  /** AWS doesn't document what `user replicate` does to a user that exists. */
  | 'USER_EXISTS'
  /** `syncUser` names the user by its ID, and could overwrite another user. */
  | 'USER_ID_TAKEN'
  | 'USER_ID_DIFFERS'
  /** AWS doesn't document whether `syncUser` keeps MFA and quorum keys. */
  | 'USER_HAS_KEYS'

export interface SyncPlan {
  /** As `from` lists it. */
  readonly user: HsmUser
  readonly from: Target
  readonly to: readonly { readonly target: Target; readonly exists: boolean; readonly obstacle: Obstacle | null }[]
}

/** `origins` are the targets that `--from` names. The first one that has the user is used. */
export interface SyncChoice {
  readonly user: HsmUserRef
  readonly origins: readonly [Target, ...Target[]]
  readonly destinations: readonly Target[]
}

/** @throws {ProblemError | OperatorError} if the user can't be replicated from there at all */
export const planSync = (utility: UtilityName, choice: SyncChoice, lists: readonly UserList[]): SyncPlan => {
  const usersOn = ({ id }: Target) => lists.find(({ target }) => target.id === id)?.users ?? []
  const key = userKey(choice.user)
  const from = choice.origins.find((target) => findUser(usersOn(target), choice.user)) ?? choice.origins[0]
  const user = findUser(usersOn(from), choice.user)
  if (user === undefined) {
    const holder = lists.find(({ users }) => findUser(users, choice.user))?.target
    if (holder !== undefined)
      throw refusal('USER_MISSING', `${from.id} has no user ${key}`, [`Use --from ${holder.id}.`])
    throw new ProblemError({
      code: 'USER_NOT_FOUND',
      user: key,
      similar: nearest(key, distinctUsers(lists).map(userKey)),
    })
  }
  if (user.type === 'AU' || sameName(user.name, 'app_user') || sameName(user.name, 'kmsuser')) {
    const reason = sameName(user.name, 'kmsuser') ? 'kms' : 'service'
    throw new ProblemError({ code: 'USER_NOT_ROTATABLE', user: key, reason })
  }
  if (user.inconsistent.length > 0) {
    throw new ProblemError({
      code: 'USER_INCONSISTENT',
      user: key,
      where: whereOf(from),
      attributes: user.inconsistent,
    })
  }

  const to = choice.destinations
    .filter((target) => target.id !== from.id)
    .map((target) => ({
      target,
      exists: isWhole(findName(usersOn(target), user.name)),
      obstacle: obstacleOn(utility, user, usersOn(target)),
    }))
  return { user, from, to }
}

const isWhole = (user?: HsmUser): boolean => user !== undefined && !isPartial(user)

const obstacleOn = (utility: UtilityName, user: HsmUser, users: readonly HsmUser[]): Obstacle | null => {
  const there = findName(users, user.name)
  if (utility === 'cloudhsm-cli') return there === undefined ? null : 'USER_EXISTS'
  if (users.some((other) => other.userId === user.userId && !sameUser(other, user))) return 'USER_ID_TAKEN'
  if (there !== undefined && there.userId !== user.userId) return 'USER_ID_DIFFERS'
  return [user, there].some((row) => row?.twoFactor || row?.mofnPubKey) ? 'USER_HAS_KEYS' : null
}
