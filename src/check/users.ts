import type { UtilityName } from '../clusters/choose-utility.js'
import { groupBy } from '../common/group-by.js'
import {
  adminType,
  findUser,
  type HsmUserRef,
  sameUser,
  UNREADABLE,
  userKey,
} from '../common/hsm-user.js'
import type { ClusterId } from '../common/ids.js'
import { isRotationError } from '../common/recorded-problems.js'
import { type Target, whereOf } from '../hsm/target.js'
import { isLocked } from '../locks/failed-logins/login-gate.js'
import { type Difference, findDrift, isPartial } from '../users/drift.js'
import type { UserList } from '../users/list.js'
import { planSync } from '../users/sync-plan.js'
import { error, type Finding, findingOf, type UserDifference, warning } from './findings.js'

/** Whose users are compared, and which of them the family depends on. */
export interface Listings {
  readonly utility: UtilityName
  readonly lockoutLimit: number
  readonly sourceId: ClusterId
  /** Of the targets that answered. The source's come first. */
  readonly lists: readonly UserList[]
  /** The users that the family's applications log in as. */
  readonly inUse: readonly HsmUserRef[]
  /** Of two users that alternate, the other one. The next rotation creates and unlocks it. */
  readonly standby: readonly HsmUserRef[]
  /** The next rotation of the admins does the same for this one. */
  readonly secondAdmin?: HsmUserRef | undefined
  adminOf(clusterId: ClusterId): HsmUserRef | undefined
}

/** Compares the users of all targets, without a login. */
export const userFindings = (listings: Listings): readonly Finding[] => [
  ...listings.inUse.flatMap((user) => findingsOfUserInUse(user, listings)),
  ...listings.lists.flatMap((list) => findingsOfAdmin(list, listings)),
  ...findDrift(listings.lists, listings.lockoutLimit)
    .filter(({ user }) => user.type !== 'AU')
    .filter((difference) => !isReportedAlready(difference, listings))
    .flatMap((difference) => findingsOfDifference(difference, listings)),
]

/** Unlike a comparison, this also finds a user that is missing everywhere. */
const findingsOfUserInUse = (user: HsmUserRef, { lists, lockoutLimit }: Listings): Finding[] => {
  const missing: Target[] = []
  const locked: Target[] = []
  const unreadable: Target[] = []
  for (const { target, users } of lists) {
    const row = findUser(users, user)
    if (row === undefined || isPartial(row)) missing.push(target)
    else if (isLocked(row, lockoutLimit)) locked.push(target)
    else if (row.inconsistent.includes(UNREADABLE)) unreadable.push(target)
  }
  return [
    ...unreadable.map((target) =>
      findingOf({
        code: 'USER_INCONSISTENT',
        where: whereOf(target),
        user: userKey(user),
        attributes: [UNREADABLE],
      }),
    ),
    ...byRegion({ user, field: 'missing', targets: missing }, lists).map(([region, facts]) =>
      error(region, { code: 'USER_MISSING', ...facts }),
    ),
    ...byRegion({ user, field: 'locked', targets: locked }, lists).map(([region, facts]) =>
      error(region, { code: 'USER_LOCKED', ...facts }),
    ),
  ]
}

/** Without its admin, a cluster can be neither rotated nor repaired. */
const findingsOfAdmin = ({ target, users }: UserList, listings: Listings): Finding[] => {
  const admin = listings.adminOf(target.clusterId)
  if (admin === undefined) return []
  const row = findUser(users, admin)
  const where = whereOf(target)
  if (row === undefined || isPartial(row))
    return [findingOf({ code: 'ADMIN_NOT_FOUND', where, admin: admin.name })]
  if (!isLocked(row, listings.lockoutLimit)) return []
  return [findingOf({ code: 'USER_LOCKED', where, user: userKey(row), isAdmin: true })]
}

const isReportedAlready = ({ user, field, targets }: Difference, listings: Listings): boolean => {
  if (field !== 'missing' && field !== 'locked') return false
  const isUser = (other?: HsmUserRef) => other !== undefined && sameUser(other, user)
  const isAdminThere = ({ clusterId }: Target) => isUser(listings.adminOf(clusterId))
  return listings.inUse.some(isUser) || targets.every(isAdminThere)
}

const findingsOfDifference = (difference: Difference, listings: Listings): Finding[] => {
  const { user, field } = difference
  const { lists, sourceId } = listings
  const holders = lists.filter(({ findName }) => findName(user.name)).map(({ target }) => target)
  const isInSource = holders.some(({ clusterId }) => clusterId === sourceId)
  const isStandby = [...listings.standby, listings.secondAdmin].some(
    (other) => other && sameUser(other, user),
  )
  if (isStandby && (field === 'missing' || field === 'locked')) return []
  // It may have been deleted on purpose, so no command copies it.
  if (field === 'missing' && !isInSource && lists[0]?.target.clusterId === sourceId) {
    return [...groupBy(holders, ({ region }) => region)].map(([region, targets]) =>
      warning(region, { code: 'USER_ONLY_HERE', user: refOf(user), targets }),
    )
  }
  const finding = isInSource && endangersApplications(difference, listings) ? error : warning
  return byRegion(difference, lists).map(([region, facts]) => {
    const origin = field === 'missing' && isInSource ? findOrigin(facts, listings) : null
    return finding(region, { code: 'USER_DIFFERS', origin, ...facts })
  })
}

/** Whether a crypto user that works in one place wouldn't work in another. */
const endangersApplications = (difference: Difference, { lists }: Listings): boolean => {
  const { user, field, targets } = difference
  if (field === 'role') return true
  if (user.type !== 'CU') return false
  // A user that is locked everywhere is no longer in use, whatever the Region.
  if (field === 'locked') return targets.length < lists.length || user.locked === false
  return field === 'missing' || field === 'mfa'
}

/** The attribute that CloudHSM CLI lists as inconsistent if the HSMs of a cluster differ in it. */
const ATTRIBUTES: Readonly<Partial<Record<Difference['field'], string>>> = {
  role: 'role',
  missing: 'cluster-coverage',
  locked: 'locked',
  mfa: 'mfa',
  quorumKey: 'quorum',
}

const byRegion = (
  { user, field, targets: all }: Omit<UserDifference, 'partly'>,
  lists: readonly UserList[],
) => {
  const isPartly = (target: Target) =>
    lists
      .find((list) => list.target === target)
      ?.findName(user.name)
      ?.inconsistent.includes(ATTRIBUTES[field] ?? '')
  return [...groupBy(all, ({ region }) => region)].map(([region, targets]) => {
    const difference = { user: refOf(user), field, targets, partly: targets.filter(isPartly) }
    return [region, difference satisfies UserDifference] as const
  })
}

const refOf = ({ type, name }: HsmUserRef): HsmUserRef => ({ type: adminType(type), name })

/** A target of the source from which the utility can replicate the user to all these targets. */
const findOrigin = ({ user, targets }: UserDifference, { lists, sourceId, utility }: Listings) => {
  const origin = lists.find(
    ({ target, users }) =>
      target.clusterId === sourceId && findUser(users, user)?.inconsistent.length === 0,
  )
  const admin = origin?.users.find(
    (other) => adminType(other.type) === 'CO' && !sameUser(other, user),
  )
  if (origin === undefined || admin === undefined) return null
  try {
    const { to } = planSync(
      utility,
      { user, origins: [origin.target], destinations: targets },
      lists,
    )
    const works = to.every(({ obstacle }) => obstacle === null)
    return works ? { id: origin.target.id, admin: admin.name } : null
  } catch (thrown) {
    if (isRotationError(thrown)) return null
    throw thrown
  }
}
