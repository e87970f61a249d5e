// Polls the states for another run's change. HSMs refuse to change a user who is logged in. So a
// command that stays logged in without a lease, as `check` and `keys sync` do, must notice another
// run, and get out of its way.

import { LockstepError, settleAll } from '../../core/errors/errors.js'
import { rerunStep } from '../../core/io/io.js'
import type { FamilyContext } from '../context/family.js'
import { liveLease } from '../state/lease.js'
import type { StoredState } from '../state/stored-state.js'

/** How often the states are read. It must be well below the default of `wait-for-logout`. */
const POLL_INTERVAL_MS = 2_000

/**
 * Returns a function that throws `IN_USE` once another run has begun a change since these states
 * were read. All its callers share one read of the states for each `POLL_INTERVAL_MS`.
 *
 * A listing of keys calls it only between pages. If the HSMs need more than about 10 seconds for a
 * page, a check can make a rotation pause, unless `wait-for-logout` is raised.
 */
export function watchForChange(
  family: FamilyContext,
  states: readonly StoredState[],
): () => Promise<void> {
  async function requireNoOtherRun({ region, document }: StoredState): Promise<void> {
    const latest = (await family.states.read(region)).document
    if (liveLease(latest, family.clock.now()) || (latest.changing && !document.changing))
      throw new LockstepError(
        'IN_USE',
        `another run has begun to change ${region}`,
        rerunStep(family.io, 'When the other run has ended, try again'),
      )
  }

  let polledAt = family.clock.now()
  let lastPoll: Promise<unknown> = Promise.resolve()
  return async () => {
    if (family.clock.now() - polledAt >= POLL_INTERVAL_MS) {
      polledAt = family.clock.now()
      // Once a poll has failed, every later one fails too.
      lastPoll = lastPoll.then(() => settleAll(states.map(requireNoOtherRun)))
    }
    await lastPoll
  }
}
