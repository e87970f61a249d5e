import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterId } from '../../common/ids.js'
import { type HeldLock, lockLost } from '../cluster-lock.js'
import type { LockTable } from './lock-table.js'

/** Two clocks, because each tells what the other hides. Milliseconds. */
export interface LeaseClock {
  /** Time of day: advances while the machine sleeps, and may be set back. */
  wall(): number
  /** Never goes back, and stops while the machine sleeps. */
  steady(): number
  sleep(ms: number): Promise<void>
}

export const systemClock: LeaseClock = {
  wall: () => Date.now(),
  steady: () => performance.now(),
  sleep: (ms) => sleep(ms),
}

/** How long things take, in milliseconds. */
export interface LeaseTimes {
  /** The longest an HSM may take for a command: a lease always outlasts it. */
  readonly commandMs: number
  readonly leaseMs: number
  readonly heartbeatMs: number
}

/** Locks held in the table, renewed by a heartbeat until they are released. */
export class Lease implements HeldLock {
  readonly #table: LockTable
  readonly #times: LeaseTimes
  readonly #clock: LeaseClock
  readonly #fences: ReadonlyMap<ClusterId, number>
  readonly #heartbeat: NodeJS.Timeout
  /** Until when, by either clock; whichever comes first counts. */
  #until: { wall: number; steady: number }
  #lost: ClusterId | null = null
  #renewing: Promise<void> | null = null

  /**
   * @param fences fencing token of each cluster taken
   * @param since when the first of them was asked for, by both clocks
   */
  constructor(
    parts: {
      readonly table: LockTable
      readonly times: LeaseTimes
      readonly clock: LeaseClock
    },
    fences: ReadonlyMap<ClusterId, number>,
    since: { readonly wall: number; readonly steady: number },
  ) {
    this.#table = parts.table
    this.#times = parts.times
    this.#clock = parts.clock
    this.#fences = fences
    this.#until = { wall: since.wall + parts.times.leaseMs, steady: since.steady + parts.times.leaseMs }
    // A failed heartbeat is no error yet: `assertHeld` decides before the next write.
    this.#heartbeat = setInterval(() => void this.#renew().catch(() => undefined), parts.times.heartbeatMs)
    this.#heartbeat.unref()
  }

  async assertHeld(): Promise<void> {
    this.#refuseLost()
    if (this.#remainingMs() >= this.#times.commandMs) return
    let why = 'its lease has expired'
    await this.#renew().catch((error: Error) => {
      why = error.message
    })
    this.#refuseLost()
    if (this.#remainingMs() < this.#times.commandMs) {
      throw lockLost(`can't renew the lock in the table ${this.#table.name}: ${why}`)
    }
  }

  async release(): Promise<void> {
    clearInterval(this.#heartbeat)
    await this.#renewing?.catch(() => undefined)
    await Promise.allSettled([...this.#fences].map(([clusterId, fence]) => this.#table.free(clusterId, fence)))
  }

  #remainingMs(): number {
    return Math.min(this.#until.wall - this.#clock.wall(), this.#until.steady - this.#clock.steady())
  }

  #refuseLost(): void {
    if (this.#lost !== null) throw lockLost(`another process has taken over the lock on ${this.#lost}`)
  }

  #renew(): Promise<void> {
    this.#renewing ??= this.#renewAll().finally(() => {
      this.#renewing = null
    })
    return this.#renewing
  }

  async #renewAll(): Promise<void> {
    // Counted from before the request: the table may have written it long before its answer is here.
    const wall = this.#clock.wall() + this.#times.leaseMs
    const steady = this.#clock.steady() + this.#times.leaseMs
    await Promise.all(
      [...this.#fences].map(async ([clusterId, fence]) => {
        if (!(await this.#table.renew(clusterId, fence, wall))) this.#lost = clusterId
      }),
    )
    if (this.#lost === null) this.#until = { wall, steady }
  }
}
