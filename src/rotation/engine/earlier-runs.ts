import { LockstepError } from '../../common/errors.js'
import type { Owner } from '../../common/owner.js'
import { plainName } from '../../common/text.js'
import type { Store } from '../../store/store.js'
import { readJournalLines } from '../history/evidence.js'
import {
  applyEntry,
  applyRecord,
  forgetPromotion,
  hasRun,
  type RotationState,
} from '../history/state.js'
import type { Entry, EventOf } from '../journal/events.js'
import type { Journals } from '../journal/journal.js'
import { secretsOf, switchesUser } from '../record/alternate.js'
import { haveSameSubjects, isIdle, type PendingRecord } from '../record/pending-record.js'
import { MAX_QUIET_MS, quietAtOf } from '../record/scope.js'
import { SEND_WITHIN_MS } from './ownership.js'
import type { RotationPorts } from './ports.js'

// A run reads earlier runs from its journal only to learn that their owner has ended, and which of
// its commands got no answer.

interface History {
  readonly state: RotationState
  readonly entries: readonly Entry[]
}

/**
 * Adds the journal to a state that has only the record. One that is damaged, or of other subjects,
 * counts as none.
 */
export const readHistory = async (
  { journals }: RotationPorts,
  state: RotationState,
): Promise<History> => {
  const { record } = state
  const entries = await readEntries(journals, record)
  for (const entry of entries) applyEntry(state, entry)
  applyRecord(state, record)
  // Not known until the run has read the store.
  forgetPromotion(state)
  // The record is still there, and may have another direction than when the journal ended.
  state.finished = null
  return { state, entries }
}

const readEntries = async (
  journals: Journals,
  record: PendingRecord,
): Promise<readonly Entry[]> => {
  try {
    const journal = await readJournalLines(journals, record.rotationId)
    if (journal.damage !== null || journal.record === null) return []
    return haveSameSubjects(journal.record, record) ? journal.entries : []
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error
    return []
  }
}

/** Such an owner has ended, because this run holds the host's lock. */
export const ranHere = (owner: Owner, { state }: History, host: string): boolean =>
  owner.host === plainName(host) && hasRun(state, owner)

/**
 * When the previous owner's commands can't arrive any more, in milliseconds since 1970.
 * @returns null if neither the record nor the journal says, or if the journal asks for more than
 *   any run can cause
 */
export const readKnownQuietAt = async (
  record: PendingRecord,
  history: History,
  { process, clock, store }: Pick<RotationPorts, 'process' | 'clock' | 'store'>,
): Promise<number | null> => {
  if (record.quietAt === null) return null
  const recorded = quietAtOf(record, clock.now())
  if (isIdle(record)) return recorded
  if (!ranHere(record.owner, history, process.host)) return null
  if (await mayAwaitStore(store, record)) return null
  const quietAt = latestArrivals(history.entries).reduce((a, b) => Math.max(a, b), recorded)
  return quietAt > clock.now().getTime() + MAX_QUIET_MS ? null : quietAt
}

/**
 * A journal lists no requests to the store. Two of them would succeed however late they are: a
 * further user's first pending password, and the promotion of a switch that is then rolled back.
 */
const mayAwaitStore = async (store: Store, record: PendingRecord): Promise<boolean> => {
  const { rotationId, finishing, direction } = record
  if (direction === 'back') return false
  const secrets = await Promise.all(secretsOf(record).map((user) => store.read(user)))
  const label = finishing && switchesUser(record) ? 'current' : 'pending'
  return secrets.some((labels) => labels[label]?.rotationId !== rotationId)
}

/** For each write without a clear answer: the last moment at which it can reach an HSM. */
const latestArrivals = (entries: readonly Entry[]): number[] => {
  const unclear: number[] = []
  const unanswered = new Map<string, number>()
  let timeoutMs = 0
  for (const { at, event } of entries) {
    if (event.type === 'run') timeoutMs = event.owner.responseTimeoutMs + SEND_WITHIN_MS
    if (event.type === 'write') unanswered.set(keyOf(event), Date.parse(at) + timeoutMs)
    if (event.type === 'answer') {
      if (event.answer.kind === 'unknown') unclear.push(unanswered.get(keyOf(event)) ?? 0)
      unanswered.delete(keyOf(event))
    }
  }
  return [...unclear, ...unanswered.values()]
}

const keyOf = ({ user, where }: EventOf<'write' | 'answer'>) => `${user} ${where.hsmIds}`
