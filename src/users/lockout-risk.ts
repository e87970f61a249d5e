// Asks a person before a `users` command makes a login that could lock a user by failing. These
// commands don't remember that a user's password was refused, so they rely on the utility's count
// of failed logins.

import { LockstepError } from '../core/errors/errors.js'
import { confirmInteractively, type Io } from '../core/io/io.js'
import { findUser, type HsmUserRef } from '../core/model/hsm-user.js'
import type { UserListing } from '../hsm/api/hsm-client.js'
import { formatTarget } from '../hsm/api/target.js'
import { mayLockAtNextFailure } from '../hsm/users/listed-users.js'

/**
 * Asks for confirmation if one more failed login may lock the user on this listing's target.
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
