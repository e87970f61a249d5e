import { coldClustersIn, targetsIn } from '../../check/clusters.js'
import { isSkipped } from '../../clusters/choose-clusters.js'
import { LockstepError, problemOfError } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import {
  findWrongSecret,
  heldBack,
  misfitsOf,
  readDue,
  requireNotRolledBack,
} from '../../rotation/due.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import { type Behind, behindProblem } from '../../rotation/record/behind.js'
import { exceptCold } from '../../rotation/record/cold.js'
import { clusterIdsOf, type PendingRecord } from '../../rotation/record/pending-record.js'
import { requireFit } from '../../rotation/record/scope.js'
import type { Store } from '../../store/store.js'
import { requireAdmins } from '../inputs/admin-store.js'
import { chooseAdmins } from '../inputs/admins.js'
import { formsByUser } from '../inputs/passwords.js'
import { clustersOf, coldIdsIn, scheduleOf, scopeOf } from '../members.js'
import type { Context } from '../services/services.js'
import { NEEDED_TO_START, requireSettings, type Settings } from '../settings.js'
import { cleanUp } from './leftovers.js'
import { refuseWhileLost } from './lost.js'
import { requireUsers } from './plan.js'
import { takeOverRotation } from './resume.js'
import { chooseForms, openForChange, type RotateOptions, start } from './rotate.js'
import { type RotationResult, resultOf } from './run.js'

/**
 * What holds for a scheduled run. It lacks what only a person may decide: a job that repeated
 * `retry` would lock a user, and one that repeated `discardPending` would discard every pause.
 */
export type DueOptions = Omit<
  RotateOptions,
  'retry' | 'discardPending' | 'currentPasswords' | 'reviewed'
>

/** A scheduled run had nothing to do. Times are UTC, ISO 8601. */
export interface NotDue {
  /** Of the oldest password. */
  readonly changedAt: string | null
  readonly dueAt: string | null
  /** When the last rotation was rolled back. If it's set, no scheduled run starts the next one. */
  readonly rolledBackAt: string | null
  readonly behind: readonly Behind[]
  /** Those of them that are cold, so that it's no issue. */
  readonly cold: readonly ClusterId[]
  /**
   * What the store knows to be wrong, such as `SECRET_CHANGED`, `SECRET_KEYS_DISAGREE`,
   * `REPLICA_NOT_IN_SYNC`, `CLUSTERS_BEHIND`.
   */
  readonly problem: Problem | null
}

type Due = Awaited<ReturnType<typeof readDue>>

/**
 * Resumes an open rotation, starts one that is due, or only reads the store. It never repairs.
 * @throws {LockstepError} what `findWrongSecret` finds, or `LAST_ROLLED_BACK`, instead of starting
 *   a rotation
 */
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
  // It doesn't resume either: a failover that was killed has yet to roll that rotation back.
  refuseWhileLost(context)
  const read = () => readDue(store, schedule, services.clock.now())

  const due = await read()
  if (due.open === null && !due.isDue) {
    const hasLeftover = due.secrets.some(({ pending }) => pending !== null)
    if (hasLeftover && !options.dryRun) await cleanUp(context, store, secretsOf(schedule))
    return reportNotDue(context, store, due, options.skip)
  }
  if (due.open === null) await requireFreeToStart(context, store, due, options.skip ?? [])
  const run =
    due.open === null
      ? await start(context, options, { store, schedule })
      : await resumeOpen(context, options, due.open, store)
  const { stopped, hasOwnRun } = run.state
  if (hasOwnRun || stopped?.problems[0]?.code !== 'TAKEN_OVER') return resultOf(run)
  // Another run may have done the work before this one had the lock.
  const now = await read()
  return now.isDue || now.open !== null
    ? resultOf(run)
    : reportNotDue(context, store, now, options.skip)
}

const reportNotDue = async (
  context: Context,
  store: Store,
  due: Due,
  skip?: readonly string[],
): Promise<NotDue> => {
  const { settings, notify } = context
  const { changedAt, dueAt, behind, secrets, lastEnding } = due
  const schedule = scheduleOf(settings)
  const [{ cold, problem: ofClusters }, ofSecret] = await Promise.all([
    explainBehind(context, behind, skip),
    findWrongSecret(store, secrets, placesOf(settings, due, [])),
    store.checkPending?.(secretsOf(schedule)),
  ])
  const at = lastEnding?.rolledBackAt
  if (at !== undefined) notify({ code: 'SCHEDULE_ON_HOLD', at })
  const [misfit] = secrets.flatMap((labels) => misfitsOf(labels.user, labels, schedule))
  const problem = misfit ?? ofSecret ?? ofClusters
  return { changedAt, dueAt, rolledBackAt: at ?? null, behind, cold, problem }
}

/** Only AWS can say that a cluster is still cold. It's asked only if such a one is behind. */
const explainBehind = async (
  { settings, services }: Context,
  behind: readonly Behind[],
  skip: readonly string[] = [],
): Promise<Pick<NotDue, 'cold' | 'problem'>> => {
  const asked = clustersOf(settings).filter((cluster) => !isSkipped(cluster, skip))
  const mayBeCold = clusterIdsOf({ clusters: asked })
    .filter((id) => coldIdsIn(settings).includes(id))
    .filter((id) => behind.some((row) => row.clusterId === id))
  const survey = mayBeCold.length === 0 ? null : await services.survey(asked)
  const cold = clusterIdsOf({ clusters: coldClustersIn(survey, mayBeCold) })
  const unseen = (survey?.clusters ?? []).filter(
    ({ clusterId, listing }) => mayBeCold.includes(clusterId) && listing.kind !== 'listed',
  )
  const running = exceptCold(behind, [...cold, ...clusterIdsOf({ clusters: unseen })])
  const [silence = null] = unseen.flatMap((cluster) => targetsIn(cluster, 'cloudhsm-cli').problems)
  return { cold, problem: behindProblem(running, scheduleOf(settings)) ?? silence }
}

/**
 * This comes before the admin's password is fetched. A destination that is behind matters more than
 * a rollback, and is left to the engine, which knows the HSMs that `skip` names.
 */
const requireFreeToStart = async (
  context: Context,
  store: Store,
  due: Due,
  skip: readonly string[],
): Promise<void> => {
  const { settings } = context
  const problem = await findWrongSecret(store, due.secrets, placesOf(settings, due, skip))
  if (problem !== null) throw new LockstepError(problem)
  if (due.lastEnding?.rolledBackAt === undefined) return
  if (exceptCold(due.behind, coldIdsIn(settings)).length === 0)
    await requireNotRolledBack(store, scheduleOf(settings))
}

/** The Regions of the clusters, as far as they're known without a search. */
const placesOf = (settings: Settings, { lastEnding }: Due, skip: readonly string[]) => {
  const recorded = lastEnding?.record.clusters ?? []
  return clustersOf(settings)
    .map((ref) =>
      ref.region ? ref : (recorded.find(({ clusterId }) => clusterId === ref.clusterId) ?? ref),
    )
    .map((cluster) => ({ region: cluster.region, isSkipped: isSkipped(cluster, skip) }))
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

/** Finds what would stop a scheduled job, as far as the settings alone show it. */
export const findScheduleProblem = (settings: Settings): Problem | null => {
  const clusters = clustersOf(settings)
  const hasAdminStore = settings.adminStore !== undefined
  try {
    requireSchedulable(settings)
    chooseForms(settings, {}, requireUsers(settings))
    const admins = chooseAdmins(settings, { used: clusters, all: clusters }, hasAdminStore)
    if (hasAdminStore) requireAdmins(settings)
    else if (admins.some(({ form }) => form.kind === 'prompt'))
      return { code: 'PROMPT_IN_JOB', setting: 'admin-password' }
    if (settings.storePassphrase?.kind === 'prompt')
      return { code: 'PROMPT_IN_JOB', setting: 'store-passphrase' }
    if (settings.storeIdentity?.kind === 'prompt')
      return { code: 'PROMPT_IN_JOB', setting: 'store-identity' }
    const forms = formsByUser('new-password', settings.newPasswords ?? [], settings.users ?? [])
    const asks = [...forms.values()].some(({ kind }) => kind === 'prompt')
    return asks ? { code: 'PROMPT_IN_JOB', setting: 'new-password' } : null
  } catch (error) {
    return problemOfError(error)
  }
}
