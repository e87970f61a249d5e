import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import pLimit from 'p-limit'
import { allSettled } from '../../common/all-settled.js'
import { isoTime } from '../../common/clock.js'
import { LockstepError, orError, throwIfInterrupted } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import type { OpenFamily } from '../../family/family.js'
import type { Region } from '../../regions/region.js'
import { ifRunning, type RegionState } from '../../state/document.js'
import type { StoredState } from '../../state/stored-state.js'

/** A lease lasts this long plus the response timeout, so no command is under way when it expires. */
const LEASE_MS = 15 * 60_000
const RENEW_AFTER_MS = 7 * 60_000
const CONFIRMED_FOR_MS = 5_000
const CONFIRM_ATTEMPTS = 3

/** The margin of `inFlight` covers the age of a confirmation (5 s), a stale read (5 s) and clocks that differ (10 s). */
const MARGIN_MS = 20_000

/** One run's right to change a family's Regions. Call `release` in the end, even if `take` has failed. */
export class Leases {
  readonly #holder = `${hostname()}, process ${process.pid}, run ${randomBytes(4).toString('hex')}`
  readonly #held: StoredState[] = []
  readonly #released = new AbortController()
  readonly #inTurn = pLimit(1)
  #renewals: Promise<void> | undefined
  #renewedAt = 0
  #confirmedAt = 0
  #unansweredAt = 0

  constructor(
    private readonly family: OpenFamily,
    private readonly responseTimeoutMs: number,
  ) {}

  /**
   * Takes the leases, also running ones, on the revisions that the plan has read. The fixed order lets
   * one of two runs that start together win.
   * @param attempt is a job's. It's in the run's first write, so it counts however the run ends.
   * @throws {LockstepError} `IN_USE` if a state has changed since
   */
  async take(regions: readonly Region[], attempt = 0): Promise<void> {
    const { clock } = this.family
    this.#renewedAt = clock.now()
    for (const { state } of regions.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      await state.update((draft) => {
        if (ifRunning(draft.lease, clock.now())) this.#setInFlight(draft, clock.now())
        this.#setLease(draft)
        draft.attempts = attempt
      })
      state.holder = this.#holder
      this.#held.push(state)
    }
    this.#renewals = this.#keepRenewing()
  }

  /**
   * Must precede each write to an HSM or a secret, and each hook. It looks at all leases, because
   * `syncUser` copies from another Region, where another run may have set its own password.
   * @throws {LockstepError} `IN_USE`, `INTERRUPTED`, or the error of a Region that doesn't answer
   */
  async confirm(): Promise<void> {
    const { clock, operator } = this.family
    await this.#inTurn(async () => {
      // A confirmation dates from its request, so a slow answer is outdated when it arrives.
      for (let attempt = 0; clock.now() - this.#confirmedAt > CONFIRMED_FOR_MS; attempt++) {
        if (attempt === CONFIRM_ATTEMPTS)
          throw new LockstepError(
            'AWS_UNREACHABLE',
            'the state answers too slowly to rule out another run',
          )
        await this.#readOrRenew()
      }
    })
    throwIfInterrupted(operator.signal)
  }

  /** Notes a write without an answer, so that the next run waits until it can't arrive anymore. */
  expectLateWrite(sentAt: number): void {
    this.#unansweredAt = Math.max(this.#unansweredAt, sentAt)
  }

  /**
   * Writes each state a last time, without its lease.
   * @returns the error of the first Region whose lease remains, as after a kill
   */
  async release(
    change?: (draft: RegionState, region: RegionName) => void,
  ): Promise<LockstepError | null> {
    this.#released.abort()
    await this.#renewals
    const writes = this.#held.splice(0).map((state) =>
      state.update((draft) => {
        change?.(draft, state.region)
        this.#setInFlight(draft, this.#unansweredAt)
        draft.lease = null
      }),
    )
    const results = await Promise.all(writes.map(orError))
    return results.find((result) => result instanceof LockstepError) ?? null
  }

  async #keepRenewing(): Promise<void> {
    const { signal } = this.#released
    for (;;) {
      await this.family.clock.wait(60_000, signal)
      if (signal.aborted) return
      // The next `confirm` reports a failure.
      if (this.#isRenewalDue()) await orError(this.#inTurn(() => this.#readOrRenew()))
    }
  }

  async #readOrRenew(): Promise<void> {
    const startedAt = this.family.clock.now()
    if (this.#isRenewalDue()) {
      await allSettled(this.#held.map((state) => state.update((draft) => this.#setLease(draft))))
      this.#renewedAt = startedAt
    } else {
      await allSettled(this.#held.map((state) => state.confirmLease()))
    }
    this.#confirmedAt = startedAt
  }

  #isRenewalDue(): boolean {
    return this.family.clock.now() - this.#renewedAt >= RENEW_AFTER_MS
  }

  #setLease(draft: RegionState): void {
    const until = this.family.clock.now() + LEASE_MS + this.responseTimeoutMs
    draft.lease = { holder: this.#holder, until: isoTime(until) }
  }

  /** Records that a command may arrive that was sent at this time. Only a changing Region gets any. */
  #setInFlight(draft: RegionState, sentAt: number): void {
    const now = this.family.clock.now()
    const until = sentAt + this.responseTimeoutMs + MARGIN_MS
    draft.inFlight = ifRunning(draft.inFlight, now)
    if (draft.changing === null || until <= now) return
    const { generation } = draft.changing
    const earlier = draft.inFlight ?? { until: isoTime(until), generation }
    draft.inFlight = {
      until: isoTime(Math.max(until, Date.parse(earlier.until))),
      generation: earlier.generation === generation ? generation : null,
    }
  }
}
