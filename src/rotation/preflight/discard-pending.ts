import { LockstepError } from '../../common/errors.js'
import { quietAfter } from '../engine/ownership.js'
import { keepDiscarded, type Starting } from '../passwords/keep-passwords.js'
import type { UserPasswords } from '../passwords/user-passwords.js'
import type { PendingRecord } from '../record/pending-record.js'
import { readRecordFor } from '../record/record-store.js'

/**
 * `discardPending`, the way out of a record that can't be continued: it removes the pending
 * versions that preflight has read. Their passwords stay in the store, and every cluster is behind
 * until a rotation has verified it.
 * @param record of the start that does this
 * @returns when the discarded rotation's commands can't arrive any more, in milliseconds since 1970
 * @throws {LockstepError} `TAKEN_OVER` if a pending version has changed since
 */
export const discardPending = async (
  run: Starting,
  record: PendingRecord,
  passwords: readonly UserPasswords[],
) => {
  const { store, clock } = run.ports
  let quietAt = 0
  // The first user's last, because the others point to its record.
  for (const known of passwords.toReversed()) {
    const { user, labels } = known
    if (labels.pending === null) continue
    const discarded = await readRecordFor(store, user, labels.pending).catch((error) => {
      // No run can work with a record that it can't read.
      if (error instanceof LockstepError) return null
      throw error
    })
    await keepDiscarded(run, record, known, discarded?.accepted ?? [])
    if (!(await store.discard(user, labels.pending.versionId))) {
      throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
    }
    if (discarded !== null) quietAt = Math.max(quietAt, quietAfter(discarded, clock.now()))
  }
  return quietAt
}
