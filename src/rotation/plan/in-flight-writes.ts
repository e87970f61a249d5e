// A run that was killed or cut off may have sent a command that is still on its way. Such an
// in-flight write can reach an HSM or a secret and undo a later run's work. The state's `inFlight`
// says until when that is possible, and which generation the command would set.
import { isoTime } from '../../core/io/clock.js'
import type { Credential } from '../../core/model/password.js'
import type { FamilyContext } from '../../family/context/family.js'
import { credentialsOf, includesCredentials } from '../../family/secrets/credentials.js'
import { type RegionState, unlessExpired } from '../../family/state/document.js'
import { generationById } from '../../family/state/history.js'
import type { ChangeKind } from '../model/change-kind.js'
import { rulesOf } from '../model/change-rules.js'

/**
 * How long after its response timeout a write still counts as in flight. This covers the age of a
 * lease's confirmation (5 s), a stale read (5 s), and the difference between hosts' clocks (10 s).
 */
const MARGIN_MS = 20_000

/**
 * Returns a state's `inFlight`, extended to cover one more in-flight write. Nothing is added unless
 * the Region is changing, since writes are only sent during a change.
 * @param timeoutAt when that command's response timeout ends. Times are milliseconds since 1970.
 */
export function withInFlightWrite(
  { changing, inFlight }: RegionState,
  timeoutAt: number,
  now: number,
): RegionState['inFlight'] {
  const until = timeoutAt + MARGIN_MS
  const earlier = unlessExpired(inFlight, now)
  if (changing === null || until <= now) return earlier
  if (earlier === null) return { until: isoTime(until), generation: changing.generation }
  return {
    until: isoTime(Math.max(until, Date.parse(earlier.until))),
    generation: earlier.generation === changing.generation ? changing.generation : null,
  }
}

/**
 * Returns what a state's `inFlight` becomes when this run takes the lease. If another run still has
 * the lease, that run may just have sent a write. That also holds for a run that is known to be
 * killed, since nothing says when it was killed.
 */
export function inFlightAfterAcquire(
  state: RegionState,
  now: number,
  responseTimeoutMs: number,
): RegionState['inFlight'] {
  if (unlessExpired(state.lease, now) === null) return unlessExpired(state.inFlight, now)
  return withInFlightWrite(state, now + responseTimeoutMs, now)
}

/**
 * Returns the time from which these passwords can safely be set in a Region, in milliseconds since
 * 1970. It's 0 if no in-flight write can do harm: there is none, it would set the same passwords,
 * or this run sets nothing there.
 */
export function earliestSafeWriteAt(
  { family, kind }: { readonly family: FamilyContext; readonly kind: ChangeKind },
  state: RegionState,
  credentials: readonly Credential[],
): number {
  if (state.inFlight === null || credentials.length === 0) return 0
  const inFlightCredentials = credentialsOf(
    family.settings,
    generationById(state, state.inFlight.generation),
  )
  // For the admins, any such write could change the very admin whose old password this run uses.
  const isHarmless =
    inFlightCredentials.length > 0 &&
    includesCredentials(credentials, inFlightCredentials) &&
    rulesOf(kind).subject !== 'admins'
  return isHarmless ? 0 : Date.parse(state.inFlight.until)
}
