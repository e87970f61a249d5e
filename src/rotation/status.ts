import { type OperatorError, refusal } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { ClusterId, RotationId } from '../common/ids.js'
import type { Store } from '../store/store.js'
import { readBehind } from './behind.js'
import type { Entry } from './events.js'
import { compareWithStore, type Evidence, readJournalLines, type Stored, unverified } from './evidence.js'
import type { Journals } from './journal/journal.js'
import { subjectsOf } from './keep-passwords.js'
import type { PendingRecord } from './pending-record.js'
import { type Problem, ProblemError } from './problem.js'
import { findEnding, findRecords, readLastEnding } from './record-store.js'
import { isWithin, type Scope } from './scope.js'
import { applyEntry, applyRecord, hasRun, type RotationState, stateOf } from './state.js'
import { endingOf, type Summary, summarize } from './summary.js'

export interface RotationRef {
  readonly rotationId: RotationId
  /** Where to look in the store if there is no journal. If empty, all users that the store lists. */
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
  /** The name of this host. Without it, a checkpoint whose run the journal lacks counts as another host's. */
  readonly host?: string
  isRunning(rotationId: RotationId): Promise<boolean>
}

/** What entries say; null if there are none. */
export const stateAfter = (entries: readonly Entry[]): RotationState | null =>
  entries.reduce<RotationState | null>(applyEntry, null)

/**
 * What this host's journal says; null if it has none.
 * @throws {OperatorError} `JOURNAL_BROKEN`, `JOURNAL_UNREADABLE`
 */
export const readJournalState = async (journals: Journals, rotationId: RotationId): Promise<RotationState | null> => {
  let state: RotationState | null = null
  await journals.read(rotationId, (entry) => {
    state = applyEntry(state, entry)
  })
  return state
}

/**
 * What the journal and the store say together. Only the store shows what other hosts did. If it has a checkpoint of
 * this journal, later lines don't count.
 * @param coveredOnly omits the words of AWS and the utility in the line that ends a paused run, which follows its checkpoint
 * @throws {ProblemError} `NO_ROTATION`
 * @throws {OperatorError} `JOURNAL_BROKEN`, `JOURNAL_DOES_NOT_FIT`, unless the store has the rotation
 */
export const readStatus = async (ref: RotationRef, ports: StatusPorts, coveredOnly = false): Promise<Status> => {
  const { rotationId, users, clusterIds = [], scope } = ref
  const { journals, store, host = null } = ports
  // The lock first: a run writes its last line before it releases its lock.
  const running = await ports.isRunning(rotationId)
  let journal = await readJournalLines(journals, rotationId)
  const claimed = journal.damage === null ? stateAfter(journal.entries) : null
  const local = claimed !== null && (scope === undefined || isWithin(claimed.record, scope)) ? claimed : null
  const stored = store && (await readStored(store, rotationId, local?.record.users.slice(0, 1) ?? users))

  if (stored === null) {
    if (claimed === null) throw journal.damage ?? new ProblemError({ code: 'NO_ROTATION' })
    if (local === null) throw journalDoesNotFit(rotationId, scope?.family ?? null)
    const isAtWork = running && local.stopped === null
    if (store !== null && !isAtWork) applyNotStored(local)
    local.behind = ownBehind(local, clusterIds)
    const evidence = unverified(journal, store === null ? 'no-store' : 'no-checkpoint')
    return { state: local, summary: { ...summaryOf(local, isAtWork), journalOnly: true }, evidence }
  }

  // The store may have a checkpoint of lines that were written while it was read.
  if (running) journal = await readJournalLines(journals, rotationId)
  const evidence = compareWithStore(journal, stored, host)
  const state = stateAfter([...evidence.entries, ...(coveredOnly ? [] : evidence.closing)]) ?? stateOf(stored.record)
  // While a run on this host works, its journal is the best source. A frozen run may have been taken over.
  const isOwner = stored.ending === null && hasRun(state, stored.record.owner)
  if (running && local?.stopped === null && isOwner) {
    // The store gets each record before the journal does.
    applyRecord(state, stored.record)
    return { state, summary: summarize(state, true), evidence }
  }

  applyStored(state, stored)
  state.behind = ownBehind(state, clusterIds)
  if (store !== null && stored.ending !== null && (await isLast(store, state.record))) {
    const subjects = subjectsOf(state.record)
    state.behind = await readBehind(store, clusterIds.length > 0 ? { ...subjects, clusterIds } : subjects)
  }
  const summary = summaryOf(state, false)
  const modified: Problem[] = evidence.finding === 'modified' ? [{ code: 'JOURNAL_MODIFIED' }] : []
  return { state, summary: { ...summary, problems: [...modified, ...summary.problems] }, evidence }
}

const summaryOf = (state: RotationState, running: boolean): Summary => {
  const summary = summarize(state, running)
  return summary.problems[0]?.code === 'OWNER_MAY_BE_RUNNING' ? { ...summary, outcome: 'running' } : summary
}

/** A command names these clusters. They may be of the settings without being the record's. */
const ownBehind = ({ behind, record }: RotationState, clusterIds: readonly ClusterId[]) => {
  const own = clusterIds.length > 0 ? clusterIds : record.clusters.map(({ clusterId }) => clusterId)
  return behind.filter(({ clusterId }) => own.includes(clusterId))
}

/** For a journal that isn't within a family's scope. */
export const journalDoesNotFit = (rotationId: RotationId, family: string | null): OperatorError =>
  refusal('JOURNAL_DOES_NOT_FIT', `the journal of ${rotationId} doesn't fit family ${family}`, [
    "It has other users or clusters, and the store doesn't confirm them.",
    'If they are right, add them with --user, --source, --destination and --alternate.',
  ])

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
    const at = state.stopped?.at ?? state.finished?.at ?? record.owner.since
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
