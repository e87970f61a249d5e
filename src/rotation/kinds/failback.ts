// The change that `dr failback` makes: a repair of the Regions that have returned, and of those that
// are cold or down. Any other Region may have all the traffic, and is left alone even if it's behind.

import { LockstepError, Message } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { formatList } from '../../common/text.js'
import { CONDITIONS } from '../../regions/condition.js'
import { isUpToDate } from '../../regions/status.js'
import { desiredGeneration } from '../../state/history.js'
import type { ChangeKind } from '../change-kind.js'
import { hasStages, regionNames } from '../plan/stages.js'
import { failOverIfLost, familyStep } from '../remedies.js'
import type { ListedRegion } from '../situation.js'
import { conditionInChange, type Situation, storedHistory } from '../situation.js'
import { repairKind } from './repair.js'

/** @param to the Regions that have returned */
export function failbackKind(to: readonly RegionName[]): ChangeKind {
  const plain = repairKind()
  return {
    ...plain,
    name: 'failback',
    requireReady(situation, given) {
      plain.requireReady(situation, given)
      requireNoSplit(situation, to)
    },
    leavesAlone: (situation, listed) => isLeftAlone(situation, listed, to),
    remedyForUnusableRegion(situation, unusable) {
      const { name, isUnreachable } = unusable
      if (!isUnreachable || !to.includes(name)) return failOverIfLost(situation, unusable)
      return {
        instruction: `If ${name} isn't back yet, keep using the other Regions, and fail back when it answers.`,
      }
    },
    // `rotate resume` would also stop the Regions that have the traffic.
    toRepeat: { kind: 'failback', to },
  }
}

/** A Region that has returned, or is cold, is left alone only if it needs nothing. */
function isLeftAlone(
  situation: Situation,
  listed: ListedRegion,
  to: readonly RegionName[],
): boolean {
  const { family } = situation
  const { region, clusters } = listed
  const { isDown, needsRepair } = CONDITIONS[conditionInChange(situation, listed)]
  if (isDown) return false
  if (clusters.length > 0 && !to.includes(region.name)) return true
  return isUpToDate(family, region, storedHistory(situation)) && !needsRepair
}

/**
 * Throws if some Regions would be left on another password than the rest, in a family whose Regions
 * may all get their password from one place.
 */
function requireNoSplit(situation: Situation, to: readonly RegionName[]): void {
  const { family, regions } = situation
  if (hasStages(family.settings)) return
  const history = storedHistory(situation)
  const desired = desiredGeneration(history)?.id ?? null
  const behind = regions.filter(
    (one) => isLeftAlone(situation, one, to) && one.region.state.document.lastPublished !== desired,
  )
  if (behind.length === 0) return
  const names = formatList(regionNames(behind))
  throw new LockstepError(
    'UNFINISHED_CHANGE',
    new Message(
      `a failback would leave ${names} on another password than the rest`,
      `${family.settings.name} has neither "secret" nor "stages", so all its Regions must change together.`,
    ),
    familyStep(situation),
  )
}
