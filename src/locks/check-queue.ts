import { LockstepError } from '../common/errors.js'
import type { ClusterId } from '../common/ids.js'
import type { Notify } from '../common/problems/problem.js'
import type { HeldLock } from './cluster-lock.js'
import { type LeaseClock, systemLeaseClock } from './lease-clock.js'

// A check's lock is kept beside a run's, not in its place. A run takes its own lock first, which
// keeps new checks out, and then waits for the one that is there. See docs/adr/0006.

/** A check's lock on one cluster, as another process sees it. Anyone may have made it up. */
export interface SeenCheck {
  readonly clusterId: ClusterId
  /** Is the same for as long as one check holds the lock. */
  readonly id: string
  /** Changes with each renewal. Null if the kernel says that the check's process exists. */
  readonly renewal: string | null
  /** Takes the lock from this check, whose `assertHeld` then throws. */
  evict(): Promise<void>
}

/** What a wait for a check needs. */
export interface Waiting {
  readonly signal?: AbortSignal | undefined
  /** Is called once, if the wait is long enough to be noticed. */
  readonly notify?: Notify
  readonly clock?: LeaseClock
}

/** A check that hasn't renewed its lease for this long has been killed. */
export const CHECK_LEASE_MS = 10_000
/** Nobody waits longer for one check. It may be suspended, wait for a silent HSM, or be forged. */
export const CHECK_PATIENCE_MS = 60_000
/** A check gives up if other checks keep getting the lock for this long. */
const LONGEST_QUEUE_MS = 300_000
const NOTICE_AFTER_MS = 3_000
const POLL_MS = 100

/**
 * Returns when no check has one of the clusters. The caller has a run's lock on them.
 * @throws {LockstepError} `INTERRUPTED`
 */
export const waitForChecks = async (
  look: () => Promise<readonly SeenCheck[]>,
  waiting: Waiting,
): Promise<void> => {
  const wait = new Wait(waiting)
  let checks = await look()
  while (checks.length > 0 && wait.elapsedMs < CHECK_PATIENCE_MS) {
    await wait.pauseFor(checks)
    checks = await look()
  }
  await Promise.all(checks.map((check) => check.evict()))
}

/**
 * Takes a check's lock, after the checks that have it.
 * @param tryToTake returns the lock on all clusters, or what is in the way
 * @throws {LockstepError} `LOCKED`, `INTERRUPTED`
 */
export const queueForCheck = async (
  tryToTake: () => Promise<HeldLock | readonly SeenCheck[]>,
  clusterIds: readonly ClusterId[],
  waiting: Waiting,
): Promise<HeldLock> => {
  const wait = new Wait(waiting)
  while (wait.elapsedMs < LONGEST_QUEUE_MS) {
    const result = await tryToTake()
    if ('release' in result) return result
    await wait.pauseFor(result)
  }
  throw new LockstepError({ code: 'LOCKED', reason: 'by-checks', clusterIds })
}

/** One process's wait. It goes by what it has seen for how long, since the hosts' clocks differ. */
class Wait {
  readonly #clock: LeaseClock
  readonly #start: number
  readonly #firstSeen = new Map<string, number>()
  #hasNotified = false

  constructor(private readonly waiting: Waiting) {
    this.#clock = waiting.clock ?? systemLeaseClock
    this.#start = this.#clock.steady()
  }

  get elapsedMs(): number {
    return this.#clock.steady() - this.#start
  }

  /** Evicts those of the checks that are overdue, and lets a moment pass. */
  async pauseFor(checks: readonly SeenCheck[]): Promise<void> {
    const { signal, notify } = this.waiting
    await Promise.all(checks.filter((check) => this.#isOverdue(check)).map((one) => one.evict()))
    const [first] = checks
    if (first !== undefined && !this.#hasNotified && this.elapsedMs >= NOTICE_AFTER_MS) {
      this.#hasNotified = true
      notify?.({ code: 'CHECK_HAS_LOCK', clusterId: first.clusterId, waitMs: CHECK_PATIENCE_MS })
    }
    // Otherwise processes that met once would meet each time.
    await this.#clock.sleep(POLL_MS * (0.5 + Math.random()))
    if (signal?.aborted) throw new LockstepError({ code: 'INTERRUPTED', reason: 'before-changes' })
  }

  #isOverdue({ clusterId, id, renewal }: SeenCheck): boolean {
    if (this.#seenForMs(clusterId, id) >= CHECK_PATIENCE_MS) return true
    return renewal !== null && this.#seenForMs(clusterId, id, renewal) >= CHECK_LEASE_MS
  }

  #seenForMs(...what: string[]): number {
    const key = JSON.stringify(what)
    const since = this.#firstSeen.get(key) ?? this.elapsedMs
    this.#firstSeen.set(key, since)
    return this.elapsedMs - since
  }
}
