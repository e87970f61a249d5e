// What several kinds of change need to know about the passwords that users have now. A Region
// "serves" the passwords that its applications get: see `servedLogins`.

import type { Step } from '../advice/step.js'
import { formatCluster } from '../clusters/cluster.js'
import { LockstepError, Message } from '../common/errors.js'
import { formatUser, type HsmUserRef } from '../common/hsm-user.js'
import { rerunStep } from '../common/operator.js'
import type { Login } from '../common/password.js'
import { MistypedPassword } from '../common/second-try.js'
import { formatList } from '../common/text.js'
import {
  matchUsers,
  typedLogins,
  type UserPasswordFlag,
  type UserSource,
} from '../family/given-passwords.js'
import { describeTotalLock } from '../hsm/listed-users.js'
import { clearRefusal, describeFailedLogins, type FailedLogin } from '../regions/logins/login.js'
import { loginsSetByHand, servedLogins } from '../regions/region.js'
import { includesLogin, loginFor, loginsOf, oneForEachSlot, slotsOf } from '../regions/slots.js'
import type { ActiveClusterWithState } from '../regions/targets.js'
import { rulesOfLastDecision } from '../state/decisions.js'
import type { Generation } from '../state/document.js'
import { generationById, hasLogin, wantedGeneration } from '../state/history.js'
import { wasRefused } from '../state/refusals.js'
import { stepForPasswordSetByHand } from './remedies.js'
import {
  type GivenPasswords,
  type LoginSituation,
  type Situation,
  storedHistory,
} from './situation.js'

/** Returns the passwords that the Regions serve, in the order of the Regions. */
export function servedAnywhere({ family, regions }: Situation): Login[] {
  return regions.flatMap(({ region }) => servedLogins(family.settings, region))
}

/**
 * Returns the passwords that applications use: those that a person has given, or else those that are
 * served, or else those of `generationInUse`.
 */
export function loginsInUse(situation: Situation, given: readonly Login[]): Login[] {
  const { settings } = situation.family
  const stored = loginsOf(settings, generationInUse(situation))
  return oneForEachSlot(settings, [...given, ...servedAnywhere(situation), ...stored])
}

/** Returns the family's users, without the standby of `alternate`. */
export function usersInUse(situation: Situation, given: readonly Login[]): readonly HsmUserRef[] {
  const { alternate, users } = situation.family.settings
  return alternate ? [loginsInUse(situation, given)[0]?.user ?? users[0]] : users
}

/**
 * Returns the generation that applications have. Usually that is the wanted generation. But if the
 * last rotation or rollback hasn't reached the applications of any Region, they still use the
 * generation before it.
 */
export function generationInUse(situation: Situation): Generation | undefined {
  const history = storedHistory(situation)
  const wanted = wantedGeneration(history)
  const hasEndedSomewhere = situation.regions.some(({ region }) => {
    const { serving, changing } = region.state.document
    return changing === null && serving === wanted?.id
  })
  const isServed = servedAnywhere(situation).some((login) => hasLogin(wanted, login))
  if (hasEndedSomewhere || isServed || rulesOfLastDecision(history).isInEffectAtOnce) return wanted
  return generationById(history, history.decisions.at(-1)?.previous)
}

/**
 * Matches each `--current-password` with its user.
 * @throws {LockstepError} `USAGE`
 */
export function currentSources(
  situation: Situation,
  flags: readonly UserPasswordFlag[],
): UserSource[] {
  const { users } = situation.family.settings
  return matchUsers('--current-password', flags, users, usersInUse(situation, []))
}

/**
 * Throws if a change would overwrite a password that lockstep didn't put in a secret. A person may
 * have set that password after a leak, and the leaked one would come back. So a person must say which
 * is right, with `--current-password`. No login is tried, since the user may be locked on the HSMs.
 * @param change what the error calls the change
 * @param toSet the passwords that would be set
 * @throws {LockstepError} `PASSWORD_UNKNOWN`
 */
export function requireNotSetByHand(
  situation: Situation,
  given: GivenPasswords,
  change: string,
  toSet: readonly Login[],
): void {
  const { family, regions } = situation
  const { settings } = family
  const history = storedHistory(situation)
  const undecided = slotsOf(settings).filter((slot) => !loginFor(slot, given.current))
  for (const { region } of regions) {
    const login = loginsSetByHand(settings, region, history).find(
      (one) => !includesLogin(toSet, one) && undecided.some((slot) => loginFor(slot, [one])),
    )
    if (login === undefined) continue
    throw new LockstepError(
      'PASSWORD_UNKNOWN',
      new Message(
        `${region.name} has a password of ${formatUser(login.user)} that lockstep didn't set`,
        `It's in that Region's secret. If it was changed after a leak, a ${change} would bring the leaked password back.`,
      ),
      stepForPasswordSetByHand(situation),
    )
  }
}

/**
 * Tries a current password on one cluster after the other. If no HSM accepts it, and a person has
 * typed it, the new refusals are removed, so that a typo isn't stored.
 * @returns null if any HSM accepts it, or else what has failed
 */
export async function tryCurrentPassword(
  { guard }: LoginSituation,
  given: GivenPasswords,
  clusters: readonly ActiveClusterWithState[],
  login: Login,
): Promise<Message | null> {
  const untried = clusters.filter(
    ({ state, clusterId }) => !wasRefused(state.document, { clusterId }, login),
  )
  const failures: FailedLogin[] = []
  for (const cluster of clusters) {
    const result = await guard.tryPassword(cluster, login)
    if (result.accepted.length > 0) return null
    failures.push(...result.failures)
  }
  if (wasTyped(given, login)) for (const cluster of untried) await clearRefusal(cluster, login)
  const where = formatList(clusters.map(formatCluster))
  return describeFailedLogins(where, login.user, failures, 'the current password')
}

/**
 * Returns the error for a current password that was refused.
 * @param refusal.otherWay how to go on without that password
 */
export function currentRefusedError(
  { family, regions }: Situation,
  given: GivenPasswords,
  { login, message, otherWay }: { login: Login; message: Message; otherWay: Step | null },
): LockstepError {
  const lock = describeTotalLock(
    regions.flatMap(({ listings }) => listings),
    login.user,
  )
  if (lock) return new LockstepError('LOGIN_REFUSED', message, lock).withRemedy(otherWay)
  const isTyped = wasTyped(given, login)
  const again = isTyped
    ? rerunStep(family.operator, 'To type the password again')
    : rerunStep(family.operator, 'To try the same password once more', { retry: true })
  const Refusal = isTyped ? MistypedPassword : LockstepError
  const warning = 'No password has changed, but about five failed logins lock a user.'
  // A person has had a second try by then, so a command that needs no further one is better.
  return new Refusal('LOGIN_REFUSED', message, warning)
    .withRemedy(otherWay)
    .withRemedy(otherWay?.command ? null : again)
}

/** Tells whether a person has typed this current password at a prompt. */
export function wasTyped(given: GivenPasswords, login: Login): boolean {
  return includesLogin(typedLogins(given.current), login)
}
