import { waitFor } from '../../core/io/wait.js'
import type { Credential } from '../../core/model/password.js'
import type { FamilyContext } from '../../family/context/family.js'
import type { Region } from '../../family/regions/region.js'
import type { ChangeKind } from '../model/change-kind.js'
import { earliestSafeWriteAt } from '../plan/in-flight-writes.js'

/**
 * The name under which a run reports its wait for commands that got no answer, or that a killed run
 * may have sent.
 */
export const IN_FLIGHT_WRITES = 'earlier commands that may still arrive'

/** Waits until no earlier command can replace these passwords anymore. */
export async function awaitInFlightWrites(
  run: { readonly family: FamilyContext; readonly kind: ChangeKind },
  toSet: readonly { region: Region; credentials: readonly Credential[] }[],
): Promise<void> {
  const { family } = run
  const times = toSet.map(({ region, credentials }) =>
    earliestSafeWriteAt(run, region.state.document, credentials),
  )
  await waitFor(family, {
    what: IN_FLIGHT_WRITES,
    limitMs: Math.max(0, ...times) - family.clock.now(),
  })
}
