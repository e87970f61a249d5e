import { LockstepError } from '../../common/errors.js'
import { type HsmUserRef, sameUser, userKey } from '../../common/hsm-user.js'
import { generatePassword, type Login } from '../../common/password.js'
import type { FamilySettings, OpenFamily } from '../../family/family.js'
import type { Listing } from '../../hsm/hsm-client.js'
import { listedFault } from '../../hsm/listed-users.js'
import { historyOf, type Region, refusesAny, servedLogins } from '../../regions/region.js'
import { emptySlots, includesLogin, loginsOf, oneForEachSlot } from '../../regions/slots.js'
import type { Generation } from '../../state/document.js'
import {
  type History,
  hasLogin,
  isKnown,
  rollbackTarget,
  wantedGeneration,
} from '../../state/history.js'
import type { ChangeRequest } from '../change.js'

// The rules for which passwords a command wants. They do no I/O, so the plan and `decide` share them.

/**
 * Returns the passwords that count as the current ones. Those that a person has given come first.
 * Then a rotation believes what is served, and a repair believes the state.
 */
export function currentLogins(
  settings: FamilySettings,
  action: ChangeRequest['action'],
  regions: readonly Region[],
  given: readonly Login[],
): Login[] {
  const served = regions.flatMap((region) => servedLogins(settings, region))
  const wanted = loginsOf(settings, wantedGeneration(historyOf(regions)))
  const stored = action === 'rotate' ? [...served, ...wanted] : [...wanted, ...served]
  return oneForEachSlot(settings, [...given, ...stored])
}

/** Returns a rotation's passwords. With `alternate`, they're for the user that isn't the current one. */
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

/** Returns the generation of a `rotate admin` that has stopped, which the next one finishes. */
export function unfinishedAdmins(
  settings: FamilySettings,
  regions: readonly Region[],
): Generation | undefined {
  const wanted = wantedGeneration(historyOf(regions))
  const isUnfinished = regions.some(({ state }) => state.document.changing)
  const hasBoth = emptySlots(settings, loginsOf(settings, wanted)).length === 0
  return isUnfinished && hasBoth ? wanted : undefined
}

/** @throws {LockstepError} `PASSWORD_UNKNOWN` unless a repair has a password for every user */
export function requireRepairable(family: OpenFamily, current: readonly Login[]): void {
  const [user] = emptySlots(family.settings, current).flat()
  if (user === undefined) return
  throw new LockstepError('PASSWORD_UNKNOWN', `lockstep has no password of ${userKey(user)} yet`, {
    hints: adoptionHints(family, user),
  })
}

/** Names the two ways in which a person can say which password a user should have. */
export function adoptionHints(family: OpenFamily, user: HsmUserRef): string[] {
  return [
    'To set the current password on every HSM:',
    family.commandLine('repair', '--current-password', `${user.name}=prompt`),
    'To set a new one:',
    family.commandLine('rotate start'),
  ]
}

/** @throws {LockstepError} `PASSWORD_UNKNOWN` unless the state has every user's earlier password */
export function requireRollbackTarget(family: OpenFamily, history: History): Generation {
  const { settings } = family
  const target = rollbackTarget(history)
  if (target && emptySlots(settings, loginsOf(settings, target)).length === 0) return target
  throw new LockstepError(
    'PASSWORD_UNKNOWN',
    `${settings.name} has no earlier password to roll back to`,
    {
      hints: [
        'If you know it, set it as a new one:',
        family.commandLine('rotate start', '--new-password', 'prompt', '--take-over'),
      ],
    },
  )
}

/**
 * Returns the generation that a failover rolls back to, if a rotation has stopped before any of these
 * Regions served it. Otherwise the failback would finish it, and stop the Regions that have the traffic.
 */
export function failoverRollback(
  settings: FamilySettings,
  regions: readonly Region[],
): Generation | undefined {
  const history = historyOf(regions)
  const previous = rollbackTarget(history)
  const isRotating =
    history.decisions.at(-1)?.kind === 'rotate' &&
    regions.some(({ state }) => state.document.changing)
  const isStillServed = regions.every((region) =>
    servedLogins(settings, region).every((login) => hasLogin(previous, login)),
  )
  return isRotating && isStillServed ? previous : undefined
}

/**
 * Returns what a failover sets in a Region: what it serves, if it's changing or refuses that. The state
 * must have all those passwords. Otherwise a write to a secret could choose them.
 */
export function failoverLogins(
  settings: FamilySettings,
  history: History,
  region: Region,
): Login[] {
  const served = servedLogins(settings, region)
  const known = served.filter((login) => isKnown(history, login))
  if (emptySlots(settings, known).length > 0) return []
  return region.state.document.changing || refusesAny(region, served) ? served : []
}

/** Tells whether a Region's applications must stop before these passwords are set. */
export function mustStop(
  { region, listings }: { region: Region; listings: readonly Listing[] },
  served: readonly Login[],
  next: readonly Login[],
): boolean {
  if (next.length === 0) return false
  if (region.state.document.changing?.stopped) return true
  const isReplaced = served.some(
    (login) => next.some(({ user }) => sameUser(user, login.user)) && !includesLogin(next, login),
  )
  const isRefused =
    refusesAny(region, served) || served.some(({ user }) => listedFault(listings, user))
  // If a user's password isn't served, its applications have one that lockstep doesn't know.
  return isReplaced || isRefused || served.length < next.length
}

/** Returns how many milliseconds a change waits after the canary. */
export function bakeTimeOf(settings: FamilySettings, { action, job }: ChangeRequest): number {
  return action === 'rotate' || job?.bakes ? settings.bakeTimeMs : 0
}
