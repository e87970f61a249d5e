import { refusal, usageError } from '../../../domain/errors.js'
import type { HsmConsole } from '../../../domain/hsm-console.js'
import { findUser, type HsmUserRef, type UserKey, userKey } from '../../../domain/hsm-user.js'
import type { ClusterId, HsmId, UnitId } from '../../../domain/ids.js'
import { nameServer, type RosterEntry } from '../../../domain/roster.js'
import { isLocked, isNearLockout, nearLockout } from '../../../domain/rotation/login-budget.js'
import { nameUnit, type RotationPlan, serversOf, unitOf, unitsOf } from '../../../domain/rotation/plan.js'
import type { Progress } from '../../../domain/rotation/progress.js'
import { copiesImpossible, copiesImpossibleBetween } from '../../../domain/rotation/way-back.js'
import type { Secret } from '../../../domain/secret.js'
import { capabilitiesOf } from '../../../domain/utility/capabilities.js'
import type { UtilityName } from '../../../domain/utility/utility.js'
import { isMissingIn } from '../cells/absent-users.js'
import { BY_ROTATION } from '../cells/stuck-repair.js'
import { describePlaces } from '../describe-plan.js'
import type { FirstLogins } from '../survey/first-logins.js'
import type { ChosenForRotation, PlannedRotation } from './plan.js'

// What keeps a repair from copying what an HSM or a cluster holds.

interface WantedOrigin {
  readonly chosen: ChosenForRotation
  readonly users: readonly HsmUserRef[]
  /** Null where CURRENT of the store is given. */
  readonly from: HsmId | ClusterId | null
}

/**
 * What is wrong with `--from` whatever the HSMs say, before any of them is asked.
 * @throws {OperatorError} `UNKNOWN_HSM` (exit 2), `REPLICATION_UNSUPPORTED`
 */
export const refuseImpossibleOrigin = (
  { chosen, users, from }: WantedOrigin,
  { console }: { readonly console: Pick<HsmConsole, 'utility'> },
): void => {
  if (from === null) return
  const { roster } = chosen
  if (!roster.some((server) => isNamed(server, from))) {
    throw usageError('UNKNOWN_HSM', `--from names ${from}, which is no HSM or cluster of this repair`, [
      `HSMs: ${roster.map(({ hsmId }) => hsmId).join(', ')}`,
      `clusters: ${[...new Set(roster.map(({ clusterId }) => clusterId))].join(', ')}`,
    ])
  }
  const units = unitsOf(roster, console.utility).length
  const planned = { ...chosen, users: users.map((user) => ({ key: userKey(user) })) }
  refuseWithoutCopies(from, copiesImpossibleBetween(chosen, console.utility, units), planned)
}

/** @throws {OperatorError} `REPLICATION_UNSUPPORTED` */
const refuseWithoutCopies = (
  from: UnitId,
  impossible: string | null,
  where: Parameters<typeof describePlaces>[0],
): void => {
  if (impossible === null) return
  throw refusal('REPLICATION_UNSUPPORTED', `nothing can be copied from ${from}: ${impossible}`, [
    `${toCurrent(where)}   gives the password that the store keeps`,
    BY_ROTATION,
  ])
}

const isNamed = ({ hsmId, clusterId }: RosterEntry, name: UnitId): boolean => hsmId === name || clusterId === name

/**
 * The unit that users are copied from. Of a cluster whose HSMs are written one by one it is the first that answers: the
 * others are repaired like all the rest.
 * @throws {OperatorError} `HSM_UNREACHABLE`
 */
export const originOf = (
  { roster, utility }: RotationPlan,
  from: HsmId | ClusterId,
  behind: readonly HsmId[],
): UnitId => {
  const server = roster.find((one) => isNamed(one, from) && !behind.includes(one.hsmId))
  if (server !== undefined) return unitOf(server, utility)
  throw refusal('HSM_UNREACHABLE', `--from names ${from}, which cannot be reached`, [
    'name an HSM or a cluster that answers and is right',
  ])
}

/** Where one HSM is named and its whole cluster is copied from, its siblings are taken to hold the same. */
export const noticeSiblings = (
  { roster }: RotationPlan,
  named: WantedOrigin['from'],
  from: UnitId,
  progress: Progress,
): void => {
  const siblings = serversOf(roster, from).flatMap(({ hsmId }) => (hsmId === named ? [] : [hsmId]))
  if (named === from || siblings.length === 0 || !roster.some(({ hsmId }) => hsmId === named)) return
  const text = `--from names ${named}, and users are copied from all of ${from} at once: ${siblings.join(', ')} ${siblings.length === 1 ? 'is' : 'are'} taken to hold the same`
  progress({ kind: 'notice', text })
}

/**
 * @param isAsked whether its password is proved there first, by a login
 * @throws {OperatorError} `USER_MISSING`, `USER_LOCKED`, `NEAR_LOCKOUT`, `REPLICATION_UNSUPPORTED`
 */
export const refuseOrigin = (
  { plan, matrix }: PlannedRotation,
  from: UnitId,
  isAsked: boolean,
  lockoutLimit: number,
): void => {
  const { words } = capabilitiesOf(plan.utility)
  for (const server of serversOf(plan.roster, from)) {
    const { hsmId } = server
    const listed = matrix.get(hsmId)
    if (listed === undefined) continue
    const missing = plan.users.find((user) => isMissingIn(listed, user))
    if (missing !== undefined) {
      const where = findUser(listed, missing) === undefined ? hsmId : `every HSM of ${from}`
      throw refusal('USER_MISSING', `${missing.key} does not exist on ${where}, which --from names`, [
        whereItIs(plan, matrix, missing),
        `where none has it as a whole, an officer makes it there by ${words.create}, with the password that is right; then the same repair once more`,
      ])
    }
    // A copy may carry the lock along, and to unlock it there changes what is copied.
    for (const user of plan.users) {
      const row = findUser(listed, user)
      if (row === undefined) continue
      if (isLocked(row, lockoutLimit)) {
        const where = row.inconsistent.includes('locked') ? `an HSM of ${from}` : hsmId
        throw refusal('USER_LOCKED', `${user.key} is locked on ${where}, which --from names`, [
          'name an HSM or a cluster where it is right and not locked: lockstep users list FAMILY',
          orToCurrent(plan),
          `or an officer unlocks it there by ${words.change}, to the password that is right; then the same repair once more`,
        ])
      }
      if (!isAsked || !isNearLockout(row, lockoutLimit)) continue
      const { code, message } = nearLockout(user, nameServer(server), row, lockoutLimit)
      throw refusal(
        code,
        `${message}: it cannot show there that --from holds what --password gives`,
        notAskedAdvice(plan),
      )
    }
  }
  refuseWithoutCopies(from, copiesImpossible(plan), plan)
}

const toCurrent = (where: Parameters<typeof describePlaces>[0]): string =>
  `lockstep users repair ${describePlaces(where)} --to-current --store STORE`

const orToCurrent = (plan: RotationPlan): string => `or give the password that the store keeps: ${toCurrent(plan)}`

/** Units on all of whose HSMs a user is, so that nobody tries one after the other. */
const whereItIs = ({ roster, utility }: RotationPlan, matrix: PlannedRotation['matrix'], user: HsmUserRef): string => {
  const has = ({ hsmId }: RosterEntry) => !isMissingIn(matrix.get(hsmId) ?? [], user)
  const whole = unitsOf(roster, utility).flatMap(({ unitId, servers }) => (servers.every(has) ? [unitId] : []))
  const named = whole.length === 0 ? 'lockstep users list FAMILY' : whole.slice(0, SHOWN_ORIGINS).join(', ')
  return `name an HSM or a cluster that has it: ${named}`
}

/** How many are enough to choose from. */
const SHOWN_ORIGINS = 5

const notAskedAdvice = (plan: RotationPlan): readonly string[] => [
  'name another HSM or cluster that is right, or leave --password out: the users are copied then without being proved',
  orToCurrent(plan),
]

/**
 * Whether a copy unlocks nobody knows, and without the password nothing else does.
 * @throws {OperatorError} `USER_LOCKED`
 */
export const refuseLockedTargets = (
  { plan, matrix }: PlannedRotation,
  from: UnitId,
  said: ReadonlyMap<UserKey, Secret>,
  lockoutLimit: number,
): void => {
  for (const { unitId, servers } of unitsOf(plan.roster, plan.utility)) {
    if (unitId === from) continue
    for (const user of plan.users) {
      const rows = servers.flatMap(({ hsmId }) => findUser(matrix.get(hsmId) ?? [], user) ?? [])
      if (said.has(user.key) || !rows.some((row) => isLocked(row, lockoutLimit))) continue
      const { copy, change } = capabilitiesOf(plan.utility).words
      throw refusal(
        'USER_LOCKED',
        `${user.key} is locked on ${nameUnit(plan.roster, unitId)}, and whether ${copy} unlocks nobody knows`,
        [
          'with --password SECRET, what --from holds, it is unlocked by a change of the password',
          orToCurrent(plan),
          `or an officer unlocks it there by ${change}, to any password; then the same repair once more`,
        ],
      )
    }
  }
}

/**
 * A user that some HSM lacks and that nothing can be copied from: no unit has it on all its HSMs, or no copy is made.
 * @throws {OperatorError} `USER_MISSING`
 */
export const refuseMissing = ({ plan, matrix }: PlannedRotation, utility: UtilityName): void => {
  const units = unitsOf(
    plan.roster.filter(({ hsmId }) => matrix.has(hsmId)),
    utility,
  )
  for (const user of plan.users) {
    const lacks = ({ hsmId }: RosterEntry) => isMissingIn(matrix.get(hsmId) ?? [], user)
    const lacking = units.filter(({ servers }) => servers.some(lacks))
    const [first] = lacking
    if (first === undefined) continue
    if (lacking.length < units.length && copiesImpossible({ ...plan, users: [user] }) === null) continue
    const { create } = capabilitiesOf(utility).words
    throw refusal(
      'USER_MISSING',
      `${user.key} does not exist on every HSM of ${nameUnit(plan.roster, first.unitId)}, and cannot be copied there`,
      [`an officer makes it there by ${create}, with any password; then the same repair once more`],
    )
  }
}

/** @throws {OperatorError} `CURRENT_REFUSED`, `LOGIN_BUDGET` */
export const refuseOriginsPassword = (
  named: UnitId,
  plan: RotationPlan,
  passwords: ReadonlyMap<UserKey, Secret>,
  { seen, notAsked }: FirstLogins,
): void => {
  for (const { key } of plan.users) {
    if (!passwords.has(key)) continue
    const spent = notAsked.find(({ user }) => user === key)
    if (spent !== undefined) {
      const why = `${spent.reason}: it cannot show there that --from holds what --password gives`
      throw refusal('LOGIN_BUDGET', why, notAskedAdvice(plan))
    }
    if (seen.some(({ user, answer }) => user === key && answer.kind === 'done')) continue
    const refused = seen.find(({ user }) => user === key)
    // Somebody has deleted it since it was listed, and a cluster that lacks it in part is not asked.
    if (refused === undefined) {
      throw refusal('USER_MISSING', `${named}, which --from names, lacks ${key} by now on some HSM`, [
        'name an HSM or a cluster that has it: lockstep users list FAMILY',
      ])
    }
    const [where = named] = refused.hsmIds
    throw refusal(
      'CURRENT_REFUSED',
      `${named === where ? named : `${where} of ${named}`}, which --from names, does not hold the password of ${key} that --password gives`,
      [
        'compare it with the one in your vault, or leave --password out: the users are copied then without being proved',
      ],
    )
  }
}
