import { hasCode, LockstepError } from '../../common/errors.js'
import type { RotationId } from '../../common/ids.js'
import type { Notice, Problem } from '../../common/problems/problem.js'
import { isOpen } from '../../rotation/history/history.js'
import { applyEntry, type RotationState } from '../../rotation/history/state.js'
import { readJournalState, readStatus, type Status } from '../../rotation/history/status.js'
import { type Summary, summarize } from '../../rotation/history/summary.js'
import type { RotationStep } from '../../rotation/journal/events.js'
import type { OnEntry } from '../../rotation/journal/journal.js'
import type { Checkpoint } from '../../rotation/record/pending-record.js'
import type { Store } from '../../store/store.js'
import type { HostEvent } from '../host.js'
import { asOnlyUser, OF_ADMINS } from '../inputs/admin-store.js'
import { adminSecretsOf, clusterIdsIn } from '../members.js'
import type { Context, Services, StoreUse } from '../services/services.js'
import { findLead, locate, type RotationChoice, searchJournals } from './locate.js'

/** Which rotation to read, and how. */
export interface StatusOptions extends RotationChoice {
  /** If it's false, the host isn't asked for the store's key as long as there is a journal. */
  readonly mayPrompt?: boolean | undefined
}

/** How far a rotation got, and what verifies that. */
export interface RotationStatus extends Status {
  /** If it's false, only this host's journal says this. */
  readonly storeCompared: boolean
  /**
   * Whether a process was seen to have its locks, or null if they can't be read. Only a lock table
   * shows those of other hosts.
   */
  readonly holdsLocks: boolean | null
}

/** Reads the journal and the locks, and the store if it can be opened. It changes nothing. */
export const status = async (context: Context, options: StatusOptions): Promise<RotationStatus> => {
  const journals = options.journals ?? (await searchJournals(context, options.rotationId))
  const choice = { ...options, journals }
  const { ofAdmin, users = [] } = journals.state?.record ?? {}
  // A journal only chooses between the two admins of the settings.
  const admin = ofAdmin && adminSecretsOf(context.settings)?.users.find((own) => own === users[0])
  if (admin === undefined) return statusIn(context, choice)
  return statusIn(asOnlyUser(context, admin), choice, OF_ADMINS)
}

const statusIn = async (
  context: Context,
  options: StatusOptions,
  which: Pick<StoreUse, 'of'> = {},
): Promise<RotationStatus> => {
  const { settings, services, notify } = context
  const lead = await findLead(context, options)
  const { journal } = lead
  const read = async (store: Store | null) => {
    const { journals, process } = services
    const located = await locate(context, lead, store)
    // The locks come first, because a run writes its last entry before it releases them.
    const holdsLocks = await services.isRunning(located.rotationId)
    const ports = {
      journals,
      store,
      host: process.host,
      isRunning: async () => holdsLocks === true,
    }
    return { ...(await readStatus(located, ports)), storeCompared: store !== null, holdsLocks }
  }
  if (settings.store === undefined && which.of === undefined) return read(null)
  try {
    const mayPrompt = options.mayPrompt !== false || journal === null
    const use = { ...lead.secrets, ...which, mayCreate: false, mayPrompt, onlyReads: true }
    return await read(await services.openStore(use))
  } catch (error) {
    if (journal === null || !isStoreDown(error)) throw error
    if (hasCode(error, 'STORE_KEYS')) return read(null)
    // An ended rotation says nothing about whether another host has begun a newer one.
    if (!isOpen(journal) && options.rotationId === undefined) throw error
    notify({ code: 'STORE_NOT_READ', problem: error.problem })
    return read(null)
  }
}

/** Whether the store couldn't be read. What it says about a rotation is never set aside. */
const isStoreDown = (error: unknown): error is LockstepError =>
  error instanceof LockstepError &&
  !hasCode(error, 'INTERRUPTED', 'NO_ROTATION', 'RECORD_DAMAGED', 'RECORD_DOES_NOT_FIT')

/** The warning for a store that was read, and doesn't confirm what the journal says. */
export const unverifiedNotice = ({ summary, evidence }: Status): Notice | null => {
  if (evidence.finding !== 'no-checkpoint' || summary.outcome === 'running') return null
  return { code: summary.journalOnly ? 'ONLY_IN_JOURNAL' : 'NO_CHECKPOINT' }
}

const POLL_MS = 250

type Progress = Extract<HostEvent, { type: 'progress' }>

/**
 * Waits for a rotation that is about to start on this host. It has its locks from the checks on,
 * but a journal only once its question is answered.
 */
export const awaitStart = async (
  { settings, host, services, notify }: Context<Services>,
  rotationId?: RotationId,
): Promise<void> => {
  const clusterIds = clusterIdsIn(settings)
  for (let polls = 0; !host.signal?.aborted; polls += 1) {
    const [locks, journals] = [
      await services.hostLocks.find(rotationId),
      await services.journals.list(),
    ]
    const running = locks
      .filter(({ clusterId }) => clusterIds.length === 0 || clusterIds.includes(clusterId))
      .flatMap(({ holder }) => holder?.rotationId ?? [])
    if (running.length === 0 || running.some((id) => journals.includes(id))) return
    if (polls === 0) notify({ code: 'AWAITING_START' })
    await services.clock.wait(POLL_MS, host.signal)
  }
}

/**
 * Sends the host the entries of the present step, and each one that another process adds, until
 * that process ends.
 */
export const watch = async (context: Context<Services>, choice: RotationChoice): Promise<void> => {
  const { host, services, notify } = context
  const rotationId = (await findLead(context, choice)).journal?.record.rotationId
  if (rotationId === undefined || !(await services.isRunning(rotationId))) return
  notify({ code: 'WATCHING', rotationId })
  let state: RotationState | null = null
  let seen: Checkpoint | undefined
  const read = (onEvent: (event: Progress) => void) => {
    const onEntry: OnEntry = (entry, checkpoint) => {
      state = applyEntry(state, entry)
      seen = checkpoint
      onEvent({ type: 'progress', entry, state })
    }
    return services.journals.read(rotationId, onEntry, seen)
  }
  const locks = await services.hostLocks.find(rotationId)
  const earlier = new PresentStep()
  await read((progress) => earlier.add(progress))
  // A resume has its locks before its first entry. Until then, the journal ends with another run.
  const holder = locks.find(({ process }) => process === 'runs')?.holder
  if (holder && earlier.endsAfter(holder.since)) {
    for (const progress of earlier.events) host.emit?.(progress)
  }
  for (let isRunning = true; isRunning && !host.signal?.aborted; ) {
    await services.clock.wait(POLL_MS, host.signal)
    // The locks come first, because a run writes its last entry before it releases them.
    isRunning = (await services.isRunning(rotationId)) === true
    await read((progress) => host.emit?.(progress))
  }
}

/** How a step ends depends on all that it has done, also before a watcher came. */
class PresentStep {
  events: Progress[] = []
  #step: RotationStep = 'preflight'

  add(progress: Progress): void {
    const { event } = progress.entry
    if (event.type === 'run' || (event.type === 'step' && event.step !== this.#step)) {
      this.events = []
      this.#step = event.type === 'step' ? event.step : 'preflight'
    }
    this.events.push(progress)
  }

  endsAfter(time: string): boolean {
    return Date.parse(this.events.at(-1)?.entry.at ?? '') > Date.parse(time)
  }
}

/** The rotations that ran on this host, oldest first, whatever their family. */
export interface RotationList {
  readonly rotations: readonly Summary[]
  readonly unreadable: readonly { readonly rotationId: RotationId; readonly problem: Problem }[]
}

/** Reads this host's journals. It doesn't show what other hosts did. */
export const listRotations = async ({ services }: Context<Services>): Promise<RotationList> => {
  // The locks come first, because a run writes its last entry before it releases them.
  const locks = (await services.hostLocks.find()).filter(({ process }) => process === 'runs')
  const running = locks.map(({ holder }) => holder?.rotationId)
  const rotations: Summary[] = []
  const unreadable: RotationList['unreadable'][number][] = []
  for (const rotationId of await services.journals.list()) {
    try {
      const state = await readJournalState(services.journals, rotationId)
      if (state !== null) rotations.push(summarize(state, running.includes(rotationId)))
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error
      unreadable.push({ rotationId, problem: error.problem })
    }
  }
  return { rotations, unreadable }
}
