// Resolves the `--from`, `--to` and `--user` flags of the `users` commands to targets and a user.

import { LockstepError, Message } from '../core/errors/errors.js'
import { looksLikeLocation } from '../core/ids.js'
import { formatCluster, hasAddress, parseClusterRef } from '../core/model/cluster.js'
import { findUser, formatUser, type HsmUser, type HsmUserRef } from '../core/model/hsm-user.js'
import { ExternalCommand } from '../core/steps/command.js'
import { formatList, shortenList } from '../core/text/format.js'
import { capabilitiesOf } from '../hsm/api/capabilities.js'
import type { UserListing } from '../hsm/api/hsm-client.js'
import type { Target } from '../hsm/api/target.js'
import { UTILITY_LOCATIONS } from '../hsm/client-config/installation.js'
import { suggestSimilarUsers, targetIdsOf } from '../hsm/users/listed-users.js'
import type { ClonesContext } from './clones.js'

const FROM_REMEDY = '--from must name a place that has the user, and --to one that needs it.'

/**
 * Returns the targets that a value of `--from` or `--to` names. The value is a Region or a cluster.
 * With CMU, it can also be an HSM or a server ID.
 * @throws {LockstepError} `USAGE` if no target matches
 */
export function findTargets(clones: ClonesContext, name: string): Target[] {
  const { utility, targets } = clones
  const { target, hasServerIds } = capabilitiesOf(utility)
  if (hasServerIds && /^\d{1,4}$/.test(name)) return [findServer(clones, Number(name))]
  const place = parseClusterRef(name)?.clusterId ?? name
  const matches = targets.filter(
    ({ id, clusterId, region, hsms }) =>
      [region, clusterId, id].some((alias) => alias === place) ||
      (target === 'HSM' && hsms.some((hsm) => hasAddress(hsm, name))),
  )
  if (matches.length > 0) return matches
  const shownName = looksLikeLocation(name) ? name : 'the value of --from or --to'
  const places = new Set([...targets.map(({ region }) => region), ...targets.map(({ id }) => id)])
  throw new LockstepError(
    'USAGE',
    `can't find ${shownName} among these ${target}s`,
    `Name one of these: ${formatList([...places], 'or')}.`,
  )
}

/**
 * Finds the HSM that has this server ID in the host's client config. lockstep never numbers the
 * HSMs itself.
 */
function findServer({ utility, host, targets, command }: ClonesContext, serverId: number): Target {
  const hostname = host.servers[serverId]
  const [found, ...others] = targets.filter(({ hsms }) =>
    hsms.some((hsm) => hasAddress(hsm, hostname ?? '')),
  )
  if (found !== undefined && others.length === 0) return found

  const reason = `Server IDs come from ${host.path}, which is missing, or doesn't give that ID to one of these HSMs.`
  throw new LockstepError(
    'USAGE',
    new Message(`can't tell which HSM is server ${serverId}`, reason),
    {
      instruction: `If you start ${capabilitiesOf(utility).title} with another file, run this with its path in place of FILE:`,
      command: ExternalCommand.of(`export ${UTILITY_LOCATIONS[utility].configVariable}=FILE`),
      alternative: {
        instruction: 'If you have no merged file yet, write one:',
        command: command('config generate', { out: 'merged.cfg' }),
      },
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
  throw userNotFoundError(listings, user)
}

/**
 * Returns the first of these targets that has the user, with the user's row there.
 * @throws {LockstepError} `USER_NOT_FOUND`, `USER_NOT_ROTATABLE`
 */
export function findSyncSource(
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
  throw userNotFoundError(listings, user).appendRemedy(FROM_REMEDY)
}

function userNotFoundError(
  listings: readonly UserListing[],
  user: HsmUserRef | number,
): LockstepError {
  const searched = shortenList(targetIdsOf(listings))
  if (typeof user === 'number')
    return new LockstepError(
      'USER_NOT_FOUND',
      `found no user with the ID ${user} on ${searched}`,
      "Give the user's name instead.",
    )
  return new LockstepError(
    'USER_NOT_FOUND',
    `found no user ${formatUser(user)} on ${searched}`,
    suggestSimilarUsers(user, listings[0]?.users ?? []).join(' ') || null,
  )
}
