import type { UserKey } from '../domain/hsm-user.js'
import type { ClusterId } from '../domain/ids.js'
import type { Journals } from '../rotation/journal/journal.js'
import type { PendingRecord } from '../rotation/pending-record.js'
import { ProblemError } from '../rotation/problem.js'
import { findRecords } from '../rotation/record-store.js'
import { readState } from '../rotation/status.js'
import type { Store } from '../store/store.js'

/**
 * A replicated user could bring back a password that an open rotation has already replaced.
 * @param users whose secrets to read, besides those that the store lists
 * @throws {ProblemError} `ROTATION_IN_PROGRESS`
 */
export const refuseOpenRotation = async (
  clusterIds: readonly ClusterId[],
  { store, journals, users }: { store: Store | null; journals: Journals; users: readonly UserKey[] },
): Promise<void> => {
  const records =
    store === null ? await openInJournals(journals) : await findRecords(store, [...users, ...(await store.users())])
  const open = records.find(({ clusters }) => clusters.some(({ clusterId }) => clusterIds.includes(clusterId)))
  if (open === undefined) return
  throw new ProblemError({ code: 'ROTATION_IN_PROGRESS', rotationId: open.rotationId, user: open.users[0] as UserKey })
}

const openInJournals = async (journals: Journals): Promise<readonly PendingRecord[]> => {
  const records: PendingRecord[] = []
  for (const rotationId of await journals.list()) {
    const state = await readState(journals, rotationId)
    if (state?.begun && state.finished === null) records.push(state.record)
  }
  return records
}
