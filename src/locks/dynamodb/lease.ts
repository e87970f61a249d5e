import { LockstepError } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import type { LockTableProblem } from '../../common/problems/locks.js'
import type { HeldLock } from '../cluster-lock.js'
import type { LeaseClock } from '../lease-clock.js'
import type { LockTable } from './lock-table.js'

export interface LeaseTimes {
  /** The response timeout. A command starts only if the lease outlasts it. */
  readonly commandMs: number
  readonly leaseMs: number
  readonly heartbeatMs: number
}

/** Locks in the table. A heartbeat renews them until they are released. */
export class Lease implements HeldLock {
  readonly #heartbeat: NodeJS.Timeout
  /** The earlier of the two counts. */
  #until: { wall: number; steady: number }
  #lost: ClusterId | null = null
  #renewing: Promise<void> | null = null

  /**
   * @param fences each cluster's fencing token
   * @param since when the first lock was requested
   */
  constructor(
    private readonly table: LockTable,
    private readonly times: LeaseTimes,
    private readonly clock: LeaseClock,
    private readonly fences: ReadonlyMap<ClusterId, number>,
    since: { readonly wall: number; readonly steady: number },
  ) {
    this.#until = { wall: since.wall + times.leaseMs, steady: since.steady + times.leaseMs }
    // A failed heartbeat isn't an error yet: `assertHeld` decides before the next write.
    this.#heartbeat = setInterval(
      () => void this.#renew().catch(() => undefined),
      times.heartbeatMs,
    )
    this.#heartbeat.unref()
  }

  async assertHeld(): Promise<void> {
    this.#throwIfLost()
    if (this.#remainingMs() >= this.times.commandMs) return
    const failure = await this.#renew().then(() => null, tableProblemOf)
    this.#throwIfLost()
    if (this.#remainingMs() < this.times.commandMs) {
      throw new LockstepError({
        code: 'LOCK_LOST',
        reason: 'not-renewed',
        table: this.table.name,
        failure,
      })
    }
  }

  async release(): Promise<void> {
    clearInterval(this.#heartbeat)
    await this.#renewing?.catch(() => undefined)
    await Promise.allSettled(
      [...this.fences].map(([clusterId, fence]) => this.table.free(clusterId, fence)),
    )
  }

  #remainingMs(): number {
    return Math.min(this.#until.wall - this.clock.wall(), this.#until.steady - this.clock.steady())
  }

  #throwIfLost(): void {
    if (this.#lost !== null)
      throw new LockstepError({ code: 'LOCK_LOST', reason: 'taken-over', clusterId: this.#lost })
  }

  #renew(): Promise<void> {
    this.#renewing ??= this.#renewAll().finally(() => {
      this.#renewing = null
    })
    return this.#renewing
  }

  async #renewAll(): Promise<void> {
    // Counted from before the request, because the response may arrive long after the write.
    const wall = this.clock.wall() + this.times.leaseMs
    const steady = this.clock.steady() + this.times.leaseMs
    await Promise.all(
      [...this.fences].map(async ([clusterId, fence]) => {
        if (!(await this.table.renew(clusterId, fence, wall))) this.#lost = clusterId
      }),
    )
    if (this.#lost === null) this.#until = { wall, steady }
  }
}

const tableProblemOf = (error: unknown): LockTableProblem | null => {
  if (!(error instanceof LockstepError)) return null
  const { problem } = error
  return problem.code === 'LOCK_TABLE' || problem.code === 'LOCK_UNREACHABLE' ? problem : null
}
