// What the choice of a family's next step goes by.

import { type CommandLine, type Hint, hasCode } from '../../common/errors.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import type { RegionName } from '../../common/ids.js'
import type { Skip } from '../../common/skip.js'
import type { OpenFamily } from '../../family/family.js'
import type { Generation } from '../../state/document.js'
import type { History } from '../../state/history.js'
import {
  historyOf,
  type Region,
  type RegionsByName,
  readableRegions,
  refusedLogins,
} from '../region.js'
import { describeFamily, type Status } from '../status.js'

/** What a command has found out beyond the family's states and secrets. */
export interface RunFacts {
  /** The Regions that have accepted their current password. */
  readonly working?: readonly RegionName[]
  /** The Regions in which that password was refused, or its user is locked or missing. */
  readonly refusing?: readonly RegionName[]
  /** The refused users for whom another password could be tried, since they aren't locked. By default all. */
  readonly testable?: readonly HsmUserRef[]
  /** The Regions that may be lost, since AWS or their HSMs didn't answer. */
  readonly silent?: readonly RegionName[]
  /** A user with a password that works, and that no generation has. */
  readonly unknownPasswordOf?: HsmUserRef
  /** The Regions that have keys which a cluster lacks, and which `keys sync` could copy or share. */
  readonly keySources?: readonly RegionName[]
  /** The advice of an error that would make any change fail. */
  readonly obstacleAdvice?: readonly Hint[] | undefined
  /** The advice of a finding that keeps the family from being ready, but not from working. */
  readonly notReadyAdvice?: readonly Hint[] | undefined
  /** Whether a change has just `ended`, has `failed`, or has `paused` because a person wanted that. */
  readonly change?: 'ended' | 'failed' | 'paused'
  /** The command that finishes a paused change, if that isn't a resume or a repair. */
  readonly rerun?: RerunCommand | null
  /** Set if a rotation is due, and a job may not begin it. */
  readonly isDue?: boolean
  /** Set if the screen is about something else, so that a rotation isn't worth a step. */
  readonly isAside?: boolean
  readonly failover?: EndedFailover
}

/** How a failover has ended, and the commands that may follow it. */
export interface EndedFailover {
  readonly isDone: boolean
  /** Whether a Region can't be repaired, because its state has no password to set. */
  readonly lacksPassword: boolean
  /** The Regions in which an alternating user can log in, but sees no key. */
  readonly keyless: readonly RegionName[]
  readonly lost: readonly RegionName[]
  /** The cold Regions that `again` would start, if the family has no other Region left. */
  readonly startable: readonly RegionName[]
  /** Builds the same failover, with more flags. */
  again(...flags: string[]): CommandLine
}

/** A command that sets a password, with what it would do. */
export interface SuggestedCommand {
  /** What to do and why, in whole sentences. */
  readonly advice: string
  /**
   * A command's name gets the family, the `flags` and the run's `--skip`. A whole `dr` command stays as
   * it is, and waits for no Region.
   */
  readonly command: string | CommandLine
  readonly flags?: readonly string[]
  /**
   * The generation that it sets, a `new` one, or one that a person has `typed`. It's `any` if lockstep
   * can't tell beforehand, or stops the applications whatever their password.
   */
  readonly sets: Generation | 'new' | 'typed' | 'any'
  /** The Regions that it changes, if not all of them. */
  readonly only?: readonly RegionName[]
  /** The Regions in which it sets a password only if a login fails there. */
  readonly ifRefused?: readonly RegionName[]
}

/** How to run a paused command again. By default, it sets the password of the last decision. */
export type RerunCommand = Omit<SuggestedCommand, 'sets'> & Partial<Pick<SuggestedCommand, 'sets'>>

/** The usual command, and one that a person may prefer because of something only they know. */
export interface Suggestion {
  readonly usual: SuggestedCommand
  readonly other?: SuggestedCommand | undefined
}

/** A family as a command has read it, together with that command's own facts. */
export interface StepInputs extends RunFacts {
  readonly family: OpenFamily
  readonly skip: Skip
  /** The Regions that could be read. */
  readonly regions: readonly Region[]
  readonly history: History
  readonly status: Omit<Status, 'next'>
  readonly working: readonly RegionName[]
  readonly refusing: readonly RegionName[]
  readonly silent: readonly RegionName[]
}

/** Adds to a command's facts what the states remember, and which Regions didn't answer. */
export function stepInputs(
  family: OpenFamily,
  allRegions: RegionsByName,
  skip: Skip,
  facts: RunFacts = {},
): StepInputs {
  const { working = [], refusing = [], silent = [] } = facts
  const regions = readableRegions(allRegions)
  const refused = regions.filter((region) => refusedLogins(family.settings, region).length > 0)
  const unanswered = [...allRegions.keys()].filter((name) =>
    hasCode(allRegions.get(name), 'AWS_UNREACHABLE'),
  )
  return {
    ...facts,
    family,
    skip,
    regions,
    history: historyOf(regions),
    status: describeFamily(family, allRegions),
    working,
    refusing: [...new Set([...refusing, ...refused.map(({ name }) => name)])],
    silent: [...new Set([...silent, ...unanswered])],
  }
}
