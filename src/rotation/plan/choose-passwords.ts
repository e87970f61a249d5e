// The rules for which passwords a command sets. They do no I/O, so the plan and `decide` share
// them. "Served" passwords are those that a Region's applications get: see `servedLogins`.
import { LockstepError, Message } from '../../common/errors.js'
import { formatUser, sameUser } from '../../common/hsm-user.js'
import { generatePassword, type Login } from '../../common/password.js'
import { formatList } from '../../common/text.js'
import type { OpenFamily } from '../../family/family.js'
import type { FamilySettings } from '../../family/settings.js'
import { adoptionHints, choiceOfPasswordHints } from '../../regions/advice/choose-password.js'
import { historyOf, loginsSetByHand, type Region, servedLogins } from '../../regions/region.js'
import {
  emptySlots,
  includesLogin,
  loginFor,
  loginsOf,
  oneForEachSlot,
  slotsOf,
} from '../../regions/slots.js'
import { isUpToDate } from '../../regions/status.js'
import type { Generation, RegionState } from '../../state/document.js'
import {
  fallbackGeneration,
  generationById,
  type History,
  hasLogin,
  rollbackTarget,
  rollbackToSuggest,
  wantedGeneration,
} from '../../state/history.js'
import type { ChangeRequest } from '../change.js'
import { isDown, isStopped, type ListedRegion, refusesAnywhere } from '../region-condition.js'
import { isStaged, namesOf } from './stages.js'

/**
 * Returns the passwords that count as the current ones. A password that a person has given always
 * wins. After that, a rotation prefers what applications get, and the other actions prefer the
 * state's wanted generation.
 */
export function currentLogins(
  settings: FamilySettings,
  action: ChangeRequest['action'],
  regions: readonly Region[],
  given: readonly Login[],
): Login[] {
  const served = regions.flatMap((region) => servedLogins(settings, region))
  const stored =
    action === 'rotate'
      ? [...served, ...loginsOf(settings, generationInUse(settings, regions))]
      : [...loginsOf(settings, wantedGeneration(historyOf(regions))), ...served]
  return oneForEachSlot(settings, [...given, ...stored])
}

/**
 * Returns the generation that a new rotation replaces, and that its rollback would return to.
 * Usually that is the wanted generation. But if the last rotation or rollback hasn't reached the
 * applications of any Region, they still use the generation before it.
 */
export function generationInUse(
  settings: FamilySettings,
  regions: readonly Region[],
): Generation | undefined {
  const history = historyOf(regions)
  const wanted = wantedGeneration(history)
  const hasArrived = regions.some((region) => {
    const { serving, changing } = region.state.document
    if (changing === null && serving === wanted?.id) return true
    return servedLogins(settings, region).some((login) => hasLogin(wanted, login))
  })
  const last = history.decisions.at(-1)
  if (hasArrived || last?.kind === 'adopt') return wanted
  return generationById(history, last?.previous)
}

/**
 * Returns a rotation's new passwords: the given ones, or else generated ones. With `alternate`, the
 * password is for the user that applications don't have now.
 */
export function newLogins(
  settings: FamilySettings,
  current: readonly Login[],
  given: readonly Login[],
): Login[] {
  const generated = settings.users.map((user) => ({ user, password: generatePassword() }))
  const candidates = [...given, ...generated].filter(
    ({ user }) => !settings.alternate || !current.some((login) => sameUser(login.user, user)),
  )
  return oneForEachSlot(settings, candidates)
}

/** @throws {LockstepError} `PASSWORD_UNKNOWN` unless a repair has a password for every user */
export function requireRepairable(family: OpenFamily, current: readonly Login[]): void {
  const [user] = emptySlots(family.settings, current).flat()
  if (user === undefined) return
  throw new LockstepError(
    'PASSWORD_UNKNOWN',
    `lockstep doesn't know the password of ${formatUser(user)} yet`,
    adoptionHints(family, user),
  )
}

/**
 * Returns the generation that a rollback sets.
 * @throws {LockstepError} `PASSWORD_UNKNOWN` unless the state has every user's earlier password
 */
export function requireRollbackTarget(family: OpenFamily, history: History): Generation {
  const { settings } = family
  const target = rollbackTarget(history)
  if (target && emptySlots(settings, loginsOf(settings, target)).length === 0) return target
  throw new LockstepError(
    'PASSWORD_UNKNOWN',
    `${settings.name} has no earlier password to roll back to`,
    [
      'If you know the earlier password, set it as the new password:',
      family.commandLine('rotate start', '--new-password', 'prompt', '--take-over'),
    ],
  )
}

/**
 * Throws if a repair or a rollback would overwrite a password that lockstep didn't put in a secret. A
 * person may have set that password after a leak, and the leaked one would come back. So a person
 * must say which is right. No login is tried, since the user may be locked on the HSMs.
 * @param current the passwords that would be set
 * @param chosen the passwords of `--current-password`
 * @throws {LockstepError} `PASSWORD_UNKNOWN`
 */
export function requireNotSetByHand(
  { family, request }: { family: OpenFamily; request: ChangeRequest },
  regions: readonly Region[],
  current: readonly Login[],
  chosen: readonly Login[],
): void {
  const { settings } = family
  const history = historyOf(regions)
  const undecided = slotsOf(settings).filter((slot) => !loginFor(slot, chosen))
  for (const region of regions) {
    const login = loginsSetByHand(settings, region, history).find(
      (one) => !includesLogin(current, one) && undecided.some((slot) => loginFor(slot, [one])),
    )
    if (login === undefined) continue
    throw new LockstepError(
      'PASSWORD_UNKNOWN',
      new Message(
        `${region.name} has a password of ${formatUser(login.user)} that lockstep didn't set`,
        `It's in the applications' secret. If it was changed after a leak, a ${request.action} would bring the leaked password back.`,
      ),
      choiceOfPasswordHints(family, login.user, history, request.skip),
    )
  }
}

/**
 * Tells whether a failover must repair a Region, because it's stopped or refuses its applications'
 * password. A Region whose secret has a password that lockstep didn't set is left alone.
 */
export function needsFailover(settings: FamilySettings, listed: ListedRegion): boolean {
  const { region } = listed
  const state = region.state.document
  if (loginsSetByHand(settings, region, state).length > 0) return false
  return isStopped(listed) || refusesAnywhere(listed, servedLogins(settings, region))
}

/**
 * Returns the generation that a failover sets in a Region, or undefined if there is none or it
 * lacks a user's password. It comes from the Region's own state, so that write access to an
 * application's secret isn't enough to choose the HSMs' password.
 * @param inFlight the state's `inFlight` as it will be once the failover has taken the lease
 */
export function failoverGeneration(
  settings: FamilySettings,
  state: RegionState,
  inFlight: RegionState['inFlight'],
): Generation | undefined {
  const { changing } = state
  // Finish an interrupted change if its commands may still arrive, because going back would mean
  // waiting for them. That needs a secret, or applications might never get the new password.
  const finishes =
    changing?.stopped &&
    settings.secret !== undefined &&
    inFlight?.generation === changing.generation
  const own = finishes ? generationById(state, changing.generation) : fallbackGeneration(state)
  const generation = own ?? wantedGeneration(state)
  return emptySlots(settings, loginsOf(settings, generation)).length === 0 ? generation : undefined
}

/**
 * Tells whether a request with `only`, such as a failback, leaves a Region alone. A Region that is
 * down never is. One that `only` names, or that is cold, is left alone if it needs nothing. Any
 * other Region may have all the traffic, so it's left alone even if it's behind.
 * @param history the merged history as it's stored
 */
export function isLeftAlone(
  { family, request }: { family: OpenFamily; request: ChangeRequest },
  listed: ListedRegion,
  history: History,
): boolean {
  const { region, clusters } = listed
  const served = servedLogins(family.settings, region)
  if (request.only === undefined || isDown(listed, served)) return false
  if (clusters.length > 0 && !request.only.includes(region.name)) return true
  return isUpToDate(family, region, history) && !refusesAnywhere(listed, served)
}

/**
 * Throws if some Regions would be left on another password than the rest, in a family whose Regions
 * may all get their password from one place.
 * @throws {LockstepError} `UNFINISHED_CHANGE`
 */
export function requireNoSplit(
  context: { family: OpenFamily; request: ChangeRequest },
  regions: readonly ListedRegion[],
): void {
  const { family } = context
  if (isStaged(family.settings)) return
  const history = historyOf(regions.map(({ region }) => region))
  const wanted = wantedGeneration(history)?.id ?? null
  const behind = regions.filter(
    (one) => isLeftAlone(context, one, history) && one.region.state.document.serving !== wanted,
  )
  if (behind.length === 0) return
  const names = formatList(namesOf(behind))
  const previous = rollbackToSuggest(history)
  const canRollBack =
    previous && behind.every(({ region }) => region.state.document.serving === previous.id)
  const rollback = [
    `To keep ${names} running, go back to the previous password:`,
    family.commandLine('rotate rollback'),
  ]
  throw new LockstepError(
    'UNFINISHED_CHANGE',
    new Message(
      `a failback would leave ${names} on another password than the rest`,
      `${family.settings.name} has neither "secret" nor "stages", so all its Regions must change together.`,
    ),
    [
      ...(canRollBack ? rollback : []),
      `At a time when the applications in ${names} may stop, finish the change everywhere:`,
      family.commandLine('rotate resume'),
    ],
  )
}

/** Returns the family's users, without the standby of `alternate`. */
export function usersInUse({ alternate, users }: FamilySettings, [current]: readonly Login[]) {
  return alternate ? [current?.user ?? users[0]] : users
}
