import { isoTime } from '../../common/clock.js'
import { throwIfInterrupted } from '../../common/errors.js'
import type { OpenFamily } from '../../family/family.js'

/** What a run waits for after another was killed or cut off. */
export const LATE_COMMANDS = 'commands of an earlier run that may still arrive'

interface Wait {
  /** The words that complete "Waiting for …". */
  readonly what: string
  readonly limitMs: number
  readonly pollMs?: number
  /** Tells, every `pollMs`, whether the wait can end early. */
  isOver?(): Promise<boolean>
}

/**
 * Waits, and tells the operator for what and how long.
 * @returns whether the wait's condition was met
 * @throws {LockstepError} `INTERRUPTED`
 */
export async function waitFor(
  { clock, operator }: OpenFamily,
  { what, limitMs, pollMs = limitMs, isOver }: Wait,
): Promise<boolean> {
  if (limitMs <= 0) return false
  const end = clock.now() + limitMs
  operator.report({ type: 'wait-started', what, until: isoTime(end) })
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
