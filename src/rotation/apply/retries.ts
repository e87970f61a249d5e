// Repeats calls to AWS, and other work that has failed for the moment. write-retries.ts repeats a write
// that an HSM has refused.

import { isTransient } from '../../aws/errors.js'
import {
  catchExpected,
  LockstepError,
  Message,
  throwIfInterrupted,
} from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import { formatDuration } from '../../core/text/format.js'
import type { FamilyContext } from '../../family/context/family.js'

/** How long after the start of the first try a retry may still begin. */
export const RETRY_LIMIT_MS = 5 * 60_000

/** The limit for when an undo is possible, or when more waiting is unlikely to help. */
export const SHORT_RETRY_LIMIT_MS = 60_000

const FIRST_PAUSE_MS = 1000
const LONGEST_PAUSE_MS = 15_000

/**
 * Repeats failed calls while applications are stopped. At any other time, an error just pauses the
 * run. But a pause would keep stopped applications down until a person comes.
 *
 * If a Region is lost during its own stage, the run can therefore take `response-timeout` plus more
 * than five minutes to pause. The stage's other Regions stay stopped for that long, unless a person
 * fails over.
 */
export class Retries {
  readonly #regions = new Set<RegionName>()

  constructor(private readonly family: FamilyContext) {}

  /**
   * Turns retries on for these Regions, since stopped applications are waiting for the work there.
   */
  enable(regions: readonly RegionName[]): void {
    for (const region of regions) this.#regions.add(region)
  }

  /** Turns retries off for these Regions, so that the next error there is thrown at once. */
  disable(regions: readonly RegionName[]): void {
    for (const region of regions) this.#regions.delete(region)
  }

  /** Tells whether failed work in a Region is retried. */
  isEnabled(region: RegionName): boolean {
    return this.#regions.has(region)
  }

  /**
   * Does some work in a Region, and retries it while it fails for a reason that may pass, if
   * retries are enabled there. By default, only AWS's faults count as such.
   * @param work must confirm the lease itself if it needs one, since minutes may have passed
   * @throws {LockstepError} the last error, or `INTERRUPTED`
   */
  async withBackoff<T>(
    region: RegionName,
    work: (isRetry: boolean) => Promise<T>,
    { limitMs = RETRY_LIMIT_MS, isRetryable = isTransient } = {},
  ): Promise<T> {
    const { clock } = this.family
    const startedAt = clock.now()
    for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
      const result = await catchExpected(work(pauseMs > FIRST_PAUSE_MS))
      if (!(result instanceof LockstepError)) return result
      if (!isRetryable(result)) throw result
      const spentMs = clock.now() + pauseMs - startedAt
      // A Region that is lost holds up the others of its stage, so it's waited for only once.
      if (spentMs > RETRY_LIMIT_MS) this.disable([region])
      if (spentMs > limitMs || !this.isEnabled(region)) throw result
      await this.pauseAfter(result, pauseMs)
    }
  }

  /**
   * Tells the operator that another try follows, and waits until then.
   * @throws {LockstepError} `INTERRUPTED`
   */
  async pauseAfter({ code, text }: LockstepError, pauseMs: number): Promise<void> {
    const { clock, io } = this.family
    const nextTry = `lockstep tries again in ${formatDuration(pauseMs)}.`
    const message = new Message(
      `${text.headline}. ${nextTry}`,
      code === 'AWS_UNREACHABLE' &&
        "If the Region is lost, don't wait: fail over from another terminal.",
    )
    const shortMessage = code === 'HOOK_FAILED' ? nextTry : undefined
    io.report({ type: 'warning', message, shortMessage })
    await clock.wait(pauseMs, io.signal)
    throwIfInterrupted(io.signal)
  }
}
