// A failover is remembered as an open *outage* in the state of each remaining Region, until a failback
// ends it. The lost Regions can't be written, so they know nothing of it.

import { isoTime } from '../common/clock.js'
import type { RegionName } from '../common/ids.js'
import type { Outage, RegionState } from './document.js'

const KEPT_OUTAGES = 20

/** Who has begun or ended an outage, when and why. */
export type Attribution = Pick<Outage, 'at' | 'by' | 'reason'>

/** Returns a Region's last outage, or null if that has ended. */
export function openOutage({ outages }: RegionState): Outage | null {
  const last = outages.at(-1)
  return last?.ended === null ? last : null
}

/**
 * Returns the outage that says which Regions are lost, or null if the family isn't failed over. After
 * failovers in opposite directions, several are open, and the one that a person declared last holds.
 */
export function currentOutage(states: readonly RegionState[]): Outage | null {
  const open = states.flatMap((state) => openOutage(state) ?? [])
  return open.sort((a, b) => declaredAt(a) - declaredAt(b)).at(-1) ?? null
}

/** Returns when a person last named an outage's Regions as lost, in milliseconds since 1970. */
export function declaredAt({ at, repeatedAt }: Outage): number {
  return Date.parse(repeatedAt ?? at)
}

/** Records that exactly these Regions are lost. An open outage of other Regions ends. */
export function beginOutage(
  draft: RegionState,
  lost: readonly RegionName[],
  who: Attribution,
): void {
  const open = openOutage(draft)
  // It's dated after the open one, even if this host's clock is behind.
  const at = open ? isoTime(Math.max(Date.parse(who.at), declaredAt(open) + 1)) : who.at
  if (open && hasLostExactly(open, lost)) {
    open.repeatedAt = at
    return
  }
  if (open) open.ended = { ...who, kind: 'failover', at }
  const outage = { ...who, at, lost: [...new Set(lost)], ended: null }
  draft.outages = [...draft.outages, outage].slice(-KEPT_OUTAGES)
}

/**
 * Ends a Region's open outage at a failback. A returning Region may still have an earlier one, which
 * the `current` outage has replaced while that Region was lost.
 */
export function endOutage(draft: RegionState, current: Outage, who: Attribution): void {
  const open = openOutage(draft)
  if (open === null) return
  open.ended = hasLostExactly(open, current.lost)
    ? { ...who, kind: 'failback' }
    : { kind: 'failover', at: isoTime(declaredAt(current)), by: current.by }
}

/** Tells whether an outage calls these Regions lost, and no others. */
export function hasLostExactly({ lost }: Outage, regions: readonly RegionName[]): boolean {
  return [...lost, ...regions].every((one) => lost.includes(one) && regions.includes(one))
}
