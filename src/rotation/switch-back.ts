import type { KnownCluster } from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import type { Labels, Store } from '../store/store.js'
import { guardStore } from './engine/ownership.js'
import { newOwner, type OwnerPorts } from './engine/run.js'
import type { RotationRef } from './history/status.js'
import { switchesUser, userOf } from './record/alternate.js'
import {
  clusterIdsOf,
  firstUserOf,
  NO_PROGRESS,
  type PendingRecord,
} from './record/pending-record.js'
import { recordIn } from './record/record-store.js'
import { hasCluster, type Scope } from './record/scope.js'

// A rollback after the end of a switch opens that rotation again. From there on, it's a rollback
// like any other.

/** Whether the store still has the version that a rotation switched from. */
export const canSwitchBack = ({ users, alternate }: PendingRecord, { previous }: Labels): boolean =>
  Boolean(previous?.password) && userOf(users, previous) === alternate?.from

/**
 * Whether a later switch was rolled back. Then the previous version is that one's, and a rollback
 * of the current one would bring back the very password that a person has rejected. The ID of a
 * rotation begins with its time.
 */
export const wasSwitchedBack = ({ current, previous }: Labels): boolean =>
  Boolean(current?.rotationId && previous?.rotationId && previous.rotationId > current.rotationId)

/** A completed rotation of alternating users that can still be rolled back. */
export interface Switch {
  /** A rollback that has paused before its first step. */
  readonly record: PendingRecord
  /**
   * Writes that record, once the switch's is removed, and returns it. It gets an owner of its own,
   * or the switch's run and its journal would speak for the rollback.
   * @throws {LockstepError} `TAKEN_OVER`
   */
  reopen(ports: OwnerPorts): Promise<PendingRecord>
}

/**
 * Null if it's another kind of rotation, or if its version isn't current any more. That version has
 * the record.
 * @throws {LockstepError} `RECORD_DAMAGED`
 */
export const findSwitch = async (
  store: Store,
  { rotationId, users }: RotationRef,
  scope: Scope,
): Promise<Switch | null> => {
  for (const user of users) {
    const { current } = await store.read(user)
    const ended = current?.rotationId === rotationId ? recordIn(user, current) : null
    if (ended !== null) return switchesUser(ended) ? readSwitch(store, ended, scope) : null
  }
  return null
}

const readSwitch = async (
  store: Store,
  ended: PendingRecord,
  scope: Scope,
): Promise<Switch | null> => {
  const user = firstUserOf(ended)
  const labels = await store.read(user)
  const { pending, current } = labels
  const isOfOther = pending !== null && pending.rotationId !== ended.rotationId
  if (isOfOther || current?.rotationId !== ended.rotationId) return null
  if (!canSwitchBack(ended, labels) || wasSwitchedBack(labels)) return null

  // What the switch skipped may be back, and its applications get the former user too.
  const isOutside = (cluster: KnownCluster) => scope.family !== null && !hasCluster(scope, cluster)
  const outside = clusterIdsOf({ clusters: ended.clusters.filter(isOutside) })
  const skipped = ended.skipped.filter(({ clusterId }) => outside.includes(clusterId))
  // Without a problem, the status of a rollback that gets no further would have no next command.
  const problems = [{ code: 'INTERRUPTED' }] as const
  // If a person's Ctrl-C ends the run before its takeover, nothing else would say so to a job.
  const held = { problems, byCtrlC: true, checkpoint: null }
  // The record of the switch was removed only when no command of it could arrive any more.
  const { quietAt } = NO_PROGRESS
  const record = { ...ended, direction: 'back', finishing: false, quietAt, skipped, held } as const

  const reopen: Switch['reopen'] = async (ports) => {
    const { uuid, clock } = ports
    await store.checkWritable([user])
    const versionId = uuid()
    const takenOver = new LockstepError({ code: 'TAKEN_OVER', owner: null })
    const check = async () => {
      if ((await store.read(user)).current?.versionId !== current.versionId) throw takenOver
    }
    const guard = guardStore({ store, clock }, check)
    await guard()
    const reopened = { ...record, owner: newOwner(ports) }
    const version = { ...current, versionId, record: reopened }
    const won = await store.put(user, 'pending', version, null).catch(async (error) => {
      // Only the answer may be lost.
      if ((await store.read(user)).pending?.versionId === versionId) return true
      // If this process slept, another may have finished the rollback.
      await check()
      throw error
    })
    if (!won) throw takenOver
    return reopened
  }
  return { record, reopen }
}
