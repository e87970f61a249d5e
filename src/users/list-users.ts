import pLimit from 'p-limit'
import { LockstepError, orError, throwIfInterrupted } from '../common/errors.js'
import { groupBy } from '../common/group-by.js'
import { type HsmUser, userKey } from '../common/hsm-user.js'
import type { HsmClient } from '../hsm/hsm-client.js'
import { type Target, type Where, whereOf } from '../hsm/target.js'
import { stateKey } from '../state/document.js'
import type { Clones } from './clones.js'

const UTILITIES_AT_ONCE = 8

/** The users of cloned clusters. No listing shows passwords, so those aren't compared. */
export interface UserReport {
  /** CloudHSM CLI gives one listing for each cluster, and CMU one for each HSM. */
  readonly listings: readonly (Where & { readonly users: readonly HsmUser[] })[]
  /** These users, such as `CU:app_crypto`, are missing or different on some of the listed HSMs. */
  readonly differing: readonly string[]
  /** These say why other HSMs aren't listed. */
  readonly errors: readonly LockstepError[]
}

/**
 * Lists the users without a login. Each target has its own session, so a silent one hides no other.
 * @throws {LockstepError} the first error, if no target answers
 */
export async function listUsers({
  client,
  operator,
  targets,
  inactive,
}: Clones): Promise<UserReport> {
  const results = await pLimit(UTILITIES_AT_ONCE).map(targets, async (target) => {
    const users = await orError(readUsers(client, target, operator.signal))
    return users instanceof LockstepError ? users : { ...whereOf(target), users }
  })
  throwIfInterrupted(operator.signal)
  const listings = results.flatMap((result) => (result instanceof LockstepError ? [] : [result]))
  const errors = [...results.filter((result) => result instanceof LockstepError), ...inactive]
  if (listings.length === 0 && errors[0]) throw errors[0]

  const differing = rowsByUser(listings)
    .filter((rows) => rows.length < listings.length || !areAlike(rows))
    .map(([first]) => userKey(first))
  return { listings, differing, errors }
}

/** Starts the utility for one target, lists its users, and ends the utility. */
export async function readUsers(
  client: HsmClient,
  target: Target,
  signal: AbortSignal,
): Promise<readonly HsmUser[]> {
  const session = await client.open([target], signal)
  return session.listUsers(target).finally(() => session.close())
}

/** Returns the rows that the listings have for each user. A name with another role is another user. */
export function rowsByUser(listings: UserReport['listings']): (readonly [HsmUser, ...HsmUser[]])[] {
  const rows = listings.flatMap(({ users }) => users)
  return [...groupBy(rows, stateKey).values()]
}

/** Failed logins count as a difference, because they are all that CMU shows of a lock. */
function areAlike(rows: readonly HsmUser[]): boolean {
  const attributes = ['userId', 'locked', 'loginFailureCount', 'mfa', 'mofnPubKey'] as const
  return rows.every(
    (row) =>
      row.inconsistent.length === 0 && attributes.every((key) => row[key] === rows[0]?.[key]),
  )
}
