// Keeps a copy of lockstep.yaml, with other clusters, from overwriting the original's state or secret.
// Clones share their certificate and their passwords, so neither of those tells the two apart.

import { LockstepError, Message } from '../../core/errors/errors.js'
import { confirmInteractively } from '../../core/io/io.js'
import { type Cluster, formatCluster } from '../../core/model/cluster.js'
import { capitalize, formatList } from '../../core/text/format.js'
import type { ClusterSettings } from '../../family/settings/settings.js'
import { wasAnyOpen } from '../../family/state/outages.js'
import { type ChangeContext, storedHistory } from '../model/change-context.js'
import { findUnlistedClones } from './unlisted-clones.js'

/**
 * Asks a person before a family that no state has verified overwrites what may belong to an unlisted
 * clone. `--yes` doesn't answer that.
 * @throws {LockstepError} `APPROVAL_NEEDED` if the answer is no, or there is no terminal
 */
export async function requireNoOtherOwner(context: ChangeContext): Promise<void> {
  const { settings, io } = context.family
  if (settings.members.some((member) => isEstablished(context, member))) return
  const hasHistory = storedHistory(context).decisions.length > 0
  const owners = await (hasHistory ? findOwnersOfState(context) : findOwnersOfSecret(context))
  if (owners.length === 0) return

  const key = hasHistory ? settings.stateName : settings.publishesTo
  const doubt = `the "${key}" of ${settings.name} may be another family's`
  const risk = `It seems to belong to ${formatList(owners.map(formatCluster))}, which this lockstep.yaml doesn't list. Overwriting it could lock out those who use it.`
  if (await confirmInteractively(io, `${capitalize(doubt)}. ${risk} Overwrite it?`)) return
  throw new LockstepError(
    'APPROVAL_NEEDED',
    new Message(doubt, risk),
    'If you have copied lockstep.yaml, give the copy its own states and secrets. Otherwise run lockstep by hand in a terminal, and answer its question.',
  )
}

/** Returns the running, unlisted clones that a state has verified. */
async function findOwnersOfState(context: ChangeContext): Promise<Cluster[]> {
  return (await findUnlistedClones(context)).filter((clone) => isVerified(context, clone))
}

/** Returns the running, unlisted clones that are older than the family's, if a secret is in use. */
async function findOwnersOfSecret(context: ChangeContext): Promise<Cluster[]> {
  const regions = context.regions.map(({ region }) => region)
  if (!regions.some(({ secrets }) => secrets.some(({ credential }) => credential))) return []
  const own = regions.flatMap(({ clusters }) => clusters)
  return (await findUnlistedClones(context)).filter(({ createdAt }) =>
    own.every((cluster) => createdAt && cluster.createdAt && createdAt < cluster.createdAt),
  )
}

/**
 * Tells whether a state has verified a cluster as its own. A failover asks nothing, so what was verified
 * in an outage counts only in a state that knows no unlisted cluster.
 */
function isEstablished(
  { family, regions }: ChangeContext,
  { clusterId }: ClusterSettings,
): boolean {
  const listed: string[] = family.settings.members.map((member) => member.clusterId)
  return regions.some(({ region }) => {
    const { clusters, outages } = region.state.document
    const verifiedAt = clusters[clusterId]?.verifiedAt
    const knowsUnlisted = Object.keys(clusters).some((id) => !listed.includes(id))
    return verifiedAt && !(knowsUnlisted && wasAnyOpen(outages, verifiedAt))
  })
}

function isVerified(
  { regions }: ChangeContext,
  { clusterId }: Pick<Cluster, 'clusterId'>,
): boolean {
  return regions.some(({ region }) => region.state.document.clusters[clusterId]?.verifiedAt)
}
