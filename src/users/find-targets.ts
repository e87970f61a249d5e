// Resolves the `--from`, `--to` and `--user` flags of the `users` commands to targets and a user.

import { LockstepCommand } from '../advice/command.js'
import { userFlagOf } from '../advice/user-steps.js'
import { LOCATIONS } from '../client-config/installation.js'
import { formatCluster, hasAddress, parseClusterRef } from '../clusters/cluster.js'
import { Listing, LockstepError, Message } from '../common/errors.js'
import { findUser, formatUser, type HsmUser, type HsmUserRef } from '../common/hsm-user.js'
import { looksLikeLocation } from '../common/ids.js'
import { formatList, nearest } from '../common/text.js'
import { capabilitiesOf } from '../hsm/capabilities.js'
import type { UserListing } from '../hsm/hsm-client.js'
import { similarUsers, targetIdsOf } from '../hsm/listed-users.js'
import type { Target } from '../hsm/target.js'
import type { OpenClones } from './clones.js'

const FROM_REMEDY = '--from must name a place that has the user, and --to one that needs it.'

/**
 * Returns the targets that a value of `--from` or `--to` names. The value is a Region or a cluster.
 * With CMU, it can also be an HSM or a server ID.
 * @throws {LockstepError} `USAGE` if no target matches
 */
export function findTargets(clones: OpenClones, name: string): Target[] {
  const { utility, targets } = clones
  const { title, target, hasServerIds } = capabilitiesOf(utility)
  if (hasServerIds && /^\d{1,4}$/.test(name)) return [findServer(clones, Number(name))]
  const place = parseClusterRef(name)?.clusterId ?? name
  const found = targets.filter(
    ({ id, clusterId, region, hsms }) =>
      [region, clusterId, id].some((one) => one === place) ||
      (target === 'HSM' && hsms.some((hsm) => hasAddress(hsm, name))),
  )
  if (found.length > 0) return found
  const shown = looksLikeLocation(name) ? name : 'that place'
  const [similar] = nearest(
    name,
    targets.map(({ region }) => region),
  )
  if (similar) throw new LockstepError('USAGE', `can't find ${shown}`, `Did you mean ${similar}?`)
  const names = `Name one of these: ${formatList(targets.map(({ id }) => id))}.`
  const remedy =
    target === 'HSM'
      ? {
          instruction: `${names} To see each HSM's ID and address:`,
          command: new LockstepCommand('clusters list', { verbose: true }),
        }
      : `${title} works on whole clusters, and has no server IDs or user IDs. ${names}`
  throw new LockstepError('USAGE', `can't find ${shown} among these ${target}s`, remedy)
}

/**
 * Finds the HSM that has this server ID in the host's client config. lockstep never numbers the
 * HSMs itself.
 */
function findServer({ utility, host, targets, command }: OpenClones, serverId: number): Target {
  const hostname = host.servers[serverId]
  const [found, ...others] = targets.filter(({ hsms }) =>
    hsms.some((hsm) => hasAddress(hsm, hostname ?? '')),
  )
  if (found !== undefined && others.length === 0) return found

  let reason = `Server IDs come from ${host.path}, which is missing or has no servers.`
  if (hostname !== undefined)
    reason = `${host.path} has ${hostname} for it, which isn't the address of one of these HSMs.`
  else if (host.servers.length > 0)
    reason = `The server IDs of ${host.path} go from 0 to ${host.servers.length - 1}.`
  throw new LockstepError(
    'USAGE',
    new Message(`can't tell which HSM is server ${serverId}`, reason),
    {
      instruction: `If you start ${capabilitiesOf(utility).title} with another file, put its path into ${LOCATIONS[utility].configVariable}. If you have no merged file yet, write one:`,
      command: command('config generate', { out: 'merged.cfg' }),
    },
  )
}

/**
 * Returns the first row that these targets have for a user.
 * @throws {LockstepError} `USER_NOT_FOUND`
 */
export function requireUser(listings: readonly UserListing[], user: HsmUserRef): HsmUser {
  const [row] = listings.flatMap(({ users }) => findUser(users, user) ?? [])
  if (row !== undefined) return row
  throw notFound(listings, user)
}

/**
 * Returns the first of these targets that has the user, with the user's row there.
 * @throws {LockstepError} `USER_NOT_FOUND`, `USER_NOT_ROTATABLE`
 */
export function findOrigin(
  listings: readonly UserListing[],
  user: HsmUserRef | number,
): { from: Target; row: HsmUser } {
  for (const { target, users } of listings) {
    const row =
      typeof user === 'number' ? users.find(({ userId }) => userId === user) : findUser(users, user)
    if (row === undefined) continue
    if (row.inconsistent.length === 0) return { from: target, row }
    throw new LockstepError(
      'USER_NOT_ROTATABLE',
      `${formatUser(row)} differs between the HSMs of ${formatCluster(target)}`,
      'Copy the user from another cluster.',
    )
  }
  if (typeof user === 'number') {
    const searched = formatList(targetIdsOf(listings))
    const hasIds = listings[0]?.users.some(({ userId }) => userId !== null)
    const names = listings[0]?.users.map(({ name, userId }) =>
      userId === null ? name : `${name} (ID ${userId})`,
    )
    const message = new Message(
      `found no user with the ID ${user} on ${searched}`,
      new Listing('The users there are', names ?? []),
    )
    throw new LockstepError(
      'USER_NOT_FOUND',
      message,
      hasIds ? FROM_REMEDY : 'CloudHSM CLI has no user IDs, so give the name.',
    )
  }
  throw notFound(listings, user).withRemedy(FROM_REMEDY)
}

function notFound(listings: readonly UserListing[], user: HsmUserRef): LockstepError {
  const withId = listings[0]?.users.find(({ userId }) => String(userId) === user.name)
  if (withId)
    return new LockstepError(
      'USAGE',
      "this command needs the user's name",
      `ID ${user.name} is ${userFlagOf(withId)} on ${listings[0]?.target.id}.`,
    )
  return new LockstepError(
    'USER_NOT_FOUND',
    `found no user ${formatUser(user)} on ${formatList(targetIdsOf(listings))}`,
    similarUsers(user, listings[0]?.users ?? []).join(' ') || null,
  )
}
