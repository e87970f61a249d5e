import { LockstepError } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import { formatList } from '../../core/text/format.js'
import {
  CONDITIONS,
  isRefusing,
  isStopped,
  isStoppedOrOwesAfterChange,
} from '../../family/regions/condition.js'
import { publishedCredentials } from '../../family/regions/region.js'
import { hasAllCredentials } from '../../family/secrets/credentials.js'
import type { FamilySettings } from '../../family/settings/settings.js'
import { rulesOfLastDecision } from '../../family/state/decisions.js'
import type { History } from '../../family/state/history.js'
import type { ChangeRequest } from '../model/change.js'
import type { ChangeScope, RegionWithUsers } from '../model/change-context.js'
import { conditionInChange } from '../model/change-context.js'
import type { ChangeKind } from '../model/change-kind.js'
import { rulesOf } from '../model/change-rules.js'

/**
 * Divides the Regions of a change into stages, which are groups that change together, and orders
 * the stages. Regions that are stopped already come first, then those that owe `after-change`, and
 * then those that are changing or refuse their password. That way no working Region is stopped
 * while a broken one waits.
 *
 * A returning Region needs the keys of all others before it starts, and those can't be listed where
 * no login works. So a failback begins with the other Regions that are down, continues with the
 * returning ones that are down, and ends with the rest.
 */
export function stagesOf<T extends RegionWithUsers>(
  scope: ChangeScope,
  kind: ChangeKind,
  regions: readonly T[],
): T[][] {
  function isUrgent(listedRegion: T): boolean {
    return (
      listedRegion.region.state.document.changing !== null ||
      isRefusing(conditionInChange(scope, listedRegion))
    )
  }

  const { settings } = scope.family
  if (regions.length === 0) return []
  const returning = regions.filter(({ region }) => kind.rejoin?.returning.includes(region.name))
  const otherRegions = regions.filter((listedRegion) => !returning.includes(listedRegion))
  if (rulesOf(kind).rollout === 'all-at-once' || !hasStages(settings))
    return [[...otherRegions, ...returning]]
  if (returning.length > 0) {
    const isDown = (listedRegion: T) => lacksWorkingLogin(scope, listedRegion)
    const inUsualOrder = (subset: T[]) => stagesOf(scope, { ...kind, rejoin: null }, subset)
    return [
      ...inUsualOrder(otherRegions.filter(isDown)),
      returning.filter(isDown),
      ...inUsualOrder(regions.filter((listedRegion) => !isDown(listedRegion))),
    ].filter((stage) => stage.length > 0)
  }
  const usual = usualStages(settings, regions).map((stage) =>
    stage.filter((listedRegion) => !isStopped(listedRegion)),
  )
  return [
    regions.filter(isStopped),
    ...usual.map((stage) => stage.filter(isStoppedOrOwesAfterChange)),
    ...usual.map((stage) =>
      stage.filter(
        (listedRegion) => isUrgent(listedRegion) && !isStoppedOrOwesAfterChange(listedRegion),
      ),
    ),
    ...usual.map((stage) => stage.filter((listedRegion) => !isUrgent(listedRegion))),
  ].filter((stage) => stage.length > 0)
}

/** Tells whether a Region is down, or has HSMs for which it has never published a password. */
export function lacksWorkingLogin(scope: ChangeScope, listedRegion: RegionWithUsers): boolean {
  const { settings } = scope.family
  const published = publishedCredentials(settings, listedRegion.region)
  const isUnknown = listedRegion.clusters.length > 0 && !hasAllCredentials(settings, published)
  return isUnknown || CONDITIONS[conditionInChange(scope, listedRegion)].isDown
}

/**
 * Checks that `--pause-before`, if it's given, names a Region after the first stage.
 * @throws {LockstepError} `USAGE`
 */
export function requirePausable(
  settings: FamilySettings,
  { pauseBefore }: ChangeRequest,
  stages: readonly (readonly RegionWithUsers[])[],
): void {
  const [first = [], ...later] = stages.map(regionNames)
  if (pauseBefore === undefined || later.flat().includes(pauseBefore)) return
  const fault = first.includes(pauseBefore) ? 'is in the first stage' : "isn't part of this change"
  const hint =
    later.length > 0
      ? `You can pause before ${formatList(later.flat(), 'or')}.`
      : 'This change has only one stage.'
  throw new LockstepError(
    'USAGE',
    `can't pause before ${pauseBefore}, which ${fault}`,
    `${hint} To choose the order of the Regions, set "stages" for ${settings.name} in lockstep.yaml. A Region that is stopped or refuses its password always comes first.`,
  )
}

/** Returns the Regions' names for a list of their plans or goals, in the same order. */
export function regionNames(stage: readonly Pick<RegionWithUsers, 'region'>[]): RegionName[] {
  return stage.map(({ region }) => region.name)
}

/** Returns the plan or goal of a cluster's Region, from among those of a change. */
export function forRegionOf<T extends RegionWithUsers>(
  regions: readonly T[],
  cluster: { readonly region: RegionName },
): T {
  const found = regions.find(({ region }) => region.name === cluster.region)
  if (found === undefined) throw new Error(`${cluster.region} isn't part of this change`)
  return found
}

/**
 * Tells whether the Regions change one stage at a time. Without `secret`, all Regions may get their
 * password from one place, so they change together unless `stages` is set.
 */
export function hasStages({ secret, stages }: FamilySettings): boolean {
  return secret !== undefined || stages !== undefined
}

/**
 * Returns the stages in their normal order: those of lockstep.yaml, then one for each other Region
 * with HSMs, and last one for all remaining cold Regions.
 */
function usualStages<T extends RegionWithUsers>(
  { stages = [] }: FamilySettings,
  regions: readonly T[],
): T[][] {
  const configuredStages = stages.map((names) =>
    regions.filter(({ region }) => names.includes(region.name)),
  )
  const otherRegions = regions.filter(
    (listedRegion) => !configuredStages.flat().includes(listedRegion),
  )
  return [
    ...configuredStages,
    ...otherRegions
      .filter(({ clusters }) => clusters.length > 0)
      .map((listedRegion) => [listedRegion]),
    otherRegions.filter(({ clusters }) => clusters.length === 0),
  ]
}

/**
 * Returns how many milliseconds a change waits after a stage, given the history that it has chosen.
 */
export function bakeTimeOf(settings: FamilySettings, kind: ChangeKind, history: History): number {
  const bakes = rulesOf(kind).rollout === 'staged-with-bake' && rulesOfLastDecision(history).bakes
  return bakes ? settings.bakeTimeMs : 0
}
