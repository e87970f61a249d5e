import { hostname } from 'node:os'
import { LockstepError, type OperatorError, usageError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { RotationId } from '../../common/ids.js'
import { isRotationProblem } from '../../common/recorded-problems.js'
import { readJournalLines } from '../../rotation/history/evidence.js'
import {
  isOpen,
  lastRotation,
  matchesFilter,
  type RotationFilter,
} from '../../rotation/history/history.js'
import type { RotationState } from '../../rotation/history/state.js'
import {
  journalDoesNotFit,
  readStatus,
  type Status,
  stateAfter,
} from '../../rotation/history/status.js'
import type { Journals } from '../../rotation/journal/journal.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { findRecords } from '../../rotation/record/record-store.js'
import { isWithin, requireFit, type Scope } from '../../rotation/record/scope.js'
import type { Store } from '../../store/store.js'
import { explainError } from '../advice/advise.js'
import { type CommandLine, formatCommand } from '../advice/command-line.js'
import { BaseCommand, type Given } from '../base-command.js'
import { messageOf } from '../catalog/catalog.js'
import { renderWarning } from '../error-report.js'
import { rotationLocks } from '../inputs/locks.js'
import { clustersOf, rotationFilterOf, scopeOf } from '../inputs/rotation-filter.js'
import type { FlagValues } from '../options/flags.js'
import type { Settings } from '../options/settings.js'

type Flags = FlagValues<
  'STORE' | 'AWS' | 'source' | 'destination' | 'user' | 'alternate' | 'file' | 'lock' | 'rotation'
>

/**
 * A command that takes FAMILY or `--rotation ID`, or neither if this host's journals have only one
 * candidate.
 */
export abstract class ExistingRotationCommand extends BaseCommand {
  /** This host's journal of the rotation, as it was when the flags were parsed. */
  protected journal: RotationState | null = null
  /**
   * The rotation of a journal that would be that one, but has other users or clusters than the
   * family.
   */
  #misfit: RotationId | undefined
  #journalErrors: readonly LockstepError[] = []

  /**
   * Without FAMILY, the journal picks one of the operator's families. With a family, nothing in it
   * becomes a setting.
   */
  protected override async familyFor(given: Given): Promise<Settings | null> {
    const named = await super.familyFor(given)
    const criteria = rotationFilterOf({ ...named, ...given.flags })
    if (given.flags['watch'])
      await (await import('../progress/watch.js')).awaitJournal(criteria, this.output)
    const { state, errors, strays } = await findJournal(journalDirectory(), criteria, this.line)
    this.#journalErrors = errors
    for (const stray of strays) this.note(renderWarning(explainError(stray, this.line).report))
    if (state === null) return named

    // With a typed store, the command may be meant for a newer rotation that began on another host.
    const mayMeanAnother = 'store' in given.flags && criteria.rotationId === null && !isOpen(state)
    const family = named ?? (mayMeanAnother ? null : await this.#familyNamedIn(state, given))
    const scope = this.#scopeOf({ ...family, ...given.flags }, family)
    if (isWithin(state.record, scope)) this.journal = state
    else this.#misfit = state.record.rotationId
    return family
  }

  async #familyNamedIn(
    { record: { family: name } }: RotationState,
    { flags }: Given,
  ): Promise<Settings | null> {
    if (name === null) return null
    return super.familyFor({ args: { family: name }, flags }).catch((error) => {
      if (!(error instanceof LockstepError)) throw error
      this.note(`Warning: can't use the settings of family ${name}: ${messageOf(error.problem)}`)
      return null
    })
  }

  /** What the family and the flags allow a rotation to change. */
  #scopeOf(flags: Given['flags'], settings: Settings | null): Scope {
    const { family: name } = this.line
    return scopeOf(flags, name === null || settings === null ? null : { name, settings })
  }

  protected async openStore(flags: Flags, mayPrompt: boolean): Promise<Store> {
    const { openStore } = await import('../inputs/open-store.js')
    const { users, alternate } = this.#usersOf(flags)
    return openStore(
      { ...flags, alternate },
      {
        family: this.line.family,
        users,
        mayCreate: false,
        mayPrompt,
        note: (text) => this.note(text),
      },
    )
  }

  /**
   * Finds the open rotation in the store. Without one, it's the last rotation.
   * @throws {LockstepError} `NO_ROTATION`, `RECORD_DAMAGED`, `RECORD_DOES_NOT_FIT`
   */
  protected async locate(flags: Flags, store: Store | null) {
    const criteria = rotationFilterOf(flags)
    const listed = criteria.users.length === 0 && store !== null ? await store.users() : []
    const users = [...new Set([...this.#usersOf(flags).users, ...listed])]
    // A record in the secret of a named user is in the way, whatever clusters it names.
    const filter = criteria.users.length > 0 ? { ...criteria, clusterIds: [] } : criteria
    const records =
      store === null
        ? []
        : (await findRecords(store, users)).filter((found) => matchesFilter(filter, found))
    const own = records.find(({ rotationId }) => rotationId === this.journal?.record.rotationId)
    if (own === undefined && records.length > 1) throw severalRotations(records, this.line)
    const record = own ?? records[0]
    const scope = this.#scopeOf(flags, this.family)
    if (record !== undefined) {
      if (this.family !== null) requireFit(record, scope, new Date())
      const { onlyOwnProfiles } = await import('../inputs/clusters.js')
      this.recorded = record.clusters.map(await onlyOwnProfiles(flags, scope))
    }
    const rotationId =
      record?.rotationId ?? criteria.rotationId ?? (await this.#lastRotation(store, users))
    if (rotationId === undefined)
      throw this.#journalErrors[0] ?? new LockstepError({ code: 'NO_ROTATION' })
    // Without the store, an older rotation must not be mistaken for the one whose journal is
    // damaged.
    if (store === null && this.#journalErrors[0] !== undefined) throw this.#journalErrors[0]
    for (const error of this.#journalErrors)
      this.note(renderWarning(explainError(error, this.line).report))
    if (this.#misfit !== undefined && this.#misfit !== rotationId) {
      this.note(
        renderWarning(
          explainError(journalDoesNotFit(this.#misfit, this.line.family), this.line).report,
        ),
      )
    }
    return {
      record,
      rotationId,
      users: record?.users ?? users,
      clusterIds: criteria.clusterIds,
      scope,
    }
  }

  /** Reads the journal and the locks, and the store if it can be opened. */
  protected async status(flags: Flags, { mayPrompt = 'store' in this.typed } = {}) {
    const isRunning = await this.runningCheck(flags)
    const read = async (store: Store | null) => {
      const criteria = await this.locate(flags, store)
      const ports = { journals: journalDirectory(), store, host: hostname(), isRunning }
      const status = await readStatus(criteria, ports)
      return { ...status, storeCompared: store !== null }
    }
    if (flags.store === undefined) return read(null)
    try {
      return await read(await this.openStore(flags, mayPrompt || this.journal === null))
    } catch (error) {
      if (
        !(error instanceof LockstepError) ||
        isRotationProblem(error.problem) ||
        error.code === 'INTERRUPTED' ||
        this.journal === null
      )
        throw error
      if (error.code === 'STORE_KEYS') return read(null)
      // An ended rotation says nothing about whether another host has begun a newer one.
      if (!isOpen(this.journal) && flags.rotation === undefined) throw error
      this.note(`Warning: ${messageOf(error.problem)}`)
      return read(null)
    }
  }

  /**
   * Checks whether a process has a rotation's locks. If the lock table fails, only this host's
   * locks count.
   */
  protected async runningCheck(
    flags: Flags,
  ): Promise<(rotationId: RotationId) => Promise<boolean>> {
    const [all, local] = await Promise.all([rotationLocks(flags), rotationLocks()])
    return async (rotationId) => {
      const clusterIds = [...clustersOf(flags), ...this.recorded.map(({ clusterId }) => clusterId)]
      const locks = await all.find(rotationId, clusterIds).catch(() => local.find(rotationId))
      return locks.some(({ process }) => process === 'runs')
    }
  }

  /**
   * The users whose secrets are read. Only without a family can they, and whether they alternate,
   * be the journal's.
   */
  #usersOf(flags: Flags): { readonly users: readonly UserKey[]; readonly alternate: boolean } {
    const { users, rotationId } = rotationFilterOf(flags)
    const record = this.family === null ? this.journal?.record : undefined
    const known = record?.users ?? rotationFilterOf(this.family ?? {}).users
    const alternate = flags.alternate || Boolean(record?.alternate)
    // Either of two alternating users names their secret.
    const isOfPair = alternate && users.every((user) => known.some((name) => sameName(name, user)))
    const isOfJournal = record !== undefined && (users.length === 0 || rotationId !== null)
    return { users: isOfPair || isOfJournal ? known : users, alternate }
  }

  async #lastRotation(
    store: Store | null,
    users: readonly UserKey[],
  ): Promise<RotationId | undefined> {
    const last =
      store === null
        ? this.journal?.record.rotationId
        : await lastRotation(store, users, this.journal)
    return last ?? this.#misfit
  }

  /** Says so if the store was read, and doesn't confirm what the journal says. */
  protected warnIfUnverified({ summary, evidence }: Status): void {
    if (evidence.finding !== 'no-checkpoint' || summary.outcome === 'running') return
    if (summary.journalOnly)
      this.note(
        "Warning: the store doesn't have this rotation. Only this host's journal says this.",
      )
    else
      this.note(
        "Warning: the last run left no checkpoint in the store. Only this host's journal says what it did.",
      )
  }
}

/**
 * The journal that a command refers to: the named one, the family's newest, the only open one, or
 * else the newest. A start that stored nothing counts only if there is nothing else.
 * @returns also the `errors` of newer journals that can't be read and might be the one, and those
 *   of `strays`, which don't even begin like a journal
 * @throws {OperatorError} `SEVERAL_ROTATIONS` (exit 2)
 */
const findJournal = async (journals: Journals, criteria: RotationFilter, line: CommandLine) => {
  const isNarrow = criteria.clusterIds.length + criteria.users.length > 0
  const states: RotationState[] = []
  const errors: LockstepError[] = []
  const strays: LockstepError[] = []
  const ids =
    criteria.rotationId === null ? (await journals.list()).toReversed() : [criteria.rotationId]
  for (const rotationId of ids) {
    const isNewer = !states.some(({ begun }) => begun)
    try {
      const { entries, record, damage } = await readJournalLines(journals, rotationId)
      if (record === null && damage !== null && isNewer) strays.push(damage)
      if (record === null || !matchesFilter(criteria, record)) continue
      if (damage !== null) throw damage
      states.push(stateAfter(entries) as RotationState)
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error
      if (isNewer) errors.push(error)
    }
    if (isNarrow && states.at(-1)?.begun) break
  }
  const begun = states.filter((state) => state.begun)
  // If a newer rotation of its users has begun, another host has ended it.
  const isSuperseded = ({ record }: RotationState, index: number) =>
    begun.slice(0, index).some((newer) => matchesFilter(filterLike(record), newer.record))
  const open = begun.filter((state, index) => isOpen(state) && !isSuperseded(state, index))
  const records = open.map(({ record }) => record)
  if (records.length > 1) throw severalRotations(records, line)
  const newest = states.find((state) => state.begun || isOpen(state))
  return { state: open[0] ?? newest ?? states[0] ?? null, errors, strays }
}

/** Matches the rotations that share a user and a cluster with this one. */
const filterLike = ({ clusters, users }: PendingRecord): RotationFilter => ({
  rotationId: null,
  clusterIds: clusters.map(({ clusterId }) => clusterId),
  users,
})

const severalRotations = (records: readonly PendingRecord[], line: CommandLine): OperatorError =>
  usageError(
    'SEVERAL_ROTATIONS',
    `${records.length} rotations are open`,
    records.map(({ rotationId, family, users }) => ({
      text: `For ${family ?? users.join(', ')}`,
      command: formatCommand(line, line.command, { rotation: rotationId }),
    })),
  )
