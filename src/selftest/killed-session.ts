// Turns the time for which the HSMs kept a killed session into a value for `wait-for-logout`.

import { formatDuration } from '../core/text/format.js'
import { familySchema } from '../family/settings/schema.js'
import type { TestOutcome } from './assumption.js'
import { KILLED_SESSION_LIMIT_MS } from './hsm-testbed.js'

/** The default of `wait-for-logout`. The advice is a multiple of it. */
const DEFAULT_WAIT_MS = familySchema.shape['wait-for-logout'].parse(undefined)

/** What the selftest has learned from the session that it has killed. */
export interface KilledSession {
  /** How long the session has held up the rotation, which tries every few seconds. */
  readonly keptMs: number
  /** The value for lockstep.yaml, such as `90s`. Null if the selftest has given up waiting. */
  readonly waitForLogout: string | null
}

/**
 * Returns the measurement of a test with its advice, or null if the test has killed no session, or
 * was cut short. The advice is twice the measurement, since that is a single sample.
 */
export function judgeKilledSession(
  keptMs: number | null,
  { outcome }: TestOutcome,
): KilledSession | null {
  if (keptMs === null) return null
  if (outcome !== 'passed')
    return keptMs >= KILLED_SESSION_LIMIT_MS ? { keptMs, waitForLogout: null } : null
  const waitMs = Math.max(1, Math.ceil((2 * keptMs) / DEFAULT_WAIT_MS)) * DEFAULT_WAIT_MS
  return { keptMs, waitForLogout: `${waitMs / 1000}s` }
}

/** Says how long the HSMs kept the killed session, and what follows from that. */
export function describeKilledSession({ keptMs, waitForLogout }: KilledSession): string {
  if (waitForLogout === null)
    return `The HSMs refused a new password for over ${formatDuration(KILLED_SESSION_LIMIT_MS)} after a session was killed. Your applications must log out before they end.`
  if (keptMs === 0)
    return `The HSMs accepted a new password right after a logged-in client was killed, so the default wait-for-logout of ${waitForLogout} is enough.`
  return `The HSMs kept a killed session for about ${formatDuration(keptMs)}. Set wait-for-logout to at least ${waitForLogout} in lockstep.yaml.`
}
