import type { FoundLock, LockFinder } from '../../domain/cluster-lock.js'
import { type OperatorError, refusal } from '../../domain/errors.js'
import { sameName, type UserKey } from '../../domain/hsm-user.js'
import type { ClusterId, RotationId } from '../../domain/ids.js'
import { followReadable } from '../../domain/rotation/follow-rotation.js'
import type { JournalShelf } from '../../domain/rotation/journal.js'
import { RECOVER_ADVICE } from '../../domain/rotation/journal.js'
import type { RotationSummary } from '../../domain/rotation/journal-entry.js'
import type { RotationLedger } from '../../domain/rotation/ledger.js'
import { type RotationDocument, rotationDocument, summaryOf } from '../../domain/rotation/outcome.js'
import { type OutcomeWord, rotationOf } from '../../domain/rotation/rotation.js'
import { holdersOf } from './rotation-holder.js'

/** One line of `rotate list`. */
export interface ListedRotation extends Omit<Nullable<RotationSummary>, 'outcome' | 'users' | 'clusterIds' | 'closed'> {
  readonly rotationId: RotationId
  /** `broken`: its journal cannot be read to its end, and null is what is not known therefore. */
  readonly outcome: OutcomeWord | 'broken'
  readonly users: readonly string[]
  readonly clusterIds: readonly ClusterId[]
  /**
   * Of one that is not finished, what became of the process that worked on it last: `gone` did not write down how it ended,
   * as one that was killed, `unknown` is on another machine. Null where it said why the rotation stands still.
   */
  readonly process: 'runs' | 'unknown' | 'gone' | null
  /** Why its journal cannot be read. */
  readonly error?: { readonly code: string; readonly message: string; readonly suggestions: readonly string[] }
}

type Nullable<T> = { readonly [Key in keyof T]: T[Key] | null }

/** What a rotation is looked for by: it works on one of the clusters, for one of the users. */
export interface Sought {
  readonly clusterIds: readonly ClusterId[]
  /** Any, where none is named. */
  readonly users: readonly UserKey[]
  /** Whether it has to have given a new password. */
  readonly isNew?: boolean
}

/**
 * @param sought what it has to be about; anything where it is absent
 * @throws {OperatorError} `NO_ROTATION`
 */
export const newestRotation = async (shelf: JournalShelf, sought?: Sought): Promise<RotationId> => {
  const newest = sought === undefined ? (await shelf.list()).at(-1) : await newestOf(shelf, sought)
  if (newest !== undefined) return newest
  throw refusal(
    'NO_ROTATION',
    `there is no rotation${sought === undefined ? '' : aboutInWords(sought)} in ${shelf.folder ?? 'the journals'}`,
    ['export LOCKSTEP_STATE_DIR=FOLDER   where journals are kept elsewhere', RECOVER_ADVICE, 'lockstep rotate start'],
  )
}

const aboutInWords = ({ clusterIds, users }: Sought): string =>
  `${users.length === 0 ? '' : ` of ${users.join(' or ')}`} that works on ${clusterIds.join(' or ')}`

/** What the newest such rotation left in its journal; null where there is none that can be read. */
export const lastRotation = async (shelf: JournalShelf, sought: Sought): Promise<RotationLedger | null> => {
  const newest = await newestOf(shelf, sought)
  return newest === undefined ? null : (await followReadable(shelf, newest)).ledger
}

const newestOf = async (
  shelf: JournalShelf,
  { clusterIds, users, isNew = false }: Sought,
): Promise<RotationId | undefined> => {
  for (const rotationId of clusterIds.length === 0 ? [] : (await shelf.list()).toReversed()) {
    const known = await aboutOf(shelf, rotationId)
    const hasUser = users.length === 0 || users.some((user) => known.users.some((one) => sameName(one, user)))
    if (isNew && known.isNew !== true) continue
    if (hasUser && clusterIds.some((clusterId) => known.clusterIds.includes(clusterId))) return rotationId
  }
  return undefined
}

/** What a rotation is about; nothing where its journal does not say it. */
const aboutOf = async (shelf: JournalShelf, rotationId: RotationId): Promise<Sought> => {
  const summary = await shelf.summary(rotationId)
  if (summary !== null) return { ...summary, isNew: gaveNew(summary) }
  const { ledger } = await followReadable(shelf, rotationId)
  if (ledger === null) return { clusterIds: [], users: [] }
  const known = summaryOf(rotationOf(ledger))
  return { ...known, isNew: gaveNew(known) }
}

const gaveNew = ({ procedure, direction }: RotationSummary): boolean =>
  procedure === 'rotate' && direction === 'forward'

/**
 * All rotations known here, oldest first. A journal that cannot be read is named and keeps no other from being listed.
 * @param host this machine
 */
export const listRotations = async (
  shelf: JournalShelf,
  locks: LockFinder,
  host: string,
): Promise<readonly ListedRotation[]> => {
  const rotations: ListedRotation[] = []
  let found: readonly FoundLock[] | null = null
  for (const rotationId of await shelf.list()) {
    const summary = await shelf.summary(rotationId)
    if (summary !== null) {
      rotations.push(asListed(rotationId, summary, null))
      continue
    }
    // The locks first: a run that ends in between has written its end before it let them go.
    found ??= await locks.find()
    const { ledger, trouble } = await followReadable(shelf, rotationId)
    if (trouble !== null) {
      rotations.push(brokenRotation(rotationId, ledger, trouble))
      continue
    }
    const rotation = rotationOf(ledger)
    const its = found.filter(({ holder }) => holder.rotationId === rotationId)
    const { holder, gone } = holdersOf(its, rotation, host)
    const process = holder === null ? gone && 'gone' : holder.runs ? 'runs' : 'unknown'
    rotations.push(asListed(rotationId, summaryOf(rotation), rotation.outcome === 'paused' ? process : null))
  }
  return rotations
}

/** Oldest first. An unreadable journal may be unfinished, but counts only while it is the newest. */
export const unfinishedRotations = async (shelf: JournalShelf): Promise<readonly ListedRotation[]> => {
  const noLocks = { find: async () => [] }
  const all = await listRotations(shelf, noLocks, '')
  return all.filter(({ outcome }, index) => outcome === 'paused' || (outcome === 'broken' && index === all.length - 1))
}

const asListed = (
  rotationId: RotationId,
  { closed: _, ...shown }: RotationSummary,
  process: ListedRotation['process'],
): ListedRotation => ({ rotationId, ...shown, process })

/** What another rotation of this machine still owes. */
export interface OwedElsewhere extends Pick<RotationDocument, 'rotationId' | 'startedAt' | 'direction' | 'debts'> {}

/** Rotations but this one that left a debt which nobody has paid since, oldest first. */
export const owedBeside = async (shelf: JournalShelf, shown: RotationId): Promise<readonly OwedElsewhere[]> => {
  const owed: OwedElsewhere[] = []
  for (const id of await shelf.list()) {
    if (id === shown || (await shelf.summary(id))?.debts === 0) continue
    const { ledger, trouble } = await followReadable(shelf, id)
    if (trouble !== null) continue
    const { rotationId, startedAt, direction, outcome, debts } = rotationDocument(rotationOf(ledger))
    if (outcome !== 'paused' && debts.length > 0) owed.push({ rotationId, startedAt, direction, debts })
  }
  return owed
}

/** What the beginning of the journal says it is about; what became of it is not known. */
const brokenRotation = (
  rotationId: RotationId,
  ledger: RotationLedger | null,
  { code, message, suggestions }: OperatorError,
): ListedRotation => {
  const known = ledger === null ? null : summaryOf(rotationOf(ledger))
  return {
    rotationId,
    startedAt: known?.startedAt ?? null,
    outcome: 'broken',
    stage: null,
    procedure: known?.procedure ?? null,
    direction: known?.direction ?? null,
    users: known?.users ?? [],
    clusterIds: known?.clusterIds ?? [],
    new: null,
    old: null,
    total: null,
    debts: null,
    process: null,
    error: { code, message, suggestions },
  }
}
