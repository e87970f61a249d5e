// Predicts what `HsmWriter` will send, so that the plan can show it. Nothing here steers the run:
// the writer decides for each target, from the HSMs' answers at that time. Keep the two in step.

import { findUser, type HsmUserRef } from '../../core/model/hsm-user.js'
import { isStopped } from '../../family/regions/condition.js'
import { publishedCredentials } from '../../family/regions/region.js'
import { includesCredentials } from '../../family/secrets/credentials.js'
import { capabilitiesOf } from '../../hsm/api/capabilities.js'
import type { UserListing } from '../../hsm/api/hsm-client.js'
import { canSyncUser } from '../../hsm/users/copy-rules.js'
import { rulesOf } from '../model/change-rules.js'
import type { MissingUserNote } from '../model/plan-note.js'
import type { Plan, RegionPlan } from './plan.js'

/** Predicts which of the utility's commands `HsmWriter` will use in a Region. */
export function predictCommands(plan: Plan, regionPlan: RegionPlan, isFirst: boolean): string[] {
  const { settings } = plan.family
  const { region, listings, plannedCredentials } = regionPlan
  if (listings.length === 0 || plan.kind.needsOnlyRestart(plan, regionPlan, plannedCredentials))
    return []
  const { commands, copyReplacesPassword } = capabilitiesOf(plan.sessions.client.utility)
  const { setPassword, copyUser } = commands
  if (!copyReplacesPassword) return [setPassword]
  const isKept = includesCredentials(publishedCredentials(settings, region), plannedCredentials)
  if (isKept && !isStopped(regionPlan)) return [`${setPassword} where needed`]
  if (hasQuorum(regionPlan) || rulesOf(plan.kind).subject === 'admins') return [setPassword]
  if (!isFirst) return [copyUser]
  return listings.length > 1 ? [setPassword, copyUser] : [setPassword]
}

/**
 * Predicts whether `HsmWriter` copies or creates a missing user, and what becomes of its keys.
 * @param lacking the listings of the Region's targets that lack the user
 */
export function predictUserCreation(
  plan: Plan,
  regionPlan: RegionPlan,
  user: HsmUserRef,
  lacking: readonly UserListing[],
): MissingUserNote['action'] {
  if (user.type !== 'CU') return 'create-admin'
  const sources = plan.regions
    .flatMap(({ listings }) => listings)
    .filter((source) => {
      const row = findUser(source.users, user)
      return row !== undefined && lacking.every(({ users }) => canSyncUser(row, users))
    })
  if (sources.length === 0 || hasQuorum(regionPlan)) return 'create-without-keys'
  const clusters = sources.map(({ target }) => target.clusterId)
  const hasLocalSource = lacking.every(({ target }) => clusters.includes(target.clusterId))
  return hasLocalSource ? 'copy' : 'create-risking-keys'
}

function hasQuorum({ listings }: RegionPlan): boolean {
  return listings.some(({ requiredSigners }) =>
    requiredSigners.some(({ kind }) => kind === 'quorum'),
  )
}
