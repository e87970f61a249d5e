import { hasCode } from '../common/errors.js'
import { sameName, type UserKey } from '../common/hsm-user.js'
import type { Store } from '../store/store.js'
import { guardStore } from './engine/ownership.js'
import type { RotationPorts } from './engine/ports.js'
import type { PendingRecord } from './record/pending-record.js'
import { readOwned } from './record/record-store.js'

// A rotation has ended once its ending is in the store. Its record stays until no command of it can
// arrive any more, so that the next rotation isn't overwritten by one. Any command may remove it
// then: that needs no lock, and no ownership.

/**
 * Removes the pending labels of a rotation that has ended. It's no error if another command is
 * faster.
 * @param users those that the settings name, since a record must not choose other secrets
 */
export const removeRecord = async (
  ports: Pick<RotationPorts, 'store' | 'clock'>,
  record: PendingRecord,
  users: readonly UserKey[],
): Promise<void> => {
  const { store } = ports
  const [first, ...others] = record.users as [UserKey, ...UserKey[]]
  const isNamed = (user: UserKey) => users.some((named) => sameName(named, user))
  guardStore(ports, () => readOwned(store, record))
  try {
    // The record comes last. Otherwise a kill could leave a pending password without one.
    await Promise.all(others.filter(isNamed).map((user) => discardOther(store, record, user)))
    if (!isNamed(first)) return
    await discard(store, first, (await readOwned(store, record)).pending.versionId)
  } catch (error) {
    if (!hasCode(error, 'TAKEN_OVER')) throw error
  } finally {
    store.guardWrites?.(async () => {})
  }
}

const discardOther = async (store: Store, { rotationId }: PendingRecord, user: UserKey) => {
  const { pending } = await store.read(user)
  if (pending?.rotationId === rotationId) await discard(store, user, pending.versionId)
}

const discard = async (store: Store, user: UserKey, versionId: string): Promise<void> => {
  await store.discard(user, versionId).catch(async (error) => {
    // Only the answer may be lost.
    if ((await store.read(user)).pending?.versionId === versionId) throw error
  })
}
