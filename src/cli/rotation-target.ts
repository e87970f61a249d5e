import { installedConfig } from '../adapters/utilities/installed-config.js'
import { refOf } from '../domain/cluster.js'
import { newConfig } from '../domain/config-files.js'
import { usageError } from '../domain/errors.js'
import type { HsmUserRef } from '../domain/hsm-user.js'
import { sameUser, userKey } from '../domain/hsm-user.js'
import { parseUserRef } from '../domain/hsm-user-text.js'
import { descentsOf } from '../domain/lineage.js'
import { mergedRoster } from '../domain/merged-roster.js'
import type { DiscoveryScope } from '../domain/ports.js'
import type { RotationFacts } from '../domain/rotation/journal-entry.js'
import type { PlanFile } from '../domain/rotation/plan-file.js'
import type { Settings } from '../domain/settings.js'
import { chooseUtility, type UtilityChoice } from '../domain/utility/utility.js'
import { type ClusterChoiceRequest, checkClusterRefs, chooseClusters } from '../use-cases/choose-clusters.js'
import { knownFamilies } from '../use-cases/known-members.js'
import { type LeavingOut, splitLeftOut } from '../use-cases/lost-clusters.js'
import type { ChosenForRotation } from '../use-cases/rotation/open/plan.js'
import { scopeForClusters } from '../use-cases/scope-for-clusters.js'
import type { Wiring } from '../wiring.js'
import { discoveryScope } from './discovery-scope.js'
import type { FlagValues, SomeFlagValues } from './options/flags.js'
import { requireFlag } from './options/required.js'
import { parseClusterRef } from './options/values.js'
import { clustersOf } from './which-rotation.js'

/** Flags that say what a rotation is about, as oclif hands them over. */
export type TargetFlagValues = FlagValues<'CLUSTERS' | 'AWS' | 'user'> &
  SomeFlagValues<'leave-out' | 'reason' | 'allow-unreachable'>

/** What the flags name, checked before anything is asked. */
export interface RotationTarget {
  readonly request: ClusterChoiceRequest
  readonly leavingOut: Pick<LeavingOut, 'reason' | 'isForHsms' | 'planned'>
  readonly users: readonly HsmUserRef[]
  readonly scope: DiscoveryScope
  readonly utility: UtilityChoice
}

/** The clusters as AWS reports them now, and the configuration to reach them by. */
export interface FoundTarget {
  readonly chosen: ChosenForRotation
  /** The utility's configuration that lists every HSM of the rotation. */
  readonly config: RotationFacts['config']
  readonly warnings: readonly string[]
}

/**
 * Reads what the rotation is about from flags, or from a plan file in their place.
 * @param wholeFamily whether every known member of the family has to be named or left out
 * @param family a cluster that it lists has to catch up if it is left out
 * @throws {OperatorError} exit 2
 */
export const readTarget = async (
  flags: TargetFlagValues,
  file: PlanFile | null,
  wiring: Wiring,
  { wholeFamily = true, family = null }: { wholeFamily?: boolean; family?: Settings | null } = {},
): Promise<RotationTarget> => {
  const plan = file?.plan ?? null
  const planned = file?.lost ?? []
  const request: ClusterChoiceRequest = {
    source: plan === null ? parseClusterRef(requireFlag(flags.source, '--source', EXAMPLE)) : refOf(plan.source),
    destinations: plan?.destinations.map(refOf) ?? (flags.destination ?? []).map(parseClusterRef),
    leaveOut:
      plan === null
        ? (flags['leave-out'] ?? []).map(parseClusterRef)
        : [...plan.leftOut.map(refOf), ...planned.map(refOf)],
    waiveCloneProof: false,
    requireFamilyNamed: wholeFamily,
    lostIsDebt: wholeFamily,
    isPlanned: plan !== null,
    knownBefore: family === null ? [] : clustersOf(family),
  }
  checkClusterRefs(request)
  const isForHsms = (flags['allow-unreachable'] ?? []).length > 0
  const users = plan?.users.map(({ type, name }) => ({ type, name })) ?? (flags.user ?? []).map(parseUserRef)
  if (users.length === 0) throw usageError('FLAG_MISSING', '--user is missing', ['--user CU:app_crypto'])
  for (const [index, user] of users.entries()) {
    if (users.findIndex((candidate) => sameUser(candidate, user)) === index) continue
    throw usageError('USER_TWICE', `--user names ${userKey(user)} twice`, [
      'name each user once: case and the spelling of the type make no difference',
    ])
  }
  const scope = scopeForClusters(await discoveryScope(flags, wiring), [
    request.source,
    ...request.destinations,
    ...request.leaveOut,
  ])
  const leavingOut = { reason: flags.reason ?? null, isForHsms, planned }
  return { request, leavingOut, users, scope, utility: plan?.utility ?? flags.utility }
}

/** Asks AWS, proves the clone family and settles the roster. */
export const findTarget = async (
  { request, leavingOut, scope, utility: asked }: RotationTarget,
  wiring: Wiring,
): Promise<FoundTarget> => {
  const discovery = await (await wiring.clusterSource()).discover(scope)
  const known = await knownFamilies(await wiring.journals())
  const choice = chooseClusters(discovery, { ...request, knownFamilies: known })
  const { source, destinations, family, unseenRegions } = choice
  const { leftOut, lost } = splitLeftOut(choice, {
    ...leavingOut,
    owed: request.knownBefore ?? [],
    isPlanned: request.isPlanned ?? false,
  })
  const { utility, warnings } = chooseUtility(asked, [source, ...destinations])
  const merged = mergedRoster({ source, destinations })
  const taking = [source, ...destinations].map(({ clusterId }) => clusterId)
  const lineage = descentsOf(discovery, taking)
  return {
    chosen: { source, destinations, leftOut, lost, unseenRegions, family, roster: merged.roster, lineage },
    config: newConfig({ source, destinations }, (await installedConfig(utility)) ?? { utility }),
    warnings: [...choice.warnings, ...warnings],
  }
}

const EXAMPLE = '--source us-east-1/cluster-aaaaaaaaaaa'
