import { hasCode, LockstepError } from '../../common/errors.js'
import type { RotationId } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import { heldBack, readDue } from '../../rotation/due.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import { type Behind, behindProblem } from '../../rotation/record/behind.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { requireFit } from '../../rotation/record/scope.js'
import type { Store } from '../../store/store.js'
import { formsByUser } from '../inputs/passwords.js'
import { scheduleOf, scopeOf } from '../members.js'
import type { Context } from '../services/services.js'
import { NEEDED_TO_START, requireSettings, type Settings } from '../settings.js'
import { takeOverRotation } from './resume.js'
import { openForChange, type RotateOptions, start } from './rotate.js'
import { type RotationResult, resultOf } from './run.js'

/**
 * What holds for a scheduled run. It lacks what only a person may decide: a job that repeated
 * `retry` would lock a user, and one that repeated `discardPending` would discard every pause.
 */
export type DueOptions = Omit<
  RotateOptions,
  'retry' | 'discardPending' | 'currentPasswords' | 'reviewed'
>

/** How old a family's passwords are. Times are UTC, ISO 8601. */
export interface Age {
  /** Of the oldest password. It's null if the store doesn't show the age of every password. */
  readonly changedAt: string | null
  /** It's null without `everyMs` or `changedAt`. */
  readonly dueAt: string | null
  readonly behind: readonly Behind[]
}

/** A scheduled run had nothing to do. */
export interface NotDue extends Age {
  /** It's `CLUSTERS_BEHIND` if a cluster is behind. */
  readonly problem: Problem | null
}

/** Resumes an open rotation, starts one that is due, or only reads the store. */
export const rotateIfDue = async (
  context: Context,
  given: DueOptions,
): Promise<RotationResult | NotDue> => {
  const { settings, services } = context
  const options = { ...given, retry: false, discardPending: false, currentPasswords: undefined }
  requireSchedulable(settings)
  services.requireLastingState()
  const schedule = scheduleOf(settings)
  const store = await openForChange(context)
  const read = () => readDue(store, schedule, services.clock.now())
  const notDue = ({ changedAt, dueAt, behind }: Age): NotDue => {
    return { changedAt, dueAt, behind, problem: behindProblem(behind, schedule) }
  }

  const due = await read()
  if (due.open === null && !due.isDue) {
    await store.checkPending?.(secretsOf(schedule))
    return notDue(due)
  }
  const run =
    due.open === null
      ? await start(context, options, { store, schedule })
      : await resumeOpen(context, options, due.open, store)
  const { stopped, hasOwnRun } = run.state
  if (hasOwnRun || stopped?.problems[0]?.code !== 'TAKEN_OVER') return resultOf(run)
  // Another run may have done the work before this one had the lock.
  const now = await read()
  return now.isDue || now.open !== null ? resultOf(run) : notDue(now)
}

const resumeOpen = async (
  context: Context,
  options: DueOptions,
  record: PendingRecord,
  store: Store,
) => {
  const { settings, services, notify } = context
  const scope = scopeOf(settings)
  requireFit(record, scope, services.clock.now())
  await services.adopt(record, scope)
  const held = await heldBack(store, record, services.clock.now())
  if (held !== null) notify({ code: 'LEFT_PAUSED', until: held.until })
  const rotation = { command: 'resume', record, scope, store, due: true } as const
  return { state: await takeOverRotation(context, options, rotation), preview: null }
}

/** A job that can't rotate fails on its first day, not when the password is due. */
const requireSchedulable = (settings: Settings): void => {
  if (settings.everyMs === undefined) {
    throw new LockstepError({
      code: 'FLAG_MISSING',
      reason: 'every',
      family: settings.name ?? null,
    })
  }
  requireSettings(settings, ...NEEDED_TO_START)
  const forms = formsByUser('new-password', settings.newPasswords, settings.users)
  if ([...forms.values()].some(({ kind }) => kind === 'store')) {
    throw new LockstepError({ code: 'USAGE', reason: 'due-needs-new-password' })
  }
}

/** What the store says about a family's schedule. */
export interface DueStatus extends Age {
  /** Whether a password is older than `everyMs`, or the store has none. */
  readonly isDue: boolean
  /** The rotation that hasn't ended. */
  readonly open: RotationId | null
}

/** Reads only the store, and never asks for its key. */
export const readDueStatus = async ({ settings, services }: Context): Promise<DueStatus> => {
  const schedule = scheduleOf(settings)
  const use = { users: schedule.users, mayCreate: false, mayPrompt: false, isOptional: true }
  const store = await services.openStore(use).catch((error: unknown) => {
    // As for a rotation, a file that doesn't exist yet is an empty store.
    if (hasCode(error, 'STORE_MISSING') && settings.store?.kind === 'file') return null
    throw error
  })
  if (store === null) {
    return {
      changedAt: null,
      dueAt: null,
      isDue: schedule.everyMs !== null,
      open: null,
      behind: [],
    }
  }
  const users = schedule.users.length > 0 ? schedule.users : await store.users()
  const { open, ...age } = await readDue(store, { ...schedule, users }, services.clock.now())
  return { ...age, open: open?.rotationId ?? null }
}
