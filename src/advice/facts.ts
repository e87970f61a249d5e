// What the choice of a family's next step goes by.

import { hasCode } from '../common/errors.js'
import type { HsmUserRef } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import type { Skip } from '../common/skip.js'
import type { OpenFamily } from '../family/family.js'
import {
  historyOf,
  type Region,
  type RegionsByName,
  readableRegions,
  refusedCredentials,
} from '../regions/region.js'
import { describeFamily, type Status } from '../regions/status.js'
import type { History } from '../state/history.js'
import type { LockstepCommand } from './command.js'
import type { Need, Step } from './step.js'

/** What a command has found out beyond the family's states and secrets. */
export interface RunFacts {
  /** The Regions that have accepted their current password. */
  readonly working?: readonly RegionName[]
  /** The Regions in which that password was refused, or its user is locked or missing. */
  readonly refusing?: readonly RegionName[]
  /** The refused users for whom another password could be tried, since they aren't locked. By default all. */
  readonly testable?: readonly HsmUserRef[]
  /** The Regions that may be lost, since AWS or their HSMs didn't answer. */
  readonly unreachable?: readonly RegionName[]
  /** A user with a password that works, and that no generation has. */
  readonly unknownPasswordOf?: HsmUserRef
  /** The changes that the command's findings call for. */
  readonly needs?: readonly Need[]
  /** The remedy of an error that would make any change fail. */
  readonly blocker?: Step | null
  /** The remedy of a finding that no change cures, but that is in no change's way either. */
  readonly remedy?: Step | null
  /** Whether a change has just run to its end, or has paused. */
  readonly change?: 'ended' | 'paused'
  /** The change that has paused, if `rotate resume` wouldn't finish it. */
  readonly toRepeat?: RepeatedChange | null
  /** Set if the screen is about something else, so that a rotation isn't worth a step. */
  readonly isAside?: boolean
  readonly failover?: EndedFailover
}

/** A change that is finished by running it again. */
export type RepeatedChange =
  | { readonly kind: 'failback'; readonly to: readonly RegionName[] }
  | { readonly kind: 'rehearsal' }

/** How a failover has ended. */
export interface EndedFailover {
  readonly isDone: boolean
  /** Whether a Region can't be repaired, because its state has no password to set. */
  readonly lacksPassword: boolean
  /** The Regions in which an alternating user can log in, but sees no key. */
  readonly keyless: readonly RegionName[]
  readonly lost: readonly RegionName[]
  /** The cold Regions that `again` would start, if the family has no other Region left. */
  readonly startable: readonly RegionName[]
  /** The flags that repeat this failover. */
  readonly again: Readonly<Record<'lost' | 'start' | 'skip', readonly string[]>>
}

/** A step whose command changes the family's passwords. Each of these commands can take over. */
export interface ChangeStep extends Step {
  readonly command: LockstepCommand<ChangeCommandName>
  readonly alternative?: ChangeStep | undefined
}

export type ChangeCommandName =
  | 'repair'
  | 'rotate start'
  | 'rotate resume'
  | 'rotate rollback'
  | 'dr failback'

/** A family as a command has read it, together with that command's own facts. */
export interface StepInputs extends RunFacts {
  readonly family: OpenFamily
  readonly skip: Skip
  /** The Regions that could be read. */
  readonly regions: readonly Region[]
  readonly history: History
  readonly status: Status
  readonly working: readonly RegionName[]
  readonly refusing: readonly RegionName[]
  readonly unreachable: readonly RegionName[]
  readonly needs: readonly Need[]
}

/** Adds to a command's facts what the states remember, and which Regions didn't answer. */
export function stepInputs(
  family: OpenFamily,
  allRegions: RegionsByName,
  skip: Skip,
  facts: RunFacts = {},
): StepInputs {
  const { working = [], refusing = [], unreachable = [], needs = [] } = facts
  const regions = readableRegions(allRegions)
  const refused = regions.filter((region) => refusedCredentials(family.settings, region).length > 0)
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
    unreachable: [...new Set([...unreachable, ...unanswered])],
    needs,
  }
}
