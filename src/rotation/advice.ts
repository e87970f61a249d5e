// The hints that several kinds of change share.

import type { Hint } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import { rerunHints } from '../common/operator.js'
import { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import { failoverHints } from '../regions/advice/next-steps.js'
import type { Status } from '../regions/status.js'
import type { Situation } from './situation.js'

/** A Region that doesn't answer, or whose cluster can't be changed. */
export interface UnusableRegion {
  readonly name: RegionName
  readonly isSilent: boolean
  /** Whether it's silent, or has no active HSM. */
  readonly mayBeLost: boolean
  /** The hints for going on without some of its HSMs, if only those are silent. */
  readonly skipHsmHints: readonly Hint[]
  /** What the change would do in the Regions that have no obstacle. */
  readonly others: 'none' | 'cold' | 'keep-running' | 'stop'
}

/** What a paused run knows beyond the state. */
export interface Pause {
  /** The Regions whose applications are stopped. */
  readonly stopped: readonly RegionName[]
  /** The Regions whose HSMs didn't all answer at the run's last contact with them. */
  readonly silent: readonly RegionName[]
}

/**
 * Returns the usual ways past an unusable Region. That Region may be down, so they offer `--skip` only
 * if the change would then stop no other Region.
 */
export function skipOrFailoverHints(situation: Situation, unusable: UnusableRegion): Hint[] {
  const { name, mayBeLost, skipHsmHints, others } = unusable
  return [
    ...skipHsmHints,
    ...(others === 'keep-running' ? skipRegionHints(situation, name) : []),
    ...(others !== 'none' && mayBeLost ? failoverHints(situation.family, [name]) : []),
  ]
}

export function skipRegionHints({ family }: Situation, region: RegionName): Hint[] {
  return rerunHints(family.operator, `To go on without ${region}`, `--skip ${region}`)
}

/** Returns the usual closing hints: those that follow from the state, such as `rotate resume`. */
export function usualClosingHints(
  situation: Situation,
  { next }: Status,
  pause: Pause | null,
): readonly Hint[] {
  if (pause === null) return next
  // If only the last logins have failed, the state shows nothing left to do.
  const steps = next.length > 0 ? next : checkHints(situation)
  return [...failoverHints(situation.family, pause.silent), ...steps]
}

export function checkHints({ family }: Situation): Hint[] {
  return ['To see whether every Region works:', family.commandLine('check')]
}

/**
 * Returns the hints for running a paused command again. It may stop Regions that work, so it has to
 * wait for the skipped ones. Meanwhile, a failover can start a Region that has stayed stopped.
 * @param again.verb the words before "again", such as `fail back`
 */
export function repeatHints(
  { family, request: { skip } }: Situation,
  { stopped, silent }: Pause,
  again: { verb: string; command: string; flags: readonly string[] },
): Hint[] {
  const andBack = skip.regions.length > 0 ? ` and can use ${formatList(skip.regions)}` : ''
  return [
    ...(silent.length > 0 ? failoverHints(family, [...skip.regions, ...silent]) : []),
    ...(stopped.length > 0 ? failoverHints(family, skip.regions) : []),
    `After you have fixed the cause${andBack}, ${again.verb} again:`,
    family.commandLine(again.command, ...again.flags, ...new Skip([], skip.hsms).flags),
  ]
}
