// Lets a run wait until the other families of its command have left the clusters to it.

import { settleAll } from '../../core/errors/errors.js'
import type { Run } from './run.js'
import { listActiveClusters } from './set-passwords.js'

/**
 * Waits for the run's turn. The other families' hooks may take minutes, in which a session can drop, or
 * AWS can replace an HSM. So it then updates the `clusters` of all Regions, and closes broken sessions.
 * @returns whether it had to wait
 * @throws {LockstepError} `INTERRUPTED`
 */
export async function takeTurn(
  run: Pick<Run, 'family' | 'request' | 'sessions' | 'regions'>,
): Promise<boolean> {
  const { family, request, sessions, regions } = run
  if (!(await request.waitForTurn?.())) return false
  await settleAll(
    regions.map(async (listed) => {
      listed.clusters = await listActiveClusters(run, listed)
      await sessions.closeBroken(listed.clusters, family.clock)
    }),
  )
  return true
}
