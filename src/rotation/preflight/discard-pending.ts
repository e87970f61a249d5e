import { LockstepError } from '../../common/errors.js'
import { quietAfter } from '../engine/ownership.js'
import { keepDiscarded, type Starting } from '../passwords/keep-passwords.js'
import type { UserPasswords } from '../passwords/user-passwords.js'
import { clusterIdsOf, type PendingRecord } from '../record/pending-record.js'
import { isPointer, readRecordFor } from '../record/record-store.js'

/**
 * `discardPending`, the way out of a record that can't be continued: it removes the pending
 * versions that preflight has read. Their passwords stay in the store, and every cluster is behind
 * until a rotation has verified it.
 * @param record of the start that does this
 * @returns the discarded records whose commands may still arrive
 * @throws {LockstepError} `TAKEN_OVER` if a pending version has changed since
 */
export const discardPending = async (
  run: Starting,
  record: PendingRecord,
  passwords: readonly UserPasswords[],
) => {
  const { store, clock } = run.ports
  const unquiet: PendingRecord[] = []
  for (const known of passwords) {
    const { user, labels } = known
    if (labels.pending === null) continue
    const discarded = await readRecordFor(store, user, labels.pending).catch((error) => {
      // No run can work with a record that it can't read.
      if (error instanceof LockstepError) return null
      throw error
    })
    await keepDiscarded(run, record, known, discarded?.accepted ?? [])
    const now = clock.now()
    if (discarded !== null && quietAfter(discarded, now) > now.getTime()) unquiet.push(discarded)
  }
  // The record goes first. Otherwise a resume could finish without another user's password.
  const rank = ({ labels }: UserPasswords) => Number(isPointer(labels.pending?.record))
  for (const { user, labels } of passwords.toSorted((a, b) => rank(a) - rank(b))) {
    if (labels.pending !== null && !(await store.discard(user, labels.pending.versionId)))
      throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
  }
  return unquiet
}

/** What the record of a start says about the commands of discarded rotations that may arrive. */
export const afterDiscard = (record: PendingRecord, unquiet: readonly PendingRecord[]) => {
  // A late `syncUser` carries what its source has by then, which may be this start's password.
  const exposed = unquiet.flatMap(({ utility, written }) => (utility === 'cmu' ? written : []))
  const written = clusterIdsOf(record).filter((clusterId) => exposed.includes(clusterId))
  return { ...record, mixed: true, unanswered: null, written }
}
