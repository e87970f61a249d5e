import { isoTime } from '../../common/clock.js'
import { throwIfInterrupted } from '../../common/errors.js'
import type { Credential } from '../../common/password.js'
import type { OpenFamily } from '../../family/family.js'
import type { Region } from '../../regions/region.js'
import type { ChangeRules } from '../change-rules.js'
import { safeFrom } from '../plan/in-flight-writes.js'

/** The `what` of the wait for commands that got no answer, or that a killed run may have sent. */
export const IN_FLIGHT_WRITES = 'earlier commands that may still arrive'

interface Wait {
  /** The words that complete "Waiting for …". */
  readonly what: string
  readonly limitMs: number
  /** Set if the wait usually ends long before its limit. */
  readonly usualMs?: number
  readonly pollMs?: number
  /** Called every `pollMs`. If it returns true, the wait ends early. */
  isOver?(): Promise<boolean>
}

/**
 * Waits for up to `limitMs`, and tells the operator for what and until when.
 * @returns true if `isOver` ended the wait, and false if the time ran out
 * @throws {LockstepError} `INTERRUPTED`
 */
export async function waitFor(
  { clock, operator }: OpenFamily,
  { what, limitMs, usualMs, pollMs = limitMs, isOver }: Wait,
): Promise<boolean> {
  if (limitMs <= 0) return false
  const end = clock.now() + limitMs
  operator.report({ type: 'wait-started', what, until: isoTime(end), ...(usualMs && { usualMs }) })
  try {
    while (clock.now() < end) {
      await clock.wait(Math.min(end - clock.now(), pollMs), operator.signal)
      throwIfInterrupted(operator.signal)
      if (await isOver?.()) return true
    }
    return false
  } finally {
    operator.report({ type: 'wait-ended', what })
  }
}

/** Waits until no earlier command can replace these passwords anymore. */
export async function awaitInFlightWrites(
  run: { readonly family: OpenFamily; readonly kind: ChangeRules },
  toSet: readonly { region: Region; credentials: readonly Credential[] }[],
): Promise<void> {
  const { family } = run
  const times = toSet.map(({ region, credentials }) =>
    safeFrom(run, region.state.document, credentials),
  )
  await waitFor(family, {
    what: IN_FLIGHT_WRITES,
    limitMs: Math.max(0, ...times) - family.clock.now(),
  })
}
