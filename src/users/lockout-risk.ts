// No `users` command makes the last login before a lock without asking. These commands remember no
// refusal, so the utility's count of failed logins is all that they can go by.

import { LockstepError } from '../core/errors/errors.js'
import { confirmInteractively, type Io } from '../core/io/io.js'
import { findUser, type HsmUserRef } from '../core/model/hsm-user.js'
import type { HsmSession, UserListing } from '../hsm/api/hsm-client.js'
import { formatTarget } from '../hsm/api/target.js'
import { mayLockAtNextFailure } from '../hsm/users/listed-users.js'

/**
 * Asks a person if one more failed login may lock the user on the target of this listing.
 * @throws {LockstepError} `APPROVAL_NEEDED` if the answer is no, or there is no terminal
 */
export async function confirmLockoutRisk(
  io: Io,
  { target, users }: UserListing,
  user: HsmUserRef,
): Promise<void> {
  if (!mayLockAtNextFailure(findUser(users, user))) return
  const risk = `more failed login may lock ${user.name} on ${formatTarget(target)}`
  if (await confirmInteractively(io, `One ${risk}. Log in?`)) return
  throw new LockstepError(
    'APPROVAL_NEEDED',
    `one ${risk}, so lockstep didn't log in`,
    'If you are sure of the password, answer yes in a terminal.',
  )
}

/**
 * Makes a session ask before each last login. It looks at the count each time, since an admin may
 * need several tries.
 */
export function guardAgainstLockout(io: Io, session: HsmSession): void {
  const login = session.login.bind(session)
  session.login = async (target, user, password, options) => {
    await confirmLockoutRisk(io, { target, users: await session.listUsers(target) }, user)
    return login(target, user, password, options)
  }
}
