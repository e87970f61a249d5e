import { LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { MAX_RESPONSE_TIMEOUT_MS } from '../../common/owner.js'
import { REUSE_MS, type Version } from '../../store/store.js'
import type { WhichPassword } from '../journal/events.js'
import { clusterIdsOf, firstUserOf, isIdle, type PendingRecord } from '../record/pending-record.js'
import { findEnding, readOwned, recordIn } from '../record/record-store.js'
import { changingClusters, quietAtOf } from '../record/scope.js'
import { skippedRegions } from '../record/skips.js'
import type { EngineOptions, RotationPorts } from './ports.js'
import type { Recorder } from './recorder.js'

/**
 * A command is sent at most this long after the record was read. A new owner's `quietAt` is that
 * much later.
 */
export const SEND_WITHIN_MS = 5_000

/** How long a check counts after it began. The store's answer may be older than the check. */
const CHECK_LASTS_MS = SEND_WITHIN_MS - REUSE_MS

/**
 * When no command of a record's owners can arrive any more, if it's taken away from them now, in
 * milliseconds since 1970.
 */
export const quietAfter = (record: PendingRecord, now: Date): number => {
  const recorded = quietAtOf(record, now)
  if (isIdle(record) && record.quietAt !== null) return recorded
  return Math.max(recorded, now.getTime() + record.owner.responseTimeoutMs + SEND_WITHIN_MS)
}

/**
 * One slow attempt may be a frozen process, or the first write to a cluster. After that many, the
 * store is too slow.
 */
const MAX_ATTEMPTS = 3

type Change = Partial<PendingRecord>

interface Context {
  readonly ports: RotationPorts
  readonly options: Pick<EngineOptions, 'bakeMs'>
  readonly recorder: Recorder
}

/**
 * The clusters that the store has as written for as long as a run works, so that the downtime needs
 * no write for each. Without the old password, that would rule out a rollback before the first
 * change. Beside a bake time, it would save nothing.
 */
const writtenAhead = (record: PendingRecord, { options }: Context): readonly ClusterId[] => {
  const { knowsOld, direction, repair, held, finishing } = record
  if (!knowsOld || direction === 'back' || held !== null || finishing) return []
  return options.bakeMs > 0 && !repair ? [] : clusterIdsOf({ clusters: changingClusters(record) })
}

/**
 * A process can sleep between any two requests. So before each write to the store, `check` runs
 * again unless its last answer is so recent that the write arrives before a new owner's `quietAt`.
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
      reads < MAX_ATTEMPTS && clock.now().getTime() - checkedAt >= CHECK_LASTS_MS;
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
   * @param former the records of the owners whose commands decide `quietAt`, if `record` can't say
   */
  static async take(
    run: Context,
    record: PendingRecord,
    pending: Version,
    replaces: Version | null,
    former: readonly PendingRecord[],
  ) {
    const { store, clock } = run.ports
    const ownership = new Ownership(run, record)
    const quietAt = () => Math.max(...former.map((one) => quietAfter(one, clock.now())))
    if (former.length > 0) {
      // If this run is killed before it writes the time, the next one counts with its timeout.
      const leftMs = quietAt() - clock.now().getTime() - SEND_WITHIN_MS
      const longestMs = Math.max(record.owner.responseTimeoutMs, leftMs)
      const responseTimeoutMs = Math.min(longestMs, MAX_RESPONSE_TIMEOUT_MS)
      ownership.note({ quietAt: null, owner: { ...record.owner, responseTimeoutMs } })
    }
    store.skipRegions?.(skippedRegions(record))
    await ownership.#put({}, pending, replaces)
    // Until now, an owner that is still running could send commands.
    if (former.length > 0) ownership.note({ quietAt: new Date(quietAt()).toISOString() })
    ownership.guard = guardStore(run.ports, () => ownership.check())
    return ownership
  }

  get record(): PendingRecord {
    return this.#record
  }

  get firstUser(): UserKey {
    return firstUserOf(this.record)
  }

  /**
   * Reads the record, again if the answer is already old, and returns the version that holds it.
   */
  async check(): Promise<Version> {
    const { store, clock } = this.run.ports
    for (let reads = 1; ; reads++) {
      const startedAt = clock.now().getTime()
      const { pending } = await readOwned(store, this.record)
      if (clock.now().getTime() - startedAt < CHECK_LASTS_MS || reads === MAX_ATTEMPTS)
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
      await this.markWritten(clusterId)
      await this.check()
      if (clock.now().getTime() - startedAt < CHECK_LASTS_MS) return
    }
    throw new LockstepError({
      code: 'STORE_TOO_SLOW',
      store: store.description,
      limitMs: CHECK_LASTS_MS,
    })
  }

  /** When no command that was sent can arrive any more, in milliseconds since 1970. */
  get quietAt(): number {
    return quietAtOf(this.record, this.run.ports.clock.now())
  }

  /** The next write of the record includes this change. */
  note(change: Change): void {
    this.#record = { ...this.#record, ...change }
  }

  /**
   * The next write of the record says that a command got no answer.
   * @param clusterIds those whose password it may change; null if skipping can't make it harmless
   * @param sentAt in milliseconds since 1970
   */
  noteUnanswered(clusterIds: readonly ClusterId[] | null, sentAt: number): void {
    const { clock, client } = this.run.ports
    const earlier = this.quietAt <= clock.now().getTime() ? [] : this.record.unanswered
    const isKnown = earlier !== null && clusterIds !== null
    this.note({
      quietAt: new Date(Math.max(this.quietAt, sentAt + client.responseTimeoutMs)).toISOString(),
      unanswered: isKnown ? [...new Set([...earlier, ...clusterIds])] : null,
    })
  }

  /** The next write of the record says which password a cluster has accepted last. */
  noteLogin(clusterId: ClusterId, password: WhichPassword): void {
    const others = this.#record.accepted.filter((other) => other !== clusterId)
    this.note({ accepted: password === 'new' ? [...others, clusterId] : others })
  }

  /**
   * @param change may be computed from the record as it is when the update runs
   * @param pending another pending password for the first user
   */
  update(change: Change | ((record: PendingRecord) => Change), pending?: Version): Promise<void> {
    return this.inTurn(() =>
      this.#change(typeof change === 'function' ? change(this.record) : change, pending),
    )
  }

  /** The store has a cluster as written before a command is sent to it. */
  async markWritten(clusterId: ClusterId): Promise<void> {
    const withCluster = ({ written, reached }: PendingRecord) => ({
      written: [...new Set([...written, clusterId])],
      reached: [...new Set([...reached, clusterId])],
    })
    const isStored = ({ written, reached }: PendingRecord) =>
      written.includes(clusterId) && (reached.includes(clusterId) || this.run.options.bakeMs === 0)
    if (isStored(this.record) || writtenAhead(this.record, this.run).includes(clusterId))
      return this.note(withCluster(this.record))
    await this.inTurn(async () => {
      if (!isStored(this.record)) await this.#change(withCluster(this.record))
    })
  }

  /** Runs writes to the store one at a time, since targets work in parallel. */
  inTurn(update: () => Promise<void>): Promise<void> {
    const result = this.#updates.then(update)
    this.#updates = result.catch(() => undefined)
    return result
  }

  async #change(change: Change, pending?: Version): Promise<void> {
    const before = await this.check()
    await this.#put(change, pending ?? before, before)
  }

  async #put(change: Change, pending: Version, replaces: Version | null): Promise<void> {
    const { store, uuid, clock } = this.run.ports
    const exact = { ...this.record, ...change }
    const written = [...new Set([...exact.written, ...writtenAhead(exact, this.run)])]
    const record = { ...exact, written }
    // If it kept the date of the start, `rotateIfDue` would rotate again right after a long pause.
    const version = { ...pending, versionId: uuid(), createdAt: clock.now().toISOString(), record }
    const won = await store
      .put(this.firstUser, 'pending', version, replaces?.versionId ?? null)
      .catch((error) => error)
    if (won !== true) await this.#requireStored(version, won)
    // Other targets may have noted something meanwhile.
    this.note(change)
    await this.run.recorder.emit({ type: 'record', record: this.record })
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
