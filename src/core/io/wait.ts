import { throwIfInterrupted } from '../errors/errors.js'
import { type Clock, isoTime } from './clock.js'
import type { Io } from './io.js'

interface WaitOptions {
  /** The words that complete "Waiting for …". */
  readonly what: string
  readonly limitMs: number
  /** How long the wait usually takes, if that is much less than its limit. */
  readonly usualMs?: number
  readonly pollMs?: number
  /** Tells whether the wait can end early. It's called every `pollMs`. */
  isOver?(): Promise<boolean>
}

/**
 * Waits for up to `limitMs`, and reports what it's waiting for, and until when.
 * @returns true if `isOver` ended the wait, and false if the time ran out
 * @throws {LockstepError} `INTERRUPTED`
 */
export async function waitFor(
  { clock, io }: { readonly clock: Clock; readonly io: Io },
  { what, limitMs, usualMs, pollMs = limitMs, isOver }: WaitOptions,
): Promise<boolean> {
  if (limitMs <= 0) return false
  const end = clock.now() + limitMs
  io.report({ type: 'wait-started', what, until: isoTime(end), ...(usualMs && { usualMs }) })
  try {
    while (clock.now() < end) {
      await clock.wait(Math.min(end - clock.now(), pollMs), io.signal)
      throwIfInterrupted(io.signal)
      if (await isOver?.()) return true
    }
    return false
  } finally {
    io.report({ type: 'wait-ended', what })
  }
}
