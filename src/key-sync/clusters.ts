// Opens the clusters of a `keys sync`. It logs in by the same rules as `check`: it takes no lease,
// stops if another run has one, and records each refused login.

import { LockstepError, settleAll } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { requireClones } from '../core/model/clones.js'
import { requireDistinctAddresses } from '../core/model/cluster.js'
import type { Credential } from '../core/model/password.js'
import type { Skip } from '../core/model/skip.js'
import type { FamilyContext } from '../family/context/family.js'
import { LoginGuard } from '../family/logins/login-guard.js'
import { readRegionsWaitingForLost } from '../family/regions/read-family.js'
import { publishedCredentials, type Region, type RegionsByName } from '../family/regions/region.js'
import { type ActiveClusterWithState, changeableClusters } from '../family/regions/targets.js'
import { watchForChange } from '../family/regions/watch.js'
import { credentialFor, verifiedCredentials } from '../family/secrets/credentials.js'
import type { FamilySettings } from '../family/settings/settings.js'
import type { RegionState } from '../family/state/document.js'
import { liveLease } from '../family/state/lease.js'
import { capabilitiesOf } from '../hsm/api/capabilities.js'
import { SessionPool } from '../hsm/api/session-pool.js'
import { nextStep } from '../next-step/next-step.js'

/** A running cluster, with the passwords of the family's users there. */
export interface ClusterWithCredentials extends ActiveClusterWithState {
  readonly credentials: readonly Credential[]
  /**
   * The credentials that the Region's applications get. With `alternate`, that leaves out the
   * inactive user.
   */
  readonly published: readonly Credential[]
}

/** The running clusters of a sync, and the means to log in there. */
export interface KeySyncContext {
  readonly clusters: readonly ClusterWithCredentials[]
  /** Whether the utility can list and copy keys, which CMU can't. */
  readonly hasKeyCommands: boolean
  readonly guard: LoginGuard
  /** Every Region that isn't skipped, for the family's next step. */
  readonly allRegions: RegionsByName
  /**
   * Checks that no other run has begun to change the family. Call this before each login and each
   * copy. `guard.listKeys` calls it by itself.
   * @throws {LockstepError} `IN_USE` if another run has taken a lease meanwhile
   */
  requireStillNotInUse(): Promise<void>
}

/**
 * Reads the family, and runs `work` on the running clusters of these Regions.
 * @throws {LockstepError} before any login, if one of the Regions is changing, in use or can't be
 *   read
 */
export async function withKeySyncContext<T>(
  family: FamilyContext,
  names: readonly RegionName[],
  skip: Skip,
  work: (context: KeySyncContext) => Promise<T>,
): Promise<T> {
  const allRegions = await readRegionsWaitingForLost(family, skip)
  const regions = names.map((name) => requireUsableRegion(family, allRegions, name, skip))
  const listedClusters = regions.flatMap(({ clusters }) => clusters)
  requireClones(listedClusters)
  requireDistinctAddresses(listedClusters)
  const client = await family.openClient(listedClusters)
  const clusters = regions.flatMap((region) =>
    changeableClusters(family.settings, region, client.utility, skip).map((cluster) =>
      withCredentials(family.settings, cluster, publishedCredentials(family.settings, region)),
    ),
  )
  // A refused login couldn't be recorded in a state that can't be written.
  await settleAll(clusters.map(({ state }) => state.requireWritable()))

  const sessions = new SessionPool(client, family.io)
  const states = new Set(clusters.map(({ state }) => state))
  const requireStillNotInUse = watchForChange(family, [...states])
  const guard = new LoginGuard(family, sessions, false, [], requireStillNotInUse)
  const hasKeyCommands = capabilitiesOf(client.utility).listsKeys
  try {
    return await work({ clusters, hasKeyCommands, guard, allRegions, requireStillNotInUse })
  } catch (error) {
    if (!(error instanceof LockstepError) || error.code !== 'LOGIN_REFUSED') throw error
    throw error.appendRemedy(nextStep(family, allRegions, skip))
  } finally {
    await sessions.close()
  }
}

/**
 * Returns a Region, and throws if it couldn't be read, has a damaged state, or is changing or in
 * use.
 */
function requireUsableRegion(
  family: FamilyContext,
  allRegions: RegionsByName,
  name: RegionName,
  skip: Skip,
): Region {
  const region = allRegions.get(name) as Region | LockstepError
  if (region instanceof LockstepError) throw region
  const damage = family.states.damageError(region.state)
  if (damage) throw damage
  const blocker = findConflictingChange(family, name, region.state.document)
  if (blocker) throw blocker.appendRemedy(nextStep(family, allRegions, skip))
  return region
}

/**
 * Returns an error if another run may change a password in a Region, or has left that unfinished.
 */
function findConflictingChange(
  { settings, clock }: FamilyContext,
  name: RegionName,
  state: RegionState,
): LockstepError | null {
  const lease = liveLease(state, clock.now())
  if (lease) return new LockstepError('IN_USE', `${settings.name} is in use by ${lease.holder}`)
  const message = `a password change is unfinished in ${name}`
  return state.changing && new LockstepError('UNFINISHED_CHANGE', message)
}

/**
 * Returns a cluster with the passwords of the family's crypto users. If the state has no verified
 * password for a user, it takes the published one, as `check` does.
 * @param preferred the passwords that this run has just set or tried there, which come before all
 *   others
 */
export function withCredentials(
  settings: FamilySettings,
  cluster: ActiveClusterWithState,
  published: readonly Credential[],
  preferred: readonly Credential[] = [],
): ClusterWithCredentials {
  const verified = verifiedCredentials(settings, cluster.state.document, cluster.clusterId)
  const candidates = [...preferred, ...verified, ...published]
  const owners = settings.users.filter(({ type }) => type === 'CU')
  return {
    ...cluster,
    published,
    credentials: owners.flatMap((user) => credentialFor([user], candidates) ?? []),
  }
}
