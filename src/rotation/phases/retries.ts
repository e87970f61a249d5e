import { isTransient } from '../../aws/errors.js'
import { LockstepError, orError, throwIfInterrupted } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { formatDuration } from '../../common/text.js'
import type { OpenFamily } from '../../family/family.js'

/** No repetition begins later than this after the first try began. */
export const KEEP_TRYING_MS = 5 * 60_000

const FIRST_PAUSE_MS = 1000
const LONGEST_PAUSE_MS = 15_000

/**
 * Repeats calls to AWS while applications are stopped. At any other time, an error just pauses the
 * run. But now that would keep them stopped until a person comes.
 */
export class Retries {
  /** The Regions for which stopped applications are waiting. Only their work is repeated. */
  readonly urgent = new Set<RegionName>()

  constructor(private readonly family: OpenFamily) {}

  /**
   * Does some work in a Region, and repeats it while AWS fails for a reason that may pass.
   * @param work must confirm the lease itself if it needs one, since minutes may have passed
   * @throws {LockstepError} the last error, or `INTERRUPTED`
   */
  async keepTrying<T>(region: RegionName, work: (isRepeated: boolean) => Promise<T>): Promise<T> {
    const { clock } = this.family
    const deadline = clock.now() + KEEP_TRYING_MS
    for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
      const result = await orError(work(pauseMs > FIRST_PAUSE_MS))
      if (!(result instanceof LockstepError)) return result
      if (!isTransient(result)) throw result
      // A Region that is lost holds up the others of its stage, so it's waited for only once.
      if (clock.now() + pauseMs > deadline) this.urgent.delete(region)
      if (!this.urgent.has(region)) throw result
      await this.pauseAfter(result, pauseMs)
    }
  }

  /**
   * Tells the operator that another try follows, and waits until then.
   * @throws {LockstepError} `INTERRUPTED`
   */
  async pauseAfter({ text }: LockstepError, pauseMs: number): Promise<void> {
    const { clock, operator } = this.family
    const message = `${text.headline}. lockstep tries again in ${formatDuration(pauseMs)}.`
    operator.report({ type: 'warning', message })
    await clock.wait(pauseMs, operator.signal)
    throwIfInterrupted(operator.signal)
  }
}
