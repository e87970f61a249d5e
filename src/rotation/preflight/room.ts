import { allSettled } from '../../common/all-settled.js'
import { LockstepError } from '../../common/errors.js'
import type { Store } from '../../store/store.js'
import { secretsOf } from '../record/alternate.js'
import { firstUserOf, type PendingRecord } from '../record/pending-record.js'

// Each write of the record is a version, and a secret has room for only so many in a day. In a full
// secret, a rotation could neither continue nor roll back.

/**
 * One more run that pauses, and one that ends the rotation: a takeover each, two each for a
 * confirmation, the pause, the kept passwords, a copy for other tools' keys, `finishing` and the
 * ending. With a bake time, or without the old password, each cluster is also noted as written.
 * A run that has nothing to confirm may need one for a record that stays.
 */
const versionsToEnd = ({ clusters }: PendingRecord): number => clusters.length + 11

/**
 * What comes before: a filler, kept and typed passwords, the record, its pause, and the end of a
 * switch.
 */
const VERSIONS_TO_BEGIN = 9

/** With less room than this, a job retries at most hourly, so that the rest lasts for the day. */
const VERSIONS_TO_HURRY = 50
/** Short enough for an hourly job. */
const SLOW_RETRY_MS = 55 * 60_000

/**
 * A rotation begins only if its secrets have room for all of it, and for its rollback.
 * @throws {LockstepError} `STORE_FULL`
 */
export const requireRoom = (store: Store, record: PendingRecord): Promise<void> =>
  allSettled(
    secretsOf(record).map(async (user) => {
      // A repair begins with little more than its record, and its rollback writes no cluster.
      const toBegin = record.repair ? 0 : VERSIONS_TO_BEGIN
      const until = await store.fullUntil?.(user, toBegin + versionsToEnd(record))
      if (until) throw new LockstepError({ code: 'STORE_FULL', user, until })
    }),
  )

/**
 * When a job may resume a rotation and still leave a person room to end it: UTC, ISO 8601. Null if
 * it may now.
 */
export const readNextRetryAt = async (
  store: Store,
  record: PendingRecord,
  now: Date,
): Promise<string | null> => {
  const fullUntil = async (versions: number) =>
    (await store.fullUntil?.(firstUserOf(record), versions)) ?? null
  if ((await fullUntil(VERSIONS_TO_HURRY)) === null) return null
  // Another host's clock may be ahead.
  const sinceMs = now.getTime() - Date.parse(record.owner.since)
  if (Math.abs(sinceMs) < SLOW_RETRY_MS)
    return new Date(now.getTime() - sinceMs + SLOW_RETRY_MS).toISOString()
  return fullUntil(versionsToEnd(record))
}
