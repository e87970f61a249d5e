import { LockstepError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { RotationId } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import { readJournalLines } from '../../rotation/history/evidence.js'
import {
  isOpen,
  lastRotation,
  matchesFilter,
  type RotationFilter,
} from '../../rotation/history/history.js'
import type { RotationState } from '../../rotation/history/state.js'
import { type RotationRef, stateAfter } from '../../rotation/history/status.js'
import type { Journals } from '../../rotation/journal/journal.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { findOpenRecords } from '../../rotation/record/record-store.js'
import { isWithin, requireFit, type Scope } from '../../rotation/record/scope.js'
import type { Store } from '../../store/store.js'
import { declaredIn, filterOf, scopeOf, userKeysIn } from '../members.js'
import type { Context } from '../services/services.js'
import { learnLost } from './lost.js'

// Which rotation an action means. The store decides; this host's journals only help to find it.

/** Which rotation an action is about. By default, it's the family's open one, or else its last. */
export interface RotationChoice {
  readonly rotationId?: RotationId | undefined
  /** What `searchJournals` has found. Without it, the action searches. */
  readonly journals?: JournalSearch | undefined
}

/** What this host's journals say about the rotation that settings mean. */
export interface JournalSearch {
  /** The named rotation, the only open one, or else the newest. */
  readonly state: RotationState | null
  /**
   * The name of its family, if the settings have none. It's input: use it only to choose among the
   * operator's own families.
   */
  readonly family: string | null
  /** Why newer journals, which might be the one, can't be read. */
  readonly problems: readonly Problem[]
}

/**
 * Finds the journal that the settings mean. A start that stored nothing counts only if there is
 * nothing else.
 * @throws {LockstepError} `SEVERAL_ROTATIONS`
 */
export const searchJournals = async (
  { settings, services, notify }: Context,
  rotationId?: RotationId,
): Promise<JournalSearch> => {
  const filter = filterOf(settings, rotationId)
  const { states, problems, strays } = await readNewestFirst(services.journals, filter)
  for (const problem of strays) notify({ code: 'JOURNAL_NOT_USED', problem })
  const newest = states.find((state) => state.begun || isOpen(state))
  const state = onlyOpen(states) ?? newest ?? states[0] ?? null
  if (state === null || settings.name !== undefined) return { state, family: null, problems }
  // With a store, the action may be meant for a newer rotation that began on another host.
  const mayMeanAnother = settings.store !== undefined && rotationId === undefined && !isOpen(state)
  return { state, family: mayMeanAnother ? null : state.record.family, problems }
}

/**
 * `strays` don't even begin like a journal. Damage that is older than a rotation doesn't matter.
 */
const readNewestFirst = async (journals: Journals, filter: RotationFilter) => {
  const isNarrow = filter.clusterIds.length + filter.users.length > 0
  const ids =
    filter.rotationId === null ? (await journals.list()).toReversed() : [filter.rotationId]
  const found = {
    states: [] as RotationState[],
    problems: [] as Problem[],
    strays: [] as Problem[],
  }
  let hasBegun = false
  for (const rotationId of ids) {
    const read = await readJournal(journals, rotationId, filter)
    if (read === null) continue
    if ('state' in read) {
      found.states.push(read.state)
      hasBegun ||= read.state.begun
    } else if (!hasBegun) found[read.list].push(read.problem)
    if (isNarrow && hasBegun) break
  }
  return found
}

type Read = { state: RotationState } | { list: 'problems' | 'strays'; problem: Problem }

/** It returns null for a journal that is missing, empty, or another family's. */
const readJournal = async (
  journals: Journals,
  rotationId: RotationId,
  filter: RotationFilter,
): Promise<Read | null> => {
  try {
    const { entries, record, damage } = await readJournalLines(journals, rotationId)
    if (record === null) return damage && { list: 'strays', problem: damage.problem }
    if (!matchesFilter(filter, record)) return null
    if (damage !== null) throw damage
    return { state: stateAfter(entries) as RotationState }
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error
    return { list: 'problems', problem: error.problem }
  }
}

/** @throws {LockstepError} `SEVERAL_ROTATIONS` */
const onlyOpen = (newestFirst: readonly RotationState[]): RotationState | undefined => {
  const begun = newestFirst.filter((state) => state.begun)
  // If a newer rotation of its users has begun, another host has ended it.
  const isSuperseded = ({ record }: RotationState, index: number) =>
    begun.slice(0, index).some((newer) => matchesFilter(filterLike(record), newer.record))
  const open = begun.filter((state, index) => isOpen(state) && !isSuperseded(state, index))
  if (open.length > 1) throw severalRotations(open.map(({ record }) => record))
  return open[0]
}

/** Matches the rotations that share a user and a cluster with this one. */
const filterLike = ({ clusters, users }: PendingRecord): RotationFilter => ({
  rotationId: null,
  clusterIds: clusters.map(({ clusterId }) => clusterId),
  users,
})

const severalRotations = (records: readonly PendingRecord[]) =>
  new LockstepError({
    code: 'SEVERAL_ROTATIONS',
    rotations: records.map(({ rotationId, family, users }) => ({ rotationId, family, users })),
  })

/** What is known about a rotation before the store is opened. */
export interface Lead {
  readonly filter: RotationFilter
  readonly scope: Scope
  /** This host's journal of it. */
  readonly journal: RotationState | null
  /**
   * The rotation of a journal that would be it, but has other users or clusters than the family.
   */
  readonly misfit: RotationId | null
  readonly problems: readonly Problem[]
  /** The users whose secrets are read, and whether they share one. */
  readonly secrets: { readonly users: readonly UserKey[]; readonly alternate: boolean }
}

/**
 * Searches the journals, unless the caller has. With a family, nothing in one becomes a setting.
 */
export const findLead = async (context: Context, choice: RotationChoice): Promise<Lead> => {
  const { settings } = context
  const { state, problems } = choice.journals ?? (await searchJournals(context, choice.rotationId))
  const filter = filterOf(settings, choice.rotationId)
  const scope = scopeOf(settings)
  const journal = state !== null && isWithin(state.record, scope) ? state : null
  const misfit = state !== null && journal === null ? state.record.rotationId : null

  const record = settings.name === undefined ? journal?.record : undefined
  const known = record?.users ?? userKeysIn(declaredIn(settings))
  const alternate = settings.alternate || Boolean(record?.alternate)
  const isKnown = (user: UserKey) => known.some((name) => sameName(name, user))
  // Either of two alternating users names their secret.
  const isOfPair = alternate && filter.users.every(isKnown)
  const isOfJournal =
    record !== undefined && (filter.users.length === 0 || filter.rotationId !== null)
  const users = isOfPair || isOfJournal ? known : filter.users
  return { filter, scope, journal, misfit, problems, secrets: { users, alternate } }
}

/** A rotation, and its record if it's open. */
export interface Located extends Required<RotationRef> {
  readonly record: PendingRecord | undefined
}

/**
 * Finds the open rotation in the store. Without one, it's the last rotation.
 * @throws {LockstepError} `NO_ROTATION`, `SEVERAL_ROTATIONS`, `RECORD_DAMAGED`,
 *   `RECORD_DOES_NOT_FIT`
 */
export const locate = async (
  context: Context,
  lead: Lead,
  store: Store | null,
): Promise<Located> => {
  const { settings, services, notify } = context
  const { filter, scope, misfit, problems } = lead
  const listed = filter.users.length === 0 && store !== null ? await store.users() : []
  const users = [...new Set([...lead.secrets.users, ...listed])]
  const record = store === null ? undefined : await findOpenRecord(context, store, users, lead)
  if (record !== undefined) {
    if (settings.name !== undefined) requireFit(record, scope, services.clock.now())
    await services.adopt(record, scope)
  }
  const rotationId = record?.rotationId ?? filter.rotationId ?? (await findLast(store, users, lead))

  const [damage] = problems
  if (rotationId === null) throw new LockstepError(damage ?? { code: 'NO_ROTATION' })
  // Without the store, an older rotation must not be mistaken for the one whose journal is damaged.
  if (store === null && damage !== undefined) throw new LockstepError(damage)
  for (const problem of problems) notify({ code: 'JOURNAL_NOT_USED', problem })
  if (misfit !== null && misfit !== rotationId) {
    const problem = {
      code: 'JOURNAL_DOES_NOT_FIT',
      rotationId: misfit,
      family: scope.family,
    } as const
    notify({ code: 'JOURNAL_NOT_USED', problem })
  }
  return { record, rotationId, scope, users: record?.users ?? users, clusterIds: filter.clusterIds }
}

const findOpenRecord = async (
  context: Context,
  store: Store,
  users: readonly UserKey[],
  lead: Lead,
) => {
  await learnLost(context, store, secretsOf({ ...lead.secrets, users }))
  // A record in the secret of a named user is in the way, whatever clusters it names.
  const filter = lead.filter.users.length > 0 ? { ...lead.filter, clusterIds: [] } : lead.filter
  const records = (await findOpenRecords(store, users)).filter((found) =>
    matchesFilter(filter, found),
  )
  const own = records.find(({ rotationId }) => rotationId === lead.journal?.record.rotationId)
  if (own === undefined && records.length > 1) throw severalRotations(records)
  return own ?? records[0]
}

const findLast = async (store: Store | null, users: readonly UserKey[], lead: Lead) => {
  const { journal, misfit } = lead
  const last =
    store === null ? journal?.record.rotationId : await lastRotation(store, users, journal)
  return last ?? misfit
}
