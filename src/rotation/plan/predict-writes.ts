// Predicts what `HsmWriter` will send, so that the plan can show it. Nothing here steers the run:
// the writer decides for each target, from the HSMs' answers at that time. Keep the two in step.

import type { ClusterId } from '../../core/ids.js'
import { findUser, type HsmUserRef, sameUser } from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import { hasRefused } from '../../family/logins/login.js'
import { isStopped } from '../../family/regions/condition.js'
import { publishedCredentials } from '../../family/regions/region.js'
import {
  credentialsOf,
  includesCredential,
  includesCredentials,
} from '../../family/secrets/credentials.js'
import { desiredGeneration, isUnfinished } from '../../family/state/history.js'
import { capabilitiesOf } from '../../hsm/api/capabilities.js'
import { canLogIn } from '../../hsm/users/listed-users.js'
import { storedHistory } from '../model/change-context.js'
import { rulesOf } from '../model/change-rules.js'
import type { MissingUserNote } from '../model/plan-note.js'
import {
  canCopyUser,
  chooseRestoreSources,
  hadVerifiedUser,
  hasQuorum,
  type RestoreSource,
} from './lost-users.js'
import { expectedStages, type Plan, type RegionPlan, type TargetPlan } from './plan.js'

/** Predicts which of the utility's commands `HsmWriter` will use in a Region. */
export function predictCommands(plan: Plan, regionPlan: RegionPlan): string[] {
  const { listings, plannedCredentials, expectedCredentials } = regionPlan
  if (listings.length === 0 || plan.kind.needsOnlyRestart(plan, regionPlan, plannedCredentials))
    return []
  const { commands, copyReplacesPassword } = capabilitiesOf(plan.sessions.client.utility)
  const { setPassword, copyUser } = commands
  if (!copyReplacesPassword) return [setPassword]
  const sources = predictRestoreSources(plan)
  const isRestored = ({ clusters }: RegionPlan) =>
    clusters.some(({ clusterId }) => sources.has(clusterId))
  if (isRestored(regionPlan)) return [copyUser, setPassword]
  const isKept = includesCredentials(expectedCredentials, plannedCredentials)
  if (isKept && !isStopped(regionPlan)) return [`${setPassword} where needed`]
  if (hasQuorum(listings) || rulesOf(plan.kind).subject === 'admins') return [setPassword]
  const first = expectedStages(plan)
    .flat()
    .find((candidate) => !isRestored(candidate))
  if (regionPlan !== first) return [copyUser]
  return listings.length > 1 ? [setPassword, copyUser] : [setPassword]
}

/**
 * Predicts whether `HsmWriter` copies or creates a missing user, and what becomes of its keys.
 * @param lacking the listings of the cluster's targets that lack the user
 */
export function predictUserCreation(
  plan: Plan,
  clusterId: ClusterId,
  user: HsmUserRef,
  lacking: readonly TargetPlan[],
): MissingUserNote['action'] {
  function isRestoredBy(sources: ReadonlyMap<ClusterId, RestoreSource>): boolean {
    return sources.get(clusterId)?.users.some((other) => sameUser(other, user)) ?? false
  }

  if (user.type !== 'CU' || beginsAlternating(plan, user)) return 'create'
  const hasLocalSource = plan.regions
    .flatMap(({ listings }) => listings)
    .some((from) => from.target.clusterId === clusterId && canCopyUser(user, from, lacking))
  if (hasLocalSource) return 'copy'
  if (isRestoredBy(predictRestoreSources(plan))) return 'copy-from-clone'
  // A repair would also finish an unfinished change, which this plan may be meant to replace.
  const isSettled = !plan.regions.some(({ region }) => isUnfinished(region.state.document))
  const desired = credentialsOf(plan.family.settings, desiredGeneration(storedHistory(plan)))
  const wouldRepairCopy = isSettled && isRestoredBy(predictRestoreSources(plan, desired))
  return wouldRepairCopy ? 'create-risking-keys' : 'create-without-keys'
}

/** Tells whether a rotation creates the second alternating user, which no cluster has ever had. */
function beginsAlternating({ family, kind, regions }: Plan, user: HsmUserRef): boolean {
  const { alternate, users } = family.settings
  if (!alternate || rulesOf(kind).password !== 'new' || sameUser(user, users[0])) return false
  return regions.every(({ region, listings }) =>
    listings.every(
      (listing) =>
        !findUser(listing.users, user) &&
        !hadVerifiedUser(region.state.document, listing.target.clusterId, user),
    ),
  )
}

/**
 * Predicts which clusters get a lost user back from a clone. A plan doesn't log in, so it expects an
 * HSM to accept its applications' password unless something is known against that.
 * @param credentials the passwords to assume instead of the plan's
 */
function predictRestoreSources(
  plan: Plan,
  credentials?: readonly Credential[],
): Map<ClusterId, RestoreSource> {
  function probablyAccepts(listing: TargetPlan, credential: Credential): boolean {
    const regionPlan = plan.regions.find(({ listings }) => listings.includes(listing))
    if (regionPlan === undefined || isStopped(regionPlan)) return false
    const published = publishedCredentials(plan.family.settings, regionPlan.region)
    return (
      includesCredential([...published, ...plan.placeholders.current], credential) &&
      canLogIn(listing, credential.user) &&
      !hasRefused(listing.cluster, credential, listing.target)
    )
  }

  const stages = expectedStages(plan).map((stage) =>
    stage.map((regionPlan) => ({
      ...regionPlan,
      credentials: credentials ?? regionPlan.plannedCredentials,
    })),
  )
  return chooseRestoreSources(plan, stages, probablyAccepts)
}
