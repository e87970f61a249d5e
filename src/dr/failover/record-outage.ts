// Writes a failover's outage into the state of each remaining Region.

import { fetchCallerLabel } from '../../aws/aws.js'
import { WrongDateError } from '../../aws/errors.js'
import type { RegionCheckRequest } from '../../check/check-region.js'
import {
  catchExpected,
  hasCode,
  LockstepError,
  throwIfInterrupted,
} from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { Cluster } from '../../core/model/cluster.js'
import { UntrustedText } from '../../core/text/printable.js'
import type { FamilyContext } from '../../family/context/family.js'
import type { Outage } from '../../family/state/document.js'
import { beginOutage, openOutageOf } from '../../family/state/outages.js'
import type { StoredState } from '../../family/state/stored-state.js'

/**
 * How the write of an outage has ended in one Region.
 * - `written`: the state has this outage.
 * - `earlier-outage`: the write has failed, but the state had an open outage already.
 * - `unanswered`: the write may or may not have arrived.
 * - `not-written`: the write was refused, or wasn't sent.
 */
export type OutageWrite = 'written' | 'earlier-outage' | 'unanswered' | 'not-written'

/** The result of one Region's write, with what that Region's check needn't ask for again. */
export interface OutageRecord extends Pick<RegionCheckRequest, 'listed' | 'stateError'> {
  readonly write: OutageWrite
}

interface NewOutage extends Pick<Outage, 'at' | 'reason'> {
  /** Returns the Regions to record as lost, given the outage that is open in a state. */
  lostIn(open: Outage | null): readonly RegionName[]
}

/**
 * Begins to write an open outage into these Regions' states, which puts scheduled jobs on hold. That
 * also ends another run's lease in a Region, unless that run is changing it.
 * @returns a promise for each Region, so that a slow one doesn't delay the checks of the others
 */
export function recordOutage(
  family: FamilyContext,
  regions: readonly RegionName[],
  outage: NewOutage,
): Map<RegionName, Promise<OutageRecord>> {
  const requests = regions.map((name) => ({
    name,
    listing: catchExpected(family.listClusters(name)),
  }))
  const allListed = Promise.allSettled(requests.map(({ listing }) => listing))
  return new Map(
    requests.map(({ name, listing }) => [
      name,
      recordInRegion(family, name, outage, listing, allListed),
    ]),
  )
}

async function recordInRegion(
  family: FamilyContext,
  name: RegionName,
  { lostIn, at, reason }: NewOutage,
  listing: Promise<readonly Cluster[] | LockstepError>,
  allListed: Promise<unknown>,
): Promise<OutageRecord> {
  const [listed, state, caller] = await Promise.all([
    listing,
    catchExpected(family.states.readUnchecked(name)),
    fetchCallerLabel(family.aws, family.scopeOf(name)),
  ])
  if (state instanceof LockstepError) return { listed, stateError: state, write: 'not-written' }
  // A Region with only backups has no certificate, so its state is compared with a clone's.
  const hasOnlyBackups = !(listed instanceof LockstepError) && listed.length === 0
  if (hasOnlyBackups) await allListed
  // The Region's check reports why nothing is written. Without the family's cluster, this may be
  // the state of another account.
  const isForeign =
    listed instanceof LockstepError
      ? hasCode(listed, 'CLUSTER_NOT_FOUND') || family.states.mayBeForeign(state)
      : family.states.hasOtherCertificate(state)
  // A state in files needs no AWS, so nothing else would keep a wrong date out of it.
  if (state.damage || isForeign || listed instanceof WrongDateError)
    return { listed, write: 'not-written' }

  throwIfInterrupted(family.io.signal)
  const stateError = await catchExpected(
    state.updateWithoutLease((draft) => {
      beginOutage(draft, lostIn(openOutageOf(draft)), { at, reason, by: new UntrustedText(caller) })
      // A run that is changing this Region may have stopped it, so only a repair may take its lease.
      if (draft.changing === null) draft.lease = null
    }),
  )
  if (!stateError) return { listed, write: 'written' }
  return { listed, stateError, write: classifyFailedWrite(state, stateError) }
}

function classifyFailedWrite({ document }: StoredState, error: LockstepError): OutageWrite {
  if (openOutageOf(document)) return 'earlier-outage'
  return error.code === 'AWS_UNREACHABLE' ? 'unanswered' : 'not-written'
}
