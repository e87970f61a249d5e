import { LockstepError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { ClusterId, RotationId } from '../../common/ids.js'
import type { JournalNotice } from '../../common/problems/journal.js'
import type { Store } from '../../store/store.js'
import type { Journals } from '../journal/journal.js'
import type { PendingRecord } from '../record/pending-record.js'
import { findEnding, findLastRotation } from '../record/record-store.js'
import type { RotationState } from './state.js'
import { readJournalState } from './status.js'

/** This host's rotations, oldest first, without those whose journal can't be read. */
export const readRotations = async (
  journals: Journals,
  notify: (notice: JournalNotice) => void,
): Promise<RotationState[]> => {
  const rotations: RotationState[] = []
  for (const rotationId of await journals.list()) {
    try {
      const state = await readJournalState(journals, rotationId)
      if (state !== null) rotations.push(state)
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error
      const { problem } = error
      if (problem.code !== 'JOURNAL_BROKEN' && problem.code !== 'JOURNAL_UNREADABLE') throw error
      notify({ code: 'JOURNAL_IGNORED', rotationId, problem })
    }
  }
  return rotations
}

/** Selects the rotation that a command refers to. An empty list matches every rotation. */
export interface RotationFilter {
  readonly rotationId: RotationId | null
  readonly clusterIds: readonly ClusterId[]
  readonly users: readonly UserKey[]
}

export const matchesFilter = (
  { rotationId, clusterIds, users }: RotationFilter,
  record: PendingRecord,
): boolean => {
  if (rotationId !== null) return rotationId === record.rotationId
  if (record.ofAdmin) return false
  const hasCluster = record.clusters.some(({ clusterId }) => clusterIds.includes(clusterId))
  const hasUser = record.users.some((user) => users.some((name) => sameName(name, user)))
  return (clusterIds.length === 0 || hasCluster) && (users.length === 0 || hasUser)
}

/** Whether the journal shows work that is left. Another host may have done it. */
export const isOpen = ({ begun, finished, stopped }: RotationState): boolean =>
  stopped === null ||
  (begun &&
    (finished === null || stopped.problems.some(({ code }) => code !== 'ROLLBACK_TOO_LATE')))

/**
 * The rotation that a command means if the store has no open one. The store decides which of the
 * ended ones is the last. A journal can only add one that never got to its end.
 * @param journal what this host's journals have as the last one
 */
export const lastRotation = async (
  store: Store,
  users: readonly UserKey[],
  journal: RotationState | null,
): Promise<RotationId | null> => {
  const ids = await Promise.all(users.map((user) => findLastRotation(store, user)))
  // IDs sort by time.
  const sorted = ids.filter((id) => id !== null).sort()
  const last = sorted.at(-1) ?? null
  if (journal === null || journal.finished !== null) return last

  const own = journal.record.rotationId
  if (last === null) return own
  // If a run was killed before it wrote its record, another host may have rotated since.
  if (!journal.begun) return isOpen(journal) && own > last ? own : last
  return (await findEnding(store, own, users)) === null ? own : last
}
