import * as z from 'zod'
import { switchesUser } from './alternate.js'
import type { PendingRecord } from './pending-record.js'

export const rollbackVerdictSchema = z.strictObject({
  possible: z.boolean().nullable(),
  reason: z.enum([
    'old-password-known',
    'alternate',
    'nothing-written',
    'old-password-unknown',
    'too-late',
    'ended',
    'not-checked',
  ]),
})

/**
 * Whether `rotate rollback` would restore the old password. `possible` is null if that isn't known.
 */
export type RollbackVerdict = Readonly<z.infer<typeof rollbackVerdictSchema>>

/** Whether a rollback is possible. The plan, `status` and `rollback` itself all use it. */
export const rollbackVerdict = (record: PendingRecord, promoted: boolean): RollbackVerdict => {
  if (switchesUser(record)) return { possible: true, reason: 'alternate' }
  if (promoted || (record.finishing && record.direction === 'forward'))
    return { possible: false, reason: 'too-late' }
  if (record.knowsOld) return { possible: true, reason: 'old-password-known' }
  if (record.written.length === 0) return { possible: true, reason: 'nothing-written' }
  return { possible: false, reason: 'old-password-unknown' }
}
