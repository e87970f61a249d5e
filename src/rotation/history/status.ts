import { isDeepStrictEqual } from 'node:util'
import { LockstepError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { ClusterId, RotationId } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import { withoutText } from '../../common/recorded-problems.js'
import type { Store } from '../../store/store.js'
import type { Entry } from '../journal/events.js'
import type { Journals } from '../journal/journal.js'
import { readBehind, subjectsOf } from '../record/behind.js'
import { clusterIdsOf, failedAfterHook, type PendingRecord } from '../record/pending-record.js'
import { findEnding, findOpenRecords, readLastEnding } from '../record/record-store.js'
import { isWithin, type Scope } from '../record/scope.js'
import {
  compareWithStore,
  type Evidence,
  type JournalLines,
  readJournalLines,
  type Stored,
  unverified,
} from './evidence.js'
import { applyEntry, applyRecord, hasRun, type RotationState, stateOf } from './state.js'
import { finalOutcomeOf, type Summary, summarize } from './summary.js'

export interface RotationRef {
  readonly rotationId: RotationId
  /**
   * Where to look in the store if there is no journal. If empty, all users that the store lists.
   */
  readonly users: readonly UserKey[]
  /** The clusters of the settings. If there are none, those of the rotation count as behind. */
  readonly clusterIds?: readonly ClusterId[]
  /** With a family, a journal that names anything else counts only if the store has the same. */
  readonly scope?: Scope
}

export interface Status {
  readonly state: RotationState
  readonly summary: Summary
  readonly evidence: Evidence
}

/** Where `readStatus` looks. */
export interface StatusPorts {
  readonly journals: Journals
  readonly store: Store | null
  /**
   * The name of this host. Without it, a checkpoint whose run the journal lacks counts as another
   * host's.
   */
  readonly host?: string
  isRunning(rotationId: RotationId): Promise<boolean>
}

/** What entries say; null if there are none. */
export const stateAfter = (entries: readonly Entry[]): RotationState | null =>
  entries.reduce<RotationState | null>(applyEntry, null)

/**
 * What this host's journal says; null if it has none.
 * @throws {LockstepError} `JOURNAL_BROKEN`, `JOURNAL_UNREADABLE`
 */
export const readJournalState = async (
  journals: Journals,
  rotationId: RotationId,
): Promise<RotationState | null> => {
  let state: RotationState | null = null
  await journals.read(rotationId, (entry) => {
    state = applyEntry(state, entry)
  })
  return state
}

/**
 * What the journal and the store say together. Only the store shows what other hosts did. If it has
 * a checkpoint of this journal, later lines don't count.
 * @throws {LockstepError} `NO_ROTATION`
 * @throws {LockstepError} `JOURNAL_BROKEN`, `JOURNAL_DOES_NOT_FIT`, unless the store has the
 *   rotation
 */
export const readStatus = async (ref: RotationRef, ports: StatusPorts): Promise<Status> => {
  const { journals, store } = ports
  // The lock first: a run writes its last line before it releases its lock.
  const isRunning = await ports.isRunning(ref.rotationId)
  const journal = await readJournalLines(journals, ref.rotationId)
  const isAtWork =
    isRunning && isUsable(journal, ref) && stateAfter(journal.entries)?.stopped === null
  const stored = store && (await findStored(store, ref, journal))
  if (store === null || stored === null) return readJournalStatus(ref, store, { journal, isAtWork })

  // The store may have a checkpoint of lines that were written while it was read.
  const latest = isRunning ? await readJournalLines(journals, ref.rotationId) : journal
  const evidence = compareWithStore(latest, stored, ports.host ?? null)
  return statusWithStore(ref, store, stored, evidence, isAtWork)
}

const isUsable = ({ damage, record }: JournalLines, { scope }: RotationRef): boolean =>
  damage === null && record !== null && (scope === undefined || isWithin(record, scope))

/** For a rotation that the store doesn't have, or if there is no store to ask. */
const readJournalStatus = async (
  ref: RotationRef,
  store: Store | null,
  { journal, isAtWork }: { readonly journal: JournalLines; readonly isAtWork: boolean },
): Promise<Status> => {
  if (journal.damage !== null) throw journal.damage
  const state = stateAfter(journal.entries)
  if (state === null) throw new LockstepError({ code: 'NO_ROTATION' })
  const family = ref.scope?.family ?? null
  if (!isUsable(journal, ref))
    throw new LockstepError({ code: 'JOURNAL_DOES_NOT_FIT', rotationId: ref.rotationId, family })

  if (store !== null && !isAtWork) applyNotStored(state)
  state.behind = await readBehindAtEnd(state, ref, store)
  const evidence = unverified(journal, store === null ? 'no-store' : 'no-checkpoint')
  return { state, summary: { ...summaryOf(state, isAtWork), journalOnly: true }, evidence }
}

/** For a rotation that the store has. The journal adds only the lines of the evidence. */
const statusWithStore = async (
  ref: RotationRef,
  store: Store,
  stored: Stored,
  evidence: Evidence,
  isAtWork: boolean,
): Promise<Status> => {
  const state = stateAfter(evidence.entries) ?? stateOf(stored.record)
  // While a run on this host works, its journal is the best source. A frozen run may have been
  // taken over.
  if (isAtWork && stored.ending === null && hasRun(state, stored.record.owner)) {
    // The store gets each record before the journal does.
    applyRecord(state, stored.record)
    return { state, summary: summarize(state, true), evidence }
  }

  applyStored(state, stored, evidence.entries)
  state.behind = await readBehindAtEnd(state, ref, stored.ending === null ? null : store)
  const summary = summaryOf(state, false)
  const modified: Problem[] = evidence.finding === 'modified' ? [{ code: 'JOURNAL_MODIFIED' }] : []
  return { state, summary: { ...summary, problems: [...modified, ...summary.problems] }, evidence }
}

const summaryOf = (state: RotationState, running: boolean): Summary => {
  const summary = summarize(state, running)
  return summary.problems[0]?.code === 'OWNER_MAY_BE_RUNNING'
    ? { ...summary, outcome: 'running' }
    : summary
}

/**
 * The store says what is behind, unless it has a later rotation. That says nothing about an earlier
 * one.
 */
const readBehindAtEnd = async (
  state: RotationState,
  { users, clusterIds = [], scope }: RotationRef,
  store: Store | null,
) => {
  if (store !== null && state.finished !== null && !(await hasLater(store, state.record))) {
    // Flags may have named only a part of the family for this rotation.
    const ofFamily = scope?.family && users.length > 0 ? { users, alternate: scope.alternate } : {}
    return readBehind(store, {
      ...subjectsOf(state.record),
      ...ofFamily,
      ...(clusterIds.length > 0 && { clusterIds }),
    })
  }
  // A command names these clusters. They may be of the settings without being the record's.
  const own = clusterIds.length > 0 ? clusterIds : clusterIdsOf(state.record)
  return state.behind.filter(({ clusterId }) => own.includes(clusterId))
}

const isCurrent = async (store: Store, { users, rotationId }: PendingRecord): Promise<boolean> =>
  (await store.read(users[0] as UserKey)).current?.rotationId === rotationId

/**
 * A rotation that the store has is followed by any other last one. For one that it lacks, the IDs
 * tell the order.
 */
const hasLater = async (store: Store, { users, rotationId }: PendingRecord): Promise<boolean> => {
  const last = (await readLastEnding(store, users[0] as UserKey))?.record.rotationId
  if (last === undefined || last === rotationId) return false
  return last > rotationId || (await findEnding(store, rotationId, users.slice(0, 1))) !== null
}

/**
 * The journal's first user saves reading the other secrets, but must not hide the one that has the
 * rotation.
 */
const findStored = async (
  store: Store,
  ref: RotationRef,
  journal: JournalLines,
): Promise<Stored | null> => {
  const firstUser = isUsable(journal, ref) ? journal.record?.users[0] : undefined
  const stored = firstUser === undefined ? null : await readStored(store, ref, [firstUser])
  return stored ?? readStored(store, ref, ref.users)
}

const readStored = async (
  store: Store,
  { rotationId, scope }: RotationRef,
  users: readonly UserKey[],
): Promise<Stored | null> => {
  const record = (await findOpenRecords(store, users)).find(
    (open) => open.rotationId === rotationId,
  )
  if (record !== undefined) {
    const promoted = await isCurrent(store, record)
    return { record, promoted, ending: null, checkpoint: record.held?.checkpoint ?? null }
  }
  const ending = await findEnding(store, rotationId, users)
  if (ending === null) return null
  // The first user's secret is read next, and an ending must not choose another one.
  const isOwn = users.some((user) => sameName(user, ending.record.users[0] ?? ''))
  if (scope?.family && !isOwn) return null
  let promoted = ending.outcome === 'completed' && !ending.record.repair
  // A switch can be rolled back for as long as its version is current.
  if (promoted && ending.record.alternate !== null) promoted = await isCurrent(store, ending.record)
  return { record: ending.record, promoted, ending, checkpoint: ending.checkpoint }
}

const applyStored = (
  state: RotationState,
  { record, promoted, ending }: Stored,
  entries: readonly Entry[],
): void => {
  const isLocal = hasRun(state, record.owner)
  applyRecord(state, record)
  state.promoted = promoted
  if (promoted && (record.alternate === null || record.direction === 'forward'))
    state.step = 'finalize'

  if (ending !== null) {
    state.finished = { outcome: ending.outcome, at: ending.endedAt }
    state.stopped = { problems: [], at: ending.endedAt }
  } else if (record.held !== null) {
    const at = state.stopped?.at ?? state.finished?.at ?? record.owner.since
    const isDone = record.finishing && failedAfterHook(record) !== null
    state.finished = isDone ? { outcome: finalOutcomeOf(record, promoted), at } : null
    if (!isLocal) state.stopped = { problems: record.held.problems, at }
    else
      state.stopped ??= {
        problems: record.held.problems.map((held) => withText(held, entries)),
        at,
      }
  } else if (!isLocal) {
    state.finished = null
    state.stopped = {
      problems: [{ code: 'OWNER_MAY_BE_RUNNING', owner: record.owner }],
      at: record.owner.since,
    }
  } else if (state.stopped?.problems.length === 0) {
    // A run that ends well has written its ending.
    state.finished = state.stopped = null
  } else if (state.stopped?.problems[0]?.code === 'TAKEN_OVER') {
    // The last run has lost the record to a late write of an earlier one on this host.
    state.stopped = { problems: [{ code: 'KILLED', owner: record.owner }], at: state.stopped.at }
  }
}

/**
 * A record keeps a problem without its text. The last run may have written that before its
 * checkpoint.
 */
const withText = (held: Problem, entries: readonly Entry[]): Problem => {
  for (const { event } of entries.toReversed()) {
    if (event.type === 'run') break
    if (event.type === 'problem' && isDeepStrictEqual(withoutText(event.problem), held))
      return event.problem
    if (event.type === 'hook' && held.code === 'HOOK_FAILED' && held.hook === event.hook) {
      return { ...held, detail: event.error ?? '' }
    }
  }
  return held
}

/** A store may drop old endings, so an ending in the journal counts. */
const applyNotStored = (state: RotationState): void => {
  const at = state.stopped?.at ?? state.record.startedAt
  if (!state.begun)
    state.stopped ??= { problems: [{ code: 'KILLED', owner: state.record.owner }], at }
  else if (state.finished === null) {
    state.hsmUsers.clear()
    state.promoted = null
    state.stopped = { problems: [{ code: 'RECORD_MISSING' }], at }
  }
}
