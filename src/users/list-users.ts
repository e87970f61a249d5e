// The `users list` command: lists and compares the users of cloned clusters.

import type { LockstepError } from '../core/errors/errors.js'
import { formatUser, type HsmUser, isReservedUser } from '../core/model/hsm-user.js'
import type { Step } from '../core/steps/step.js'
import { type HsmLocation, locationOf } from '../hsm/api/target.js'
import { serverIdOf } from '../hsm/client-config/host-config.js'
import { canLogIn, isLocked, rowsByUser } from '../hsm/users/listed-users.js'
import { type ClonesContext, listEachTarget } from './clones.js'
import { chooseUserSteps } from './managed-users.js'

/** The users of cloned clusters. No listing shows passwords, so those aren't compared. */
export interface UserReport {
  /** The users of each target. That is a cluster with CloudHSM CLI, and an HSM with CMU. */
  readonly listings: readonly (HsmLocation & {
    /** CMU's server ID for this HSM in the host's client config, or null if it has none there. */
    readonly serverId: number | null
    readonly users: readonly HsmUser[]
  })[]
  /**
   * The users, such as `CU:app_crypto`, who are missing, locked or different on some of the listed
   * HSMs.
   */
  readonly differing: readonly string[]
  /** The reasons why HSMs are missing from `listings`. */
  readonly errors: readonly LockstepError[]
  /** The steps for each user who is missing or locked somewhere, unless AWS manages it. */
  readonly steps: readonly { readonly user: string; readonly steps: readonly Step[] }[]
}

/**
 * Lists and compares the users, without logging in.
 * @throws {LockstepError} the first error, if no target answers
 */
export async function listUsers(clones: ClonesContext): Promise<UserReport> {
  const { listings, errors } = await listEachTarget(clones)
  const differingUsers = rowsByUser(listings)
    .filter((rows) => rows.length < listings.length || !areAlike(rows) || rows.some(isLocked))
    .map(([first]) => first)
  const unusableUsers = differingUsers.filter(
    (user) => !isReservedUser(user) && !listings.every((listing) => canLogIn(listing, user)),
  )
  const steps = []
  for (const user of unusableUsers)
    steps.push({ user: formatUser(user), steps: await chooseUserSteps(clones, user, listings) })
  return {
    listings: listings.map(({ target, users }) => ({
      ...locationOf(target),
      serverId: serverIdOf(clones.host, target),
      users,
    })),
    differing: differingUsers.map(formatUser),
    errors,
    steps,
  }
}

/** Tells whether a user's rows agree on all HSMs, even in their counts of failed logins. */
function areAlike(rows: readonly HsmUser[]): boolean {
  const attributes = ['userId', 'locked', 'loginFailureCount', 'mfa', 'mofnPubKey'] as const
  return rows.every(
    (row) =>
      row.inconsistent.length === 0 && attributes.every((key) => row[key] === rows[0]?.[key]),
  )
}
