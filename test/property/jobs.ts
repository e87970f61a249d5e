import { SEND_WITHIN_MS } from '../../src/rotation/engine/ownership.js'
import type { Version } from '../../src/store/store.js'
import { EVERY_MS, isJob } from '../world/command.js'
import type { Process } from '../world/process.js'
import type { World } from '../world/world.js'
import { hasSlept } from './calls.js'
import type { Listings } from './listings.js'
import { directionOf, isSkipped, type Rotation } from './rotations.js'

/** A job may rotate this much before `every` has passed, so that a daily one skips no day. */
const EARLY_MS = 3_600_000

/** Judges `start --due`, which has to leave every decision to people. */
export class Jobs {
  /** When the oldest current password was first stored. It's NaN if its age isn't known. */
  #changedAt: number
  /** The run that has last written the record, and the record's direction then. */
  #last: { readonly owner: Process; readonly direction: string } | null = null
  /** A person has rolled a rotation back, and hasn't completed one since. */
  #wasRolledBack = false

  constructor(
    private readonly world: World,
    private readonly listings: Listings,
    private readonly report: (violation: string) => void,
  ) {
    this.#changedAt = dateOf(world.labels().current)
  }

  /** Call it after each change of the store, with the rotation that was open before, and now. */
  follow(process: Process, before: Rotation | undefined, now: Rotation | undefined): void {
    if (now !== undefined && isJob(process.commandLine)) {
      if (before === undefined) this.#checkStart(process, now)
      else this.#checkTakeover(process, now)
    }
    if (now === undefined && before !== undefined) this.#noteEnd(before)
    // A start makes a typed password or an accepted claim current before it has a record.
    if (now === undefined) this.#noteAge()
    if (now?.record.owner.pid === process.pid)
      this.#last = { owner: process, direction: now.record.direction }
  }

  /** Call it when a job has found nothing to do, and nothing wrong. */
  judgeIdle(process: Process): void {
    const { world } = this
    const hasStoreChanged = process.storeVersion !== world.storeVersion
    if (hasStoreChanged || hasSlept(process)) return
    if (world.record !== null) this.report('a job is content, and a rotation is open')
    if (process.startedAt > this.#changedAt + EVERY_MS)
      this.report('a job is content, and the password is due')
    for (const { id } of world.clusters) {
      if (this.listings.sawCold(process, world.cluster(id))) continue
      if (
        world.inUse.some((user) =>
          world.kept(id, user).some((kept) => kept !== world.stored(user).current),
        )
      )
        this.report(`a job is content, and ${id} is behind`)
    }
  }

  #checkStart(process: Process, { record, old }: Rotation): void {
    const { world } = this
    const isOther = (user: string) =>
      world.hsms
        .filter((hsm) => !isSkipped(record, hsm))
        .map(({ accounts }) => accounts.get(user))
        .some((account) => account?.setBy && account.password !== old.get(user))
    if (record.repair || world.inUse.some(isOther)) this.report('a job repairs')
    if (wasOvertaken(process)) return
    if (this.#wasRolledBack) this.report("a job rotates after a person's rollback")
    if (world.time.ms < this.#changedAt + EVERY_MS - EARLY_MS)
      this.report("a job rotates a password that isn't due")
  }

  #checkTakeover(process: Process, { record }: Rotation): void {
    if (this.#last === null || record.owner.pid !== process.pid) return
    const { owner, direction } = this.#last
    if (direction !== record.direction) this.report('a job turns a rotation around')
    if (owner !== process && wasPausedByPerson(owner)) this.report("a job ends a person's pause")
  }

  #noteEnd(rotation: Rotation): void {
    const { record } = rotation
    const isBack = directionOf(rotation) === 'back'
    if (!record.repair) this.#wasRolledBack = isBack
  }

  #noteAge(): void {
    const dates = this.world.inUse.map((user) => dateOf(this.world.labels(user).current))
    this.#changedAt = Math.min(...dates)
  }
}

/**
 * Whether another machine's whole rotation fit between a recent reading and the arrival of the
 * job's first write. The machines share no lock, and the store's compare-and-set sees no pending
 * version either time.
 */
const wasOvertaken = (process: Process): boolean => {
  const { world } = process
  const read = process.callsOf('store.read').at(-1)
  const write = process.callsOf('store.put').at(-1)
  if (read === undefined || write === undefined || write.at - read.at >= SEND_WITHIN_MS)
    return false
  const isAfterRead = (words: string) =>
    world.processes.some(
      (other) => other !== process && other.callsOf(words).some(({ index }) => index > read.index),
    )
  return isAfterRead('store.put pending') && isAfterRead('store.discard')
}

/** It counts only if the run could still write that into the record. */
const wasPausedByPerson = (process: Process): boolean => {
  const faults = process.calls.flatMap(({ fault }) => fault ?? [])
  if (process.state !== 'ended' || faults.some((fault) => fault !== 'ctrl-c')) return false
  return process.codes.includes('PAUSE_REQUESTED') || process.codes.includes('INTERRUPTED')
}

/** It's NaN for a password that a person has typed. */
const dateOf = (version: Version | null): number => {
  const isTyped = version === null || (version.rotationId === null && version.clusters.length > 0)
  return isTyped ? Number.NaN : Date.parse(version.createdAt)
}
