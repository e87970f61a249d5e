// The `users verify` command: tries a password that a person gives, once on each target.

import { catchExpected, LockstepError, withoutErrors } from '../core/errors/errors.js'
import { findUser, formatUser, type HsmUserRef } from '../core/model/hsm-user.js'
import type { Credential } from '../core/model/password.js'
import type { Step } from '../core/steps/step.js'
import { logIn, loginRefusedError } from '../family/logins/login.js'
import { type TriedListing, userFlagOf } from '../family/logins/user-steps.js'
import type { PasswordSource } from '../family/settings/password-source.js'
import { indicatesBadPassword, type UserListing } from '../hsm/api/hsm-client.js'
import { formatTarget, type Target } from '../hsm/api/target.js'
import { serverIdOf } from '../hsm/client-config/host-config.js'
import { canLogIn, lacksUser } from '../hsm/users/listed-users.js'
import { type ClonesContext, forEachTarget, listEachTarget } from './clones.js'
import { requireUser } from './find-targets.js'
import { confirmLockoutRisk } from './lockout-risk.js'
import { chooseUserSteps } from './managed-users.js'

/**
 * The outcome of a login. `no-answer` also covers a failure whose message doesn't say that the
 * password is wrong.
 */
export type LoginOutcome = TriedLogin['outcome'] | 'no-answer'

/** The result of `users verify`. It contains no password. */
export interface UserVerification {
  /** The user who was tried, such as `CU:app_crypto`. */
  readonly user: string
  readonly logins: readonly {
    readonly target: Target
    readonly serverId: number | null
    readonly outcome: LoginOutcome
    /** The failed logins in a row, including this one. Null if the utility doesn't count them. */
    readonly failedLogins: number | null
  }[]
  /** What the utility said about the logins that were refused. */
  readonly refusals: readonly LockstepError[]
  /** The reasons why HSMs gave no answer, or weren't tried. */
  readonly errors: readonly LockstepError[]
  /** The next step, if there is anything to do. */
  readonly next: Step | null
}

/** A login on one target, with the users that the target listed just before it. */
interface TriedLogin extends Required<TriedListing> {
  readonly refusal?: LockstepError
}

/**
 * Reads a password, and logs in with it once on each target. It records nothing, and reads a
 * family's state only to choose the next step.
 * @throws {LockstepError} before any login, if no target answers or has the user
 */
export async function verifyUser(
  clones: ClonesContext,
  request: { readonly user: HsmUserRef; readonly password: PasswordSource },
): Promise<UserVerification> {
  // List first, so that a mistyped name is found before the prompt.
  const { listings, errors: listingErrors } = await listEachTarget(clones)
  // If no crypto user has this name, an admin may. The prompt then names that admin.
  const [row] = [request.user, { ...request.user, type: 'CO' as const }].flatMap((candidate) =>
    listings.flatMap(({ users }) => findUser(users, candidate) ?? []),
  )
  const { type, name } = row ?? requireUser(listings, request.user)
  const user = { type, name }
  requireNoMfa(listings, user)
  const label = `the password of ${userFlagOf(user)}`
  const passwordOf = clones.passwordsFrom(request.password, { label, user })
  const targets = listings.map(({ target }) => target)
  // Read all passwords first, so that a missing secret costs no login.
  for (const target of targets) await passwordOf(target)

  const results = await forEachTarget(clones, targets, async (target) =>
    tryLogin(clones, target, { user, password: await passwordOf(target) }),
  )
  const answers = withoutErrors(results)
  const errors = [...listingErrors, ...results.filter((result) => result instanceof LockstepError)]
  const [next = null] = await chooseUserSteps(
    { ...clones, passwordSource: request.password },
    user,
    answers,
  )
  return {
    user: formatUser(user),
    logins: clones.targets.map((target) => {
      const answer = answers.find((login) => login.target === target)
      const serverId = serverIdOf(clones.host, target)
      return {
        target,
        serverId,
        outcome: answer?.outcome ?? 'no-answer',
        failedLogins: answer ? countFailures(answer) : null,
      }
    }),
    refusals: answers.flatMap(({ refusal }) => refusal ?? []),
    errors,
    next,
  }
}

/**
 * Returns the user's count of failed logins after this login, or null if the utility has no count.
 */
function countFailures({ users, credential, outcome }: TriedLogin): number | null {
  const before = findUser(users, credential.user)?.loginFailureCount ?? null
  if (before === null) return null
  return outcome === 'accepted' ? 0 : before + Number(outcome === 'refused')
}

/** Tells whether a target has answered, and doesn't accept the login. */
export function isFailedLogin({ outcome }: { outcome: LoginOutcome }): boolean {
  return outcome !== 'accepted' && outcome !== 'no-answer'
}

/**
 * Logs in on one target and out again, in a session of its own. No login is sent if the target
 * lists the user as missing or locked on any HSM, since a cluster might accept it all the same.
 * @throws {LockstepError} if the target gives no answer that tells whether the password is right
 */
export async function tryLogin(
  { client, io }: ClonesContext,
  target: Target,
  credential: Credential,
): Promise<TriedLogin> {
  const { user } = credential
  const session = await client.open([target], io.signal)
  try {
    const listing = { target, credential, users: await session.listUsers(target) }
    if (!canLogIn(listing, user))
      return { ...listing, outcome: lacksUser(listing.users, user) ? 'missing' : 'locked' }
    await confirmLockoutRisk(io, listing, user)
    const failure = await logIn(io, session, target, credential)
    if (failure === null) {
      await catchExpected(session.logout())
      return { ...listing, outcome: 'accepted' }
    }
    const refusal = loginRefusedError(target, credential, failure)
    // A login that failed for another reason must not lead to a step that replaces a password.
    if (!indicatesBadPassword(failure.words)) throw new LockstepError(refusal.code, refusal.text)
    return { ...listing, outcome: 'refused', refusal }
  } finally {
    await session.close()
  }
}

/**
 * Throws if the user has MFA on any target. A login without the second factor may count as a failed
 * one, whatever the password is.
 */
function requireNoMfa(listings: readonly UserListing[], user: HsmUserRef): void {
  const withMfa = listings.find(({ users }) => findUser(users, user)?.mfa)
  if (withMfa === undefined) return
  throw new LockstepError(
    'USER_NOT_ROTATABLE',
    `${user.name} has MFA on ${formatTarget(withMfa.target)}`,
    "A password alone can't log in, so use AWS's utility for this user.",
  )
}
