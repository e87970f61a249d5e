import { OperatorError } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { ClusterId, RotationId } from '../common/ids.js'
import type { Store } from '../store/store.js'
import { readBehind } from './behind.js'
import type { Journals } from './journal/journal.js'
import { subjectsOf } from './keep-passwords.js'
import type { Ending, PendingRecord, RunCheckpoint } from './pending-record.js'
import { type Problem, ProblemError } from './problem.js'
import { findEnding, findRecords, readLastEnding } from './record-store.js'
import { applyEntry, applyRecord, hasRun, type RotationState, stateOf } from './state.js'
import { endingOf, type Summary, summarize } from './summary.js'

export interface RotationRef {
  readonly rotationId: RotationId
  /** Where to look in the store if there is no journal. If empty, all users that the store lists. */
  readonly users: readonly UserKey[]
  /** The clusters of the settings. If there are none, those of the rotation count as behind. */
  readonly clusterIds?: readonly ClusterId[]
}

export interface Status {
  readonly state: RotationState
  readonly summary: Summary
  /** The result of comparing the journal with the checkpoint in the store. */
  readonly journalCheck: 'intact' | 'modified' | 'not-checked'
}

/**
 * What this host's journal says; null if it has none.
 * @param onHash is called with the hash of each line
 * @throws {OperatorError} `JOURNAL_BROKEN`, `JOURNAL_UNREADABLE`
 */
export const readState = async (
  journals: Journals,
  rotationId: RotationId,
  onHash?: (sha256: string) => void,
): Promise<RotationState | null> => {
  let state: RotationState | null = null
  await journals.read(rotationId, (entry, { sha256 }) => {
    state = applyEntry(state, entry)
    onHash?.(sha256)
  })
  return state
}

/**
 * What the journal and the store say together. Only the store shows what other hosts did.
 * @throws {ProblemError} `NO_ROTATION`
 * @throws {OperatorError} `JOURNAL_BROKEN`, unless the store has the rotation
 */
export const readStatus = async (
  { rotationId, users, clusterIds = [] }: RotationRef,
  ports: { journals: Journals; store: Store | null; isRunning(rotationId: RotationId): Promise<boolean> },
): Promise<Status> => {
  const { journals, store } = ports
  // The lock first: a run writes its last line before it releases its lock.
  const running = await ports.isRunning(rotationId)
  const hashes: string[] = []
  let damage: OperatorError | null = null
  const local = await readState(journals, rotationId, (sha256) => hashes.push(sha256)).catch((error) => {
    if (!(error instanceof OperatorError) || error.code !== 'JOURNAL_BROKEN') throw error
    damage = error
    return null
  })
  const stored = store && (await readStored(store, rotationId, local?.record.users.slice(0, 1) ?? users))

  const state = local ?? (stored && stateOf(stored.record))
  if (state === null) throw damage ?? new ProblemError({ code: 'NO_ROTATION' })
  // While a run on this host works, its journal is the best source. A frozen run may have been taken over.
  const isOwner = stored === null || (stored.ending === null && hasRun(state, stored.record.owner))
  if (running && local?.stopped === null && isOwner) {
    // The store gets each record before the journal does.
    if (stored !== null) applyRecord(state, stored.record)
    return { state, summary: summarize(state, true), journalCheck: 'not-checked' }
  }

  if (stored !== null) applyStored(state, stored)
  else if (store !== null) applyNotStored(state)
  if (store !== null && stored?.ending && (await isLast(store, state.record))) {
    const subjects = subjectsOf(state.record)
    state.behind = await readBehind(store, clusterIds.length > 0 ? { ...subjects, clusterIds } : subjects)
  }
  const journalCheck = damage !== null ? 'modified' : compare(state, hashes, stored?.checkpoint ?? null)
  const summary = summarize(state)
  const modified: Problem[] = journalCheck === 'modified' ? [{ code: 'JOURNAL_MODIFIED' }] : []
  const outcome = summary.problems[0]?.code === 'OWNER_MAY_BE_RUNNING' ? 'running' : summary.outcome
  return { state, summary: { ...summary, outcome, problems: [...modified, ...summary.problems] }, journalCheck }
}

interface Stored {
  readonly record: PendingRecord
  readonly promoted: boolean
  readonly ending: Ending | null
  readonly checkpoint: RunCheckpoint | null
}

const isCurrent = async (store: Store, { users, rotationId }: PendingRecord): Promise<boolean> =>
  (await store.read(users[0] as UserKey)).current?.rotationId === rotationId

/** What is behind now says nothing about an earlier rotation. */
const isLast = async (store: Store, { users, rotationId }: PendingRecord): Promise<boolean> =>
  (await readLastEnding(store, users[0] as UserKey))?.record.rotationId === rotationId

const readStored = async (store: Store, rotationId: RotationId, users: readonly UserKey[]): Promise<Stored | null> => {
  const record = (await findRecords(store, users)).find((open) => open.rotationId === rotationId)
  if (record !== undefined) {
    const promoted = await isCurrent(store, record)
    return { record, promoted, ending: null, checkpoint: record.held?.checkpoint ?? null }
  }
  const ending = await findEnding(store, rotationId, users)
  if (ending === null) return null
  let promoted = ending.outcome === 'completed' && !ending.record.repeat
  // A switch can be rolled back for as long as its version is current.
  if (promoted && ending.record.alternate !== null) promoted = await isCurrent(store, ending.record)
  return { record: ending.record, promoted, ending, checkpoint: ending.checkpoint }
}

const applyStored = (state: RotationState, { record, promoted, ending }: Stored): void => {
  const isLocal = hasRun(state, record.owner)
  applyRecord(state, record)
  state.promoted = promoted
  if (promoted && (record.alternate === null || record.direction === 'forward')) state.step = 'finalize'

  if (ending !== null) {
    state.finished = { outcome: ending.outcome, at: ending.endedAt }
    state.stopped = { problems: [], at: ending.endedAt }
  } else if (record.held !== null) {
    const at = state.stopped?.at ?? record.owner.since
    state.finished = record.finishing ? { outcome: endingOf(record, promoted), at } : null
    if (!isLocal || state.stopped === null) state.stopped = { problems: record.held.problems, at }
  } else if (!isLocal) {
    state.finished = null
    state.stopped = { problems: [{ code: 'OWNER_MAY_BE_RUNNING', owner: record.owner }], at: record.owner.since }
  }
}

/** A store may drop old endings, so an ending in the journal counts. */
const applyNotStored = (state: RotationState): void => {
  const at = state.stopped?.at ?? state.record.startedAt
  if (!state.begun) state.stopped ??= { problems: [{ code: 'KILLED', owner: state.record.owner }], at }
  else if (state.finished === null) {
    state.hsmUsers.clear()
    state.promoted = null
    state.stopped = { problems: [{ code: 'RECORD_MISSING' }], at }
  }
}

const compare = (state: RotationState, hashes: readonly string[], checkpoint: RunCheckpoint | null) => {
  if (checkpoint === null || !hasRun(state, checkpoint)) return 'not-checked'
  return hashes[checkpoint.entries - 1] === checkpoint.sha256 ? 'intact' : 'modified'
}
