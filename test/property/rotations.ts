import type { PendingRecord } from '../../src/rotation/record/pending-record.js'
import type { Hsm } from '../world/fleet.js'
import type { World } from '../world/world.js'
import { CLAIMED } from './changes.js'

/** What the witness has seen of one rotation in the store. */
export interface Rotation {
  /** The process that wrote the first record. */
  readonly starter: number
  /** The clusters that the runs before the last one may have changed. */
  writtenEarlier: readonly string[]
  /** The last one in the store. */
  record: PendingRecord
  /** By user: the store's current password when the rotation began, and its last pending one. */
  readonly old: Map<string, string | null>
  readonly new: Map<string, string | null>
  /** By user: the store's previous password when the rotation began. */
  readonly previous: Map<string, string | null>
  /** Set when a password becomes current, or the record says that only the hook is left. */
  decided: 'forward' | 'back' | null
  /** Its runs have wanted two passwords for one user. */
  hasTurned: boolean
  /** A rollback has begun after applications had moved to the other user. */
  switchesBack: boolean
  /** The outcome that `--after-change` last succeeded with. */
  hook: string | null
  /** When each process last was the owner, in milliseconds. */
  readonly ownedUntil: Map<number, number>
}

/** Call it after each change of the store. Returns the rotation whose record is in the store. */
export const follow = (world: World, rotations: Map<string, Rotation>): Rotation | undefined => {
  for (const { ownedUntil } of rotations.values()) {
    for (const [pid, until] of ownedUntil)
      if (until > world.time.ms) ownedUntil.set(pid, world.time.ms)
  }
  const { record, storedRecord } = world
  // A takeover can win the record in the instant after its former owner has written the ending.
  const ended = rotations.get(storedRecord?.rotationId ?? '')
  ended?.ownedUntil.set(Number(storedRecord?.owner.pid), Number.POSITIVE_INFINITY)
  if (record === null) return undefined
  const { rotationId } = record
  const rotation = rotations.get(rotationId) ?? {
    starter: record.owner.pid,
    writtenEarlier: [],
    record,
    old: new Map(),
    new: new Map(),
    previous: new Map(),
    decided: null,
    hasTurned: false,
    switchesBack: false,
    hook: null,
    ownedUntil: new Map(),
  }
  rotations.set(rotationId, rotation)
  if (record.owner.pid !== rotation.record.owner.pid) rotation.writtenEarlier = record.written
  rotation.record = record
  rotation.hasTurned ||= record.direction === 'back' || record.replacing.length > 0
  rotation.ownedUntil.set(record.owner.pid, Number.POSITIVE_INFINITY)
  noteDecision(world, rotation)
  notePasswords(world, rotation)
  return rotation
}

const noteDecision = (world: World, rotation: Rotation): void => {
  const { rotationId, alternate, direction, finishing } = rotation.record
  const isCurrent = world.users.some(
    (user) => world.labels(user).current?.rotationId === rotationId,
  )
  if (alternate && direction === 'back' && isCurrent && !rotation.switchesBack) {
    rotation.switchesBack = true
    rotation.decided = null
    rotation.hook = null
  }
  // A switch can still be canceled when its promotion was next.
  if (alternate && direction === 'back' && !isCurrent && !finishing && !rotation.switchesBack)
    rotation.decided = null
  if (isCurrent && !rotation.switchesBack) rotation.decided ??= 'forward'
  if (!isCurrent && rotation.switchesBack) rotation.decided ??= 'back'
  if (finishing) rotation.decided ??= direction
}

const notePasswords = (world: World, rotation: Rotation): void => {
  for (const user of world.users) {
    const { pending, current, previous } = world.stored(user)
    // A repair sets the current password, even if that changed while the start was
    // frozen.
    if (pending !== null) rotation.new.set(user, rotation.record.repair ? current : pending)
    // Another host's repair may store a claim that every HSM accepts, in the instant of this one's
    // start.
    const hasMoved = rotation.record.repair && rotation.old.get(user) !== current
    if (rotation.old.has(user) && !(hasMoved && current === CLAIMED)) continue
    rotation.old.set(user, current)
    rotation.previous.set(user, previous)
  }
}

/** The users whose password has to be right on every HSM at the end. */
export const usersOf = ({ record, switchesBack }: Rotation): readonly string[] => {
  const { users, alternate, direction } = record
  if (alternate === null) return users.map((user) => user.slice(3))
  if (direction === 'forward') return [alternate.to.slice(3)]
  // A switch that is canceled has never changed the user in use.
  return switchesBack ? [alternate.from.slice(3)] : []
}

export const directionOf = ({ decided, record }: Rotation): 'forward' | 'back' =>
  decided ?? record.direction

/** The password that the user should have at the end. */
export const wantedOf = (rotation: Rotation, user: string): string | null | undefined =>
  (directionOf(rotation) === 'back' ? rotation.old : rotation.new).get(user)

export const isSkipped = ({ skipped }: Pick<PendingRecord, 'skipped'>, hsm: Hsm): boolean =>
  skipped.some(
    ({ clusterId, hsmId }) => clusterId === hsm.cluster.id && (hsmId === null || hsmId === hsm.id),
  )
