import type { UtilityName } from '../clusters/choose-utility.js'
import { readClusterRef } from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import { findUser, type HsmUser, type HsmUserRef, sameUser, userKey } from '../common/hsm-user.js'
import { looksLikePlace } from '../common/ids.js'
import type { TargetProblem } from '../common/problems/rotation.js'
import type { SyncObstacle, UsersProblem } from '../common/problems/users.js'
import { nearest } from '../common/text.js'
import { type Target, whereOf } from '../hsm/target.js'
import { whyReserved } from '../rotation/steps/eligibility.js'
import { isMissing } from '../rotation/steps/inspect.js'
import { distinctUsers } from './drift.js'
import { type UserList, userList } from './list.js'

/** An HSM that was named by its place in CMU's merged config, counted from 0. */
export interface Server {
  readonly serverId: number
  readonly target: Target
}

export interface SyncPlan {
  readonly command: 'syncUser' | 'user replicate'
  readonly servers: readonly Server[]
  /** As `from` lists it. */
  readonly user: HsmUser
  readonly from: Target
  readonly to: readonly {
    readonly target: Target
    readonly exists: boolean
    readonly obstacle: SyncObstacle | null
  }[]
}

/** `origins` are the targets that `from` names. The first one that has the user is used. */
export interface SyncChoice {
  readonly user: HsmUserRef
  readonly origins: readonly [Target, ...Target[]]
  readonly destinations: readonly Target[]
  readonly servers?: readonly Server[]
}

/** @throws {LockstepError} if the user can't be replicated from there at all */
export const planSync = (
  utility: UtilityName,
  choice: SyncChoice,
  lists: readonly UserList[],
): SyncPlan => {
  const listOn = (target: Target) =>
    lists.find((list) => list.target.id === target.id) ?? userList(target, [])
  const usersOn = (target: Target) => listOn(target).users
  const key = userKey(choice.user)
  const from =
    choice.origins.find((target) => findUser(usersOn(target), choice.user)) ?? choice.origins[0]
  const user = findUser(usersOn(from), choice.user)
  if (user === undefined) {
    const holder = lists.find(({ users }) => findUser(users, choice.user))?.target
    if (holder !== undefined)
      throw new LockstepError({
        code: 'USER_MISSING',
        reason: 'on-origin',
        user: key,
        from: from.id,
        holder: holder.id,
      })
    const similar = nearest(key, distinctUsers(lists).map(userKey))
    throw new LockstepError({ code: 'USER_NOT_FOUND', user: key, similar })
  }
  const reason = whyReserved(user)
  if (reason !== null) throw new LockstepError({ code: 'USER_NOT_ROTATABLE', user: key, reason })
  const attributes = user.inconsistent
  if (attributes.length > 0) {
    throw new LockstepError({
      code: 'USER_INCONSISTENT',
      user: key,
      where: whereOf(from),
      attributes,
    })
  }

  const to = choice.destinations
    .filter((target) => target.id !== from.id)
    .map((target) => ({
      target,
      exists: !isMissing(listOn(target).findName(user.name) ?? null),
      obstacle: obstacleOn(utility, user, listOn(target)),
    }))
  const command = utility === 'cmu' ? 'syncUser' : 'user replicate'
  return { command, servers: choice.servers ?? [], user, from, to }
}

const obstacleOn = (
  utility: UtilityName,
  user: HsmUser,
  { users, findName }: UserList,
): SyncObstacle | null => {
  const existing = findName(user.name)
  if (utility === 'cloudhsm-cli') return existing === undefined ? null : 'USER_EXISTS'
  if (users.some((other) => other.userId === user.userId && !sameUser(other, user)))
    return 'USER_ID_TAKEN'
  if (existing !== undefined && existing.userId !== user.userId) return 'USER_ID_DIFFERS'
  return [user, existing].some((row) => row?.mfa || row?.mofnPubKey) ? 'USER_HAS_KEYS' : null
}

/**
 * The targets that `from` and `to` name. Without `to`, all targets are destinations.
 * @param targets in the order of the merged config, which gives each HSM of CMU its server ID
 * @param problems why other HSMs and clusters can't be used
 * @throws {LockstepError} `BAD_TARGET`, or one of the problems if it concerns them
 */
export const chooseTargets = (
  { from, to }: { from: string; to: readonly string[] | undefined },
  { targets, problems }: { targets: readonly Target[]; problems: readonly TargetProblem[] },
): Omit<SyncChoice, 'user'> => {
  const servers = findServers([from, ...(to ?? [])], targets, problems)
  const find = (side: 'from' | 'to', value: string): [Target, ...Target[]] => {
    const server = servers.find(({ serverId }) => String(serverId) === value)
    const id = server?.target.id ?? readClusterRef(value)?.clusterId ?? value
    const problem = problems.find(({ where }) =>
      [where.clusterId, ...where.hsmIds].some((known) => known === id),
    )
    if (problem !== undefined) throw new LockstepError(problem)
    const [first, ...others] = targets.filter(
      (target) => target.id === id || target.clusterId === id,
    )
    if (first !== undefined) return [first, ...others]

    const cluster = targets.find(({ hsms }) => hsms.some(({ hsmId }) => hsmId === id))
    const facts = { code: 'BAD_TARGET', side, value } as const
    if (cluster === undefined)
      throw new LockstepError({
        ...facts,
        reason: 'unknown',
        value: looksLikePlace(value) ? value : null,
        targets: targets.map((target) => target.id),
      })
    const given = side === 'from' ? [from] : (to ?? [])
    const corrected = given.map((typed) => (typed === value ? cluster.id : typed))
    throw new LockstepError({ ...facts, reason: 'hsm', corrected })
  }

  const origins = find('from', from)
  if (to === undefined && problems[0] !== undefined) throw new LockstepError(problems[0])
  const destinations =
    to === undefined ? targets : [...new Set(to.flatMap((value) => find('to', value)))]
  if (new Set([...origins, ...destinations]).size < 2) {
    throw new LockstepError({ code: 'BAD_TARGET', reason: 'same', value: from })
  }
  return { origins, destinations, servers }
}

/** Finds the HSMs that some of `names` give by server ID. CloudHSM CLI has no server IDs. */
const findServers = (
  names: readonly string[],
  targets: readonly Target[],
  [problem]: readonly TargetProblem[],
): readonly Server[] => {
  // An HSM that is missing from the targets would renumber those after it.
  if (problem !== undefined && names.some((name) => /^\d+$/.test(name))) {
    throw new LockstepError(problem)
  }
  return targets
    .map((target, serverId) => ({ serverId, target }))
    .filter(
      ({ serverId, target }) => target.id !== target.clusterId && names.includes(`${serverId}`),
    )
}

/**
 * Why a plan leaves destinations unchanged. It's null if it has no obstacle that matters.
 * @param areNamed whether the operator chose the destinations. If not, one that has the user is no
 *   problem as long as another one needs it.
 */
export const obstacleProblem = ({ user, to }: SyncPlan, areNamed: boolean): UsersProblem | null => {
  const mayExist = !areNamed && to.some(({ obstacle }) => obstacle === null)
  const blocked = to.filter(
    ({ obstacle, exists }) => obstacle && !(obstacle === 'USER_EXISTS' && exists && mayExist),
  )
  const code = blocked[0]?.obstacle
  if (!code) return null
  const targets = blocked
    .filter(({ obstacle }) => obstacle === code)
    .map(({ target: { id, clusterId, region } }) => ({ id, clusterId, region }))
  return { code, user: userKey(user), userId: user.userId, targets }
}
