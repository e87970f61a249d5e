import type { UserKey } from '../domain/hsm-user.js'
import type { ClusterId } from '../domain/ids.js'
import type { Version } from '../store/store.js'
import type { PendingRecord } from './pending-record.js'
import type { RotationPorts } from './ports.js'
import { ProblemError } from './problem.js'
import { recordIn } from './record-store.js'
import type { Recorder } from './recorder.js'

/** A command is sent at most this long after the record was read. A new owner waits that much longer. */
export const SEND_WITHIN_MS = 5_000

/** After that many slow reads in a row it's the store that is slow, and not this process that was frozen. */
const MAX_READS = 3

type Ports = Pick<RotationPorts, 'store' | 'clock' | 'uuid'>

/** The pending record, while this run owns it. Every method throws `TAKEN_OVER` once it doesn't. */
export class Ownership {
  #updates: Promise<unknown> = Promise.resolve()

  private constructor(
    public record: PendingRecord,
    private readonly ports: Ports,
    private readonly recorder: Recorder,
  ) {}

  /**
   * Writes the record into the first user's pending version, by compare-and-set.
   * @param replaces the pending version that the run has read
   */
  static async take(
    record: PendingRecord,
    pending: Version,
    replaces: Version | null,
    ports: Ports,
    recorder: Recorder,
  ): Promise<Ownership> {
    const ownership = new Ownership(record, ports, recorder)
    await ownership.#put(record, pending, replaces)
    return ownership
  }

  get firstUser(): UserKey {
    return this.record.users[0] as UserKey
  }

  /** Reads the record, and returns the version that holds it. */
  async check(): Promise<Version> {
    const { pending } = await this.ports.store.read(this.firstUser)
    const owner = recordIn(pending)?.owner ?? null
    if (pending !== null && owner?.runId === this.record.owner.runId) return pending
    throw new ProblemError({ code: 'TAKEN_OVER', owner })
  }

  /** The last thing before a command is sent to a cluster. */
  async beforeWrite(clusterId: ClusterId): Promise<void> {
    await this.#inTurn(async () => {
      const { written } = this.record
      if (!written.includes(clusterId)) await this.#change({ written: [...written, clusterId] })
    })
    const { clock } = this.ports
    for (let reads = 1; reads <= MAX_READS; reads++) {
      const startedAt = clock.now().getTime()
      await this.check()
      if (clock.now().getTime() - startedAt < SEND_WITHIN_MS) return
    }
  }

  /** @param pending another pending password for the first user */
  update(change: Partial<PendingRecord>, pending?: Version): Promise<void> {
    return this.#inTurn(() => this.#change(change, pending))
  }

  #inTurn(update: () => Promise<void>): Promise<void> {
    const result = this.#updates.then(update)
    this.#updates = result.catch(() => undefined)
    return result
  }

  async #change(change: Partial<PendingRecord>, pending?: Version): Promise<void> {
    const before = await this.check()
    await this.#put({ ...this.record, ...change }, pending ?? before, before)
  }

  async #put(record: PendingRecord, pending: Version, replaces: Version | null): Promise<void> {
    const { store, uuid } = this.ports
    const version = { ...pending, versionId: uuid(), record }
    const won = await store
      .put(this.firstUser, 'pending', version, replaces?.versionId ?? null)
      .catch(async (error) => {
        // Only the answer may be lost. Then a start must not say that it hasn't begun.
        if ((await store.read(this.firstUser)).pending?.versionId === version.versionId) return true
        throw error
      })
    if (!won) {
      const winner = recordIn((await store.read(this.firstUser)).pending)
      throw new ProblemError({ code: 'TAKEN_OVER', owner: winner?.owner ?? null })
    }
    this.record = record
    await this.recorder.emit({ type: 'record', record })
  }
}
