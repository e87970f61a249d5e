import type { Step } from '../advice/step.js'
import { serverIdOf } from '../client-config/host-config.js'
import type { LockstepError } from '../common/errors.js'
import { formatUser, type HsmUser, isReserved, sameName, sameUser } from '../common/hsm-user.js'
import { groupBy } from '../common/maps.js'
import { counted } from '../common/text.js'
import { capabilitiesOf } from '../hsm/capabilities.js'
import type { UserListing } from '../hsm/hsm-client.js'
import { canLogIn, mayBeLocked, rowsByUser } from '../hsm/listed-users.js'
import { type HsmLocation, locationOf } from '../hsm/target.js'
import { listEachTarget, type OpenClones } from './clones.js'
import { readPendingStep } from './managed-users.js'
import { stepForUser, verifyStep } from './next-step.js'

/** The users of cloned clusters. No listing shows passwords, so those aren't compared. */
export interface UserReport {
  /** CloudHSM CLI gives one listing for each cluster, and CMU one for each HSM. */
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
  /** Sentences about the differences that lockstep leaves alone, and about further steps. */
  readonly remarks: readonly string[]
  /** The one next step. */
  readonly next: Step | null
}

/**
 * Lists and compares the users, without logging in.
 * @throws {LockstepError} the first error, if no target answers
 */
export async function listUsers(clones: OpenClones): Promise<UserReport> {
  const { listings, errors } = await listEachTarget(clones)
  const differing = rowsByUser(listings)
    .filter(
      (rows) =>
        rows.length < listings.length ||
        !areAlike(rows) ||
        listings.some((listing) => mayBeLocked(listing, rows[0])),
    )
    .map(([first]) => first)
  // A name that has two roles needs only one step.
  const names = groupBy(differing, ({ name }) => name.toLowerCase())
  const remarks: string[] = []
  const fixable: HsmUser[] = []
  for (const [user] of names.values()) {
    const remark = remarkOn(clones, user, listings)
    if (remark === null) fixable.push(user)
    else remarks.push(remark)
  }
  // A user who is missing or locked comes before one who only has failed logins.
  const urgent = fixable.filter((user) => !listings.every((listing) => canLogIn(listing, user)))
  const ordered = [...new Set([...urgent, ...fixable])]
  let next = ordered.length === 0 ? await stepWithoutFix(clones, listings, errors) : null
  for (const [index, user] of ordered.entries()) {
    next = await fixStep(clones, user, listings)
    const later = ordered.length - index - 1
    if (later === 0) break
    if (next?.command) {
      remarks.push(
        `The step below is for ${user.name}. Afterward, list the users again, for ${counted(later, 'more user')}.`,
      )
      break
    }
    // A user for whom there is no command must not keep the others waiting.
    if (next) remarks.push(next.instruction)
  }
  return {
    listings: listings.map(({ target, users }) => ({
      ...locationOf(target),
      serverId: serverIdOf(clones.host, target),
      users,
    })),
    differing: differing.map(formatUser),
    errors,
    remarks,
    next,
  }
}

/** Returns a sentence for a difference that no next step would remove, and otherwise null. */
function remarkOn({ utility }: OpenClones, user: HsmUser, listings: UserListing[]): string | null {
  const { name } = user
  if (isReserved(user)) return `AWS manages ${name}, so leave it as it is.`
  if (findRow(listings, name, (row) => !sameUser(row, user)))
    return `${name} has another role on some HSMs, which only AWS's utility can fix.`
  if (!listings.every((listing) => canLogIn(listing, user))) return null
  if (findRow(listings, name, (row) => row.userId !== user.userId))
    return `lockstep can't change the ID of ${name}, and rotates it by name anyway.`
  if (findRow(listings, name, (row) => Boolean(row.loginFailureCount))) return null
  return `lockstep can't change the MFA or quorum key of ${name}. Use AWS's ${capabilitiesOf(utility).commands.changeMfa}.`
}

/** Returns the step for a user who is missing or locked, or has failed logins. */
async function fixStep(
  clones: OpenClones,
  user: HsmUser,
  listings: UserListing[],
): Promise<Step | null> {
  const right = listings.filter((listing) => canLogIn(listing, user))
  const wrong = listings.filter((listing) => !right.includes(listing))
  if (wrong.length > 0) return stepForUser(clones, { user, right, wrong })
  const purpose = `An HSM that counts failed logins of ${user.name} may have another password. To find out`
  return verifyStep(clones, user, purpose)
}

/** Returns the step for listings in which there is nothing to fix. */
async function stepWithoutFix(
  clones: OpenClones,
  listings: UserListing[],
  errors: LockstepError[],
): Promise<Step | null> {
  const { family, skip, command } = clones
  if (errors.length > 0)
    return {
      instruction: 'Once every HSM answers, list the users again:',
      command: command('users list', { skip: skip.names }),
    }
  const pending = await readPendingStep(clones)
  if (pending) return pending
  const users = listings[0]?.users.filter((user) => user.type === 'CU' && !isReserved(user)) ?? []
  const user =
    users.find((row) => family?.settings.users.some((own) => sameUser(own, row))) ?? users[0]
  return user
    ? verifyStep(clones, user, `To try the password of a user, such as ${user.name}`)
    : null
}

/** Finds the first listing in which a row with this name passes the test. */
function findRow(
  listings: readonly UserListing[],
  name: string,
  test: (row: HsmUser) => boolean,
): UserListing | undefined {
  return listings.find(({ users }) => users.some((row) => sameName(row.name, name) && test(row)))
}

/**
 * Tells whether a user's rows agree on all HSMs. Different counts of failed logins are a difference
 * too, because that count is the only sign of a locked user that CMU shows.
 */
function areAlike(rows: readonly HsmUser[]): boolean {
  const attributes = ['userId', 'locked', 'loginFailureCount', 'mfa', 'mofnPubKey'] as const
  return rows.every(
    (row) =>
      row.inconsistent.length === 0 && attributes.every((key) => row[key] === rows[0]?.[key]),
  )
}
