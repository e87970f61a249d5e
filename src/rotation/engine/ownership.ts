import { LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Owner } from '../../common/owner.js'
import type { Version } from '../../store/store.js'
import type { WhichPassword } from '../journal/events.js'
import type { PendingRecord } from '../record/pending-record.js'
import { findEnding, readOwned, recordIn } from '../record/record-store.js'
import type { RotationPorts } from './ports.js'
import type { Recorder } from './recorder.js'

/**
 * A command is sent at most this long after the record was read. A new owner waits that much
 * longer.
 */
export const SEND_WITHIN_MS = 5_000

/**
 * When no command of an owner that loses its record now can arrive any more, in milliseconds since
 * 1970.
 */
export const quietAfter = ({ responseTimeoutMs }: Owner, now: Date): number =>
  now.getTime() + responseTimeoutMs + SEND_WITHIN_MS

/**
 * One slow attempt may be a frozen process, or the first write to a cluster. After that many, the
 * store is too slow.
 */
const MAX_ATTEMPTS = 3

type Change = Partial<PendingRecord>

type Context = { readonly ports: RotationPorts; readonly recorder: Recorder }

/**
 * A process can sleep between any two requests. So before each write to the store, `check` runs
 * again unless its last answer is so recent that the write arrives before a new owner stops
 * waiting.
 * @returns the guard
 */
export const guardStore = (
  { store, clock }: Pick<RotationPorts, 'store' | 'clock'>,
  check: () => Promise<unknown>,
) => {
  let checkedAt = Number.NEGATIVE_INFINITY
  const guard = async () => {
    for (
      let reads = 0;
      reads < MAX_ATTEMPTS && clock.now().getTime() - checkedAt >= SEND_WITHIN_MS;
      reads++
    ) {
      const startedAt = clock.now().getTime()
      await check()
      checkedAt = startedAt
    }
  }
  store.guardWrites?.(guard)
  return guard
}

/** The pending record, while this run owns it. Every method throws `TAKEN_OVER` once it doesn't. */
export class Ownership {
  /** Like `check`, but a recent answer is enough. */
  guard = async () => {}
  #record: PendingRecord
  #updates: Promise<unknown> = Promise.resolve()

  private constructor(
    private readonly run: Context,
    record: PendingRecord,
  ) {
    this.#record = record
  }

  /**
   * Writes the record into the first user's pending version, by compare-and-set.
   * @param replaces the pending version that the run has read
   */
  static async take(
    run: Context,
    record: PendingRecord,
    pending: Version,
    replaces: Version | null,
  ) {
    const ownership = new Ownership(run, record)
    await ownership.#put(record, pending, replaces)
    ownership.guard = guardStore(run.ports, () => ownership.check())
    return ownership
  }

  get record(): PendingRecord {
    return this.#record
  }

  get firstUser(): UserKey {
    return this.record.users[0] as UserKey
  }

  /**
   * Reads the record, again if the answer is already old, and returns the version that holds it.
   */
  async check(): Promise<Version> {
    const { store, clock } = this.run.ports
    for (let reads = 1; ; reads++) {
      const startedAt = clock.now().getTime()
      const { pending } = await readOwned(store, this.record)
      if (clock.now().getTime() - startedAt < SEND_WITHIN_MS || reads === MAX_ATTEMPTS)
        return pending
    }
  }

  /**
   * The last thing before a command is sent to a cluster. The next owner relies on it being sent
   * within `SEND_WITHIN_MS` of both `writeIntent` and the check.
   * @throws {LockstepError} `STORE_TOO_SLOW`
   */
  async beforeWrite(clusterId: ClusterId, writeIntent: () => Promise<void>): Promise<void> {
    const { clock, store } = this.run.ports
    for (let attempts = 1; attempts <= MAX_ATTEMPTS; attempts++) {
      const startedAt = clock.now().getTime()
      await writeIntent()
      await this.#noteWritten(clusterId)
      await this.check()
      if (clock.now().getTime() - startedAt < SEND_WITHIN_MS) return
    }
    throw new LockstepError({
      code: 'STORE_TOO_SLOW',
      store: store.description,
      limitMs: SEND_WITHIN_MS,
    })
  }

  /** The next write of the record includes AWS's latest list. */
  noteClusters(clusters: PendingRecord['clusters']): void {
    this.#record = { ...this.#record, clusters }
  }

  /** The next write of the record says which password a cluster has accepted last. */
  noteLogin(clusterId: ClusterId, password: WhichPassword): void {
    const others = this.#record.accepted.filter((other) => other !== clusterId)
    this.#record = {
      ...this.#record,
      accepted: password === 'new' ? [...others, clusterId] : others,
    }
  }

  /**
   * @param change may be computed from the record as it is when the update runs
   * @param pending another pending password for the first user
   */
  update(change: Change | ((record: PendingRecord) => Change), pending?: Version): Promise<void> {
    return this.#inTurn(() =>
      this.#change(typeof change === 'function' ? change(this.record) : change, pending),
    )
  }

  /** A cluster that is noted already skips the queue, in which each update may wait for replicas. */
  async #noteWritten(clusterId: ClusterId): Promise<void> {
    if (this.record.written.includes(clusterId)) return
    await this.#inTurn(async () => {
      const { written } = this.record
      if (!written.includes(clusterId)) await this.#change({ written: [...written, clusterId] })
    })
  }

  #inTurn(update: () => Promise<void>): Promise<void> {
    const result = this.#updates.then(update)
    this.#updates = result.catch(() => undefined)
    return result
  }

  async #change(change: Change, pending?: Version): Promise<void> {
    const before = await this.check()
    await this.#put({ ...this.record, ...change }, pending ?? before, before)
  }

  async #put(record: PendingRecord, pending: Version, replaces: Version | null): Promise<void> {
    const { store, uuid, clock } = this.run.ports
    // If it kept the date of the start, `rotateIfDue` would rotate again right after a long pause.
    const version = { ...pending, versionId: uuid(), createdAt: clock.now().toISOString(), record }
    const won = await store
      .put(this.firstUser, 'pending', version, replaces?.versionId ?? null)
      .catch((error) => error)
    if (won !== true) await this.#requireStored(version, won)
    this.#record = record
    await this.run.recorder.emit({ type: 'record', record })
  }

  /**
   * A write can take effect although it seems to fail. Then a start must not say that it hasn't
   * begun.
   */
  async #requireStored({ versionId }: Version, failure: false | Error): Promise<void> {
    const { store } = this.run.ports
    const { rotationId } = this.record
    const { pending } = await store.read(this.firstUser)
    if (pending?.versionId === versionId) return

    let winner = recordIn(this.firstUser, pending)
    // While this process slept, another may have continued its rotation, or even ended it.
    const isStart = !this.run.recorder.state.begun
    if (isStart) winner = (await findEnding(store, rotationId, [this.firstUser]))?.record ?? winner
    if (isStart && winner?.rotationId === rotationId)
      await this.run.recorder.emit({ type: 'record', record: winner })
    else if (failure) throw failure
    throw new LockstepError({ code: 'TAKEN_OVER', owner: winner?.owner ?? null })
  }
}
