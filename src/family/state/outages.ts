// A failover is remembered as an open *outage* in the state of each remaining Region, until a failback
// ends it. The lost Regions can't be written, so they know nothing of it.

import type { RegionName } from '../../core/ids.js'
import { isoTime } from '../../core/io/clock.js'
import type { Outage, RegionState } from './document.js'

const KEPT_OUTAGES = 20

/** Who has begun or ended an outage, when and why. */
export type Attribution = Pick<Outage, 'at' | 'by' | 'reason'>

/** Returns a Region's last outage, or null if that has ended. */
export function openOutageOf({ outages }: RegionState): Outage | null {
  const last = outages.at(-1)
  return last?.ended === null ? last : null
}

/**
 * Returns the outage that says which Regions are lost, or null if the family isn't failed over. After
 * failovers in opposite directions, several are open, and the one that a person declared last holds.
 */
export function currentOutage(states: readonly RegionState[]): Outage | null {
  const open = states.flatMap((state) => openOutageOf(state) ?? [])
  return open.sort((a, b) => declaredAt(a) - declaredAt(b)).at(-1) ?? null
}

/** Returns a Region's open outage, after those that it has replaced. Empty if none is open. */
export function outagesSinceFailback(state: RegionState): Outage[] {
  const lastFailback = state.outages.findLastIndex(({ ended }) => ended?.kind === 'failback')
  return openOutageOf(state) ? state.outages.slice(lastFailback + 1) : []
}

/** Tells whether no failover or failback has come between two readings of an open outage. */
export function isSameOutage(a: Outage | null, b: Outage | null): boolean {
  return (a && declaredAt(a)) === (b && declaredAt(b))
}

/** Returns when a person last named an outage's Regions as lost, in milliseconds since 1970. */
function declaredAt({ at, repeatedAt }: Outage): number {
  return Date.parse(repeatedAt ?? at)
}

/** Records that exactly these Regions are lost. An open outage of other Regions ends. */
export function beginOutage(
  draft: RegionState,
  lost: readonly RegionName[],
  who: Attribution,
): void {
  const open = openOutageOf(draft)
  const at = dateAfter(open, who.at)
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
 * @param skipped the Regions that the failback has left out. They are the lost ones from now on.
 */
export function endOutage(
  draft: RegionState,
  current: Outage,
  skipped: readonly RegionName[],
  who: Attribution,
): void {
  const at = dateAfter(current, who.at)
  const open = openOutageOf(draft)
  // A write may be applied twice, and then finds the outage that it has begun itself.
  if (open?.at === at) return
  if (open)
    open.ended = hasLostExactly(open, current.lost)
      ? { ...who, kind: 'failback', at }
      : { kind: 'failover', at: isoTime(declaredAt(current)), by: current.by }
  if (skipped.length > 0) beginOutage(draft, skipped, { ...who, at })
}

/** Returns the time `at`, or a later one if this host's clock is behind that of an outage. */
function dateAfter(outage: Outage | null, at: string): string {
  return outage ? isoTime(Math.max(Date.parse(at), declaredAt(outage) + 1)) : at
}

/** Tells whether an outage calls these Regions lost, and no others. */
export function hasLostExactly({ lost }: Outage, regions: readonly RegionName[]): boolean {
  return [...lost, ...regions].every((one) => lost.includes(one) && regions.includes(one))
}
