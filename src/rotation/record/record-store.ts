import { hash } from 'node:crypto'
import * as z from 'zod'
import { LockstepError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { RotationId } from '../../common/ids.js'
import { isRotationError } from '../../common/recorded-problems.js'
import { invalidField, userKeySchema } from '../../common/schemas.js'
import type { SecretState, Store, Version } from '../../store/store.js'
import {
  type Ending,
  endingSchema,
  firstUserOf,
  OUTCOMES,
  type PendingRecord,
  recordSchema,
} from './pending-record.js'

// Records and endings come out of the store only through this file.

const pointerSchema = z.strictObject({ firstUser: userKeySchema })

/** What the pending versions of the other users contain instead of the record. */
export type RecordPointer = z.infer<typeof pointerSchema>

/** Whether a version's `record` only names the secret that has the real one. */
export const isPointer = (json: unknown): json is RecordPointer =>
  typeof json === 'object' &&
  json !== null &&
  'firstUser' in json &&
  pointerSchema.safeParse(json).success

/**
 * The record in a version of this user's secret. Null if it has none, or a pointer.
 * @throws {LockstepError} `RECORD_DAMAGED`
 */
export const recordIn = (user: UserKey, version: Version | null): PendingRecord | null => {
  if (version?.record === undefined || isPointer(version.record)) return null
  const damaged = (field: string) => new LockstepError({ code: 'RECORD_DAMAGED', user, field })
  const { data: record, error } = recordSchema.safeParse(version.record)
  if (error !== undefined) throw damaged(invalidField(error))
  if (record.rotationId !== version.rotationId) throw damaged('rotationId')
  if (!record.users.some((own) => sameName(own, user))) throw damaged('users')
  return record
}

/**
 * Reads the first user's labels.
 * @throws {LockstepError} `TAKEN_OVER` if the record has another owner than `known`, or none;
 *   `RECORD_DAMAGED`
 */
export const readOwned = async (store: Store, known: PendingRecord) => {
  const firstUser = firstUserOf(known)
  const { pending, ...labels } = await store.read(firstUser)
  const found = recordIn(firstUser, pending)
  if (pending !== null && found?.owner.runId === known.owner.runId)
    return { ...labels, pending, found }
  throw new LockstepError({ code: 'TAKEN_OVER', owner: found?.owner ?? null })
}

/**
 * The record of the rotation that a user's pending version belongs to; null if it was removed.
 * @throws {LockstepError} `RECORD_DAMAGED`
 */
export const readRecordFor = async (store: Store, user: UserKey, pending: Version | null) => {
  const own = recordIn(user, pending)
  const firstUser = isPointer(pending?.record) ? pending.record.firstUser : own?.users[0]
  if (firstUser === undefined || sameName(firstUser, user)) return own

  const labels = await store.read(firstUser).catch((error) => {
    if (!(error instanceof LockstepError) || error.code === 'STORE_UNREADABLE') throw error
    // Its advice would be about a secret that only this version names.
    throw new LockstepError({
      code: 'RECORD_DAMAGED',
      user,
      field: own === null ? 'firstUser' : 'users',
    })
  })
  const record = recordIn(firstUser, labels.pending)
  return record?.rotationId === pending?.rotationId ? record : null
}

/**
 * Whether a pending version belongs to a rotation that has lost its record, and never ended.
 * `discardPending` leaves such a version in the secret of each user that it doesn't name.
 */
export const isOrphan = async (
  store: Store,
  user: UserKey,
  pending: Version | null,
): Promise<boolean> => {
  if (!pending?.rotationId || !isPointer(pending.record)) return false
  const record = await readRecordFor(store, user, pending).catch((error) => {
    if (isRotationError(error)) return undefined
    throw error
  })
  return (
    record === null &&
    (await findEnding(store, pending.rotationId, [pending.record.firstUser])) === null
  )
}

/**
 * The records of these users, or without any, of all users that the store lists. Each comes with
 * its ending, which is null while its rotation is open.
 * @throws {LockstepError} `RECORD_DAMAGED`
 */
export const findRecords = async (store: Store, users: readonly UserKey[]) => {
  const candidates = users.length > 0 ? users : await store.users()
  const read = async (user: UserKey) => readRecordFor(store, user, (await store.read(user)).pending)
  const records = (await Promise.all(candidates.map(read))).filter((record) => record !== null)
  const distinct = [...new Map(records.map((record) => [record.rotationId, record])).values()]
  return Promise.all(
    distinct.map(async (record) => ({ record, ending: await readEndingOf(store, record) })),
  )
}

/** Like `findRecords`, but only the records of open rotations. */
export const findOpenRecords = async (store: Store, users: readonly UserKey[]) =>
  (await findRecords(store, users)).filter(({ ending }) => !ending).map(({ record }) => record)

/**
 * The ending of a record's rotation, if it has one. Then the record only awaits its removal.
 */
export const readEndingOf = async (store: Store, record: PendingRecord) => {
  const ending = record.finishing ? await readLastEnding(store, firstUserOf(record)) : null
  // Not by its owner: one that was taken over may still have written it, under the same ID.
  const { rotationId, direction } = ending?.record ?? {}
  return rotationId === record.rotationId && direction === record.direction ? ending : null
}

/**
 * Like `readOwned`, for a run that wants to take the record over.
 * @throws {LockstepError} also `TAKEN_OVER` if the rotation has ended
 */
export const readOpen = async (store: Store, known: PendingRecord) => {
  const labels = await readOwned(store, known)
  if ((await readEndingOf(store, labels.found)) === null) return labels
  throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
}

/**
 * The ID of the state that first has an ending. Every host can compute it, and so find it when it's
 * history.
 */
export const endingId = (rotationId: RotationId, outcome: Ending['outcome']): string =>
  hash('sha256', `${rotationId} ${outcome}`, 'hex')

/** An ending is history, so one that doesn't pass counts as none. */
const endingIn = (user: UserKey, state: SecretState | null): Ending | null => {
  const { data: ending } = endingSchema.safeParse(state?.ending)
  return ending?.record.users.some((own) => sameName(own, user)) ? ending : null
}

/** The last ending that was written to a user's secret. */
export const readLastEnding = async (store: Store, user: UserKey): Promise<Ending | null> =>
  endingIn(user, await store.readState(user))

/** The newest rotation of a secret that has ended, also if it was rolled back. */
export const findLastRotation = async (store: Store, user: UserKey): Promise<RotationId | null> => {
  const [{ current }, ending] = await Promise.all([store.read(user), readLastEnding(store, user)])
  // Only the first user's secret gets the ending. IDs sort by time.
  const ids = [current?.rotationId, ending?.record.rotationId].filter(
    (id) => id !== undefined && id !== null,
  )
  return ids.sort().at(-1) ?? null
}

/** @param users may include the rotation's first user; if empty, all users that the store lists */
export const findEnding = async (
  store: Store,
  rotationId: RotationId,
  users: readonly UserKey[],
): Promise<Ending | null> => {
  const isWanted = (ending: Ending | null) => ending?.record.rotationId === rotationId
  for (const user of users.length > 0 ? users : await store.users()) {
    const last = await readLastEnding(store, user)
    if (isWanted(last)) return last
    const states = await Promise.all(
      OUTCOMES.map((outcome) => store.findState(user, endingId(rotationId, outcome))),
    )
    const earlier = states.map((state) => endingIn(user, state)).find(isWanted)
    if (earlier !== undefined) return earlier
  }
  return null
}
