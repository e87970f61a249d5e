// Decides whether a step may suggest `dr failover --all --lost`. That command gives every family the
// same list of lost Regions. So it would bring back a Region that only some families have lost, or
// take one away from a family that still uses it.

import type { RegionName } from '../../core/ids.js'
import { type FlagsOf, LockstepCommand } from '../../core/steps/command.js'
import type { FamilySettings } from '../settings/settings.js'
import { currentOutage } from '../state/outages.js'
import type { FamilyStates } from './states.js'

/** The parts of a `FamilyContext` that tell which Regions it has lost. */
interface Family {
  readonly settings: FamilySettings
  readonly states: FamilyStates
}

/** Keeps track of which Regions each family of one command has lost. */
export class LostRegionTracker {
  /** For each family, the Regions that its steps name as lost, although no state may say so yet. */
  readonly #suggested = new Map<Family, readonly RegionName[]>()

  /** Adds a family to those that are compared. */
  add(family: Family): void {
    this.#suggested.set(family, [])
  }

  /**
   * Builds a failover of all families, which is printed as one of only this family if they have
   * lost different Regions. That is decided so late because families are read side by side, and
   * each chooses its step before it knows of the others.
   */
  suggestFailover(family: Family, flags: FlagsOf<'dr failover'>): LockstepCommand<'dr failover'> {
    const lost = ownRegions(family, flags.lost)
    this.#suggested.set(family, lost)
    const ownFlags = { ...flags, all: false, lost, start: ownRegions(family, flags.start) }
    const forFamily = new LockstepCommand('dr failover', ownFlags, [family.settings.name])
    return new LockstepCommand('dr failover', flags, [], () => (this.differ() ? forFamily : null))
  }

  /**
   * Tells whether the families have lost different Regions, as far as the command has read them. A
   * family that has lost none counts only if it uses a Region from which another has failed over.
   * Otherwise the loss may not concern it, or it hasn't noticed it yet.
   */
  differ(): boolean {
    const failedOverFrom = [...new Set([...this.#suggested.keys()].flatMap(recordedAsLost))]
    const lists = [...this.#suggested].flatMap(([family, suggested]) => {
      const lost = ownRegions(family, [...recordedAsLost(family), ...suggested])
      const wasRead = family.states.lastSeen().length > 0
      const usesLostRegion = wasRead && ownRegions(family, failedOverFrom).length > 0
      return lost.length > 0 || usesLostRegion ? [lost.sort().join()] : []
    })
    return new Set(lists).size > 1
  }
}

function recordedAsLost({ states }: Family): readonly RegionName[] {
  return currentOutage(states.lastSeen())?.lost ?? []
}

/** Returns those of a family's Regions that a flag's value names. */
function ownRegions({ settings }: Family, value: FlagsOf<'dr failover'>['lost']): RegionName[] {
  const names = [value].flat()
  return settings.regions.filter((region) => names.includes(region))
}
