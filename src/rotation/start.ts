import type { ClusterRef, KnownCluster } from '../clusters/cluster.js'
import { allSettled } from '../common/all-settled.js'
import { LockstepError, stopAt } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { RotationId } from '../common/ids.js'
import { alwaysWait, waitIfExpired } from '../locks/cluster-lock.js'
import type { Version } from '../store/store.js'
import { requireDue, requireNothingBehind, requireNotRolledBack, type Schedule } from './due.js'
import { guardStore, Ownership } from './engine/ownership.js'
import type { EngineOptions, RotationPorts } from './engine/ports.js'
import {
  newOwner,
  type PlanPorts,
  type ReadingRun,
  type Run,
  stopIfInterrupted,
  withReadingRun,
  withRun,
} from './engine/run.js'
import type { TargetState } from './engine/target-states.js'
import { type RotationState, stateOf } from './history/state.js'
import { runToEnd } from './loop.js'
import {
  type Given,
  newVersion,
  readAsTested,
  readPasswords,
  storeTypedPasswords,
} from './passwords/passwords.js'
import type { UserPasswords } from './passwords/user-passwords.js'
import { earlyClaimsOf, testClaims } from './preflight/claims.js'
import { afterDiscard, discardPending } from './preflight/discard-pending.js'
import {
  checkAdminAndSigners,
  checkOldPasswords,
  checkTargets,
  checkTokens,
  makePlan,
  readInventory,
} from './preflight/preflight.js'
import { findDefects, keepRunningClusters } from './preflight/repair.js'
import { requireRoom } from './preflight/room.js'
import { otherUser, secretsOf } from './record/alternate.js'
import {
  type Alternation,
  clusterIdsOf,
  NO_PROGRESS,
  type PendingRecord,
} from './record/pending-record.js'
import type { OriginLeftOut } from './record/plan.js'
import { rollbackVerdict } from './record/rollback-verdict.js'
import { changingClusters, clustersLeftOut } from './record/scope.js'
import type { Rollout } from './record/targets.js'
import { usersWithMfa } from './steps/eligibility.js'

interface PlanRequest
  extends Pick<
    EngineOptions,
    'invocation' | 'skip' | 'cold' | 'lost' | 'createMissing' | 'lockoutLimit'
  > {
  readonly family: string | null
  /** The source first. Includes skipped clones. */
  readonly clusters: readonly KnownCluster[]
  readonly users: readonly UserKey[]
  /** Whether the two users alternate. */
  readonly alternate: boolean
  readonly rollout: Rollout
  /** The search for clones runs beside the checks. */
  readonly findOriginsLeftOut?: () => Promise<readonly OriginLeftOut[]>
}

interface StartRequest extends PlanRequest, EngineOptions, Given {
  /**
   * The clusters of the family's own settings. Flags may name fewer, which leaves the others
   * behind.
   */
  readonly familyClusters: readonly ClusterRef[]
  /** Whether the user is one of the family's two admins. */
  readonly ofAdmin?: true | undefined
  /** If it returns true after the question, the run ends like a dry run. */
  readonly endsAtConsent?: (() => boolean) | undefined
  /** With `rotateIfDue`. */
  readonly schedule?: Schedule | undefined
}

/** What it throws stops the plan. */
export type TargetCheck = (targets: readonly TargetState[]) => Promise<unknown>

/** Finds out what a rotation would do, without a login and without the store. */
export const planRotation = (
  request: PlanRequest,
  ports: PlanPorts,
  checkMore?: TargetCheck,
): Promise<RotationState> => {
  const draft = draftRecord(request, ports)
  return withReadingRun(stateOf(draft), request, ports, async (run) => {
    const record = await begin(run, draft, request)
    // Only the store knows which user is in use. The second one may not exist yet.
    const [from, to] = request.alternate ? request.users : []
    await checkTargets(run, { ...record, alternate: from && to ? { from, to } : null })
    await checkMore?.(run.targets.all)
    const rollback = { possible: null, reason: 'not-checked' } as const
    const ofStore = { alternate: request.alternate, defects: [], rollback }
    await makePlan(run, record, ofStore, await request.findOriginsLeftOut?.())
  })
}

/**
 * Checks everything, asks, stores the new passwords, and works until the rotation ends or pauses.
 * @param checkMore runs before the first login
 */
export const startRotation = (
  request: StartRequest,
  ports: RotationPorts,
  checkMore?: TargetCheck,
): Promise<RotationState> => {
  const { repair, ofAdmin } = request
  const draft = { ...draftRecord(request, ports), repair, ...(ofAdmin && { ofAdmin }) }
  const ifLeased = request.schedule ? alwaysWait : waitIfExpired
  return withRun(stateOf(draft), { ...request, ifLeased }, ports, (run) =>
    start(run, draft, request, checkMore),
  )
}

const start = async (
  run: Run,
  draft: PendingRecord,
  request: StartRequest,
  checkMore?: TargetCheck,
): Promise<void> => {
  const { ports } = run
  const stored = await readPasswords(ports.store, request, request)
  if (request.schedule) requireDue(stored, request.schedule, ports.clock.now())
  // A rotation to the passwords that the store has, as by a pipeline that is run again, is a
  // repair.
  const repair =
    request.repair || stored.every(({ next, labels }) => labels.current?.password?.equals(next))
  if (!repair) requireOldPasswords(stored, request)
  const planned = alternationOf(request, stored[0] as UserPasswords, repair)

  const listed = await begin(run, { ...draft, repair, alternate: planned }, request)
  const checked = repair ? await keepRunningClusters(run, listed) : listed
  if (request.schedule) {
    // These may still be cold, and `checkTargets` names their Regions.
    const unseen = request.cold.filter((clusterId) => run.targets.isUnanswered(clusterId))
    const clusterIds = request.schedule.clusterIds.filter((id) => !unseen.includes(id))
    await requireNothingBehind(ports.store, { ...request.schedule, clusterIds }, checked.skipped)
    await requireNotRolledBack(ports.store, request.schedule)
  }
  // The states are needed after the question, and by then the store has their versions at hand.
  const states = secretsOf(checked).map((secret) => ports.store.readState(secret))
  await allSettled([checkTargets(run, checked, true), requireRoom(ports.store, checked), ...states])
  await checkMore?.(run.targets.all)
  await checkAdminAndSigners(run)
  // A repair does what it can on the other clusters.
  if (!repair) await checkTokens(run)
  const passwords = await testClaims(run, checked, stored, request.noRollback === 'accepted')
  // A claim may have changed which user is in use.
  const alternate = alternationOf(request, passwords[0] as UserPasswords, repair)
  const { defects, ...found } = await tryPasswords(run, checked, passwords, request)
  const mfa = usersWithMfa(run.targets.all)
  const record = { ...checked, ...found, ...earlyClaimsOf(passwords), alternate, mfa }

  const rollback = rollbackVerdict({ ...record, written: clusterIdsOf(record) }, false)
  const unstored = passwords
    .filter(({ typed, claim }) => repair && typed && claim !== 'accepted')
    .map(({ inUse }) => inUse)
  const claims = passwords.map(({ claim }) => claim).filter((claim) => claim !== undefined)
  const ofStore = {
    alternate: alternate ?? false,
    rollback,
    ...(claims.length > 0 && { claims }),
    ...(unstored.length > 0 && { unstored }),
  }
  const origins = await request.findOriginsLeftOut?.()
  const plan = await makePlan(run, record, { ...ofStore, defects }, origins)
  if (request.dryRun) return
  const answer = await ports.confirm({ about: 'start', plan })
  if (answer !== true)
    throw new LockstepError({ code: answer === null ? 'CONFIRMATION_REQUIRED' : 'DECLINED' })
  stopIfInterrupted(run)

  if (request.endsAtConsent?.()) return
  await storeAndWork(run, record, passwords, request)
}

/** Tries the passwords in preflight, and returns what the record and the plan say about them. */
const tryPasswords = async (
  run: Run,
  record: PendingRecord,
  passwords: readonly UserPasswords[],
  request: StartRequest,
) => {
  if (!record.repair) {
    const downtime = clusterIdsOf({ clusters: changingClusters(record) })
    return { knowsOld: await acceptsOld(run, passwords, request), downtime, defects: [] }
  }
  const defects = await findDefects(run, record, passwords, request.discardPending)
  await run.targets.arrange(record)
  const downtime = [...new Set(defects.map(({ where }) => where.clusterId))]
  return { knowsOld: true, downtime, defects }
}

/** Refuses a start that needs an old password which isn't known. */
const requireOldPasswords = (passwords: readonly UserPasswords[], request: StartRequest): void => {
  const unknown = passwords.find(({ old }) => old === null)
  // A scheduled dry run stands for the job, which has nobody to ask.
  const needsRollback = request.dryRun
    ? request.schedule !== undefined && request.noRollback !== 'accepted'
    : request.noRollback === 'refused'
  // Only a login as the user in use shows its keys.
  const needsOld = request.alternate || needsRollback
  if (unknown !== undefined && needsOld) {
    throw new LockstepError({
      code: 'OLD_PASSWORD_UNKNOWN',
      user: unknown.inUse,
      alternate: request.alternate,
    })
  }
}

const alternationOf = (
  { alternate, users }: StartRequest,
  { inUse }: UserPasswords,
  repair: boolean,
): Alternation | null => {
  if (!alternate) return null
  return { from: inUse, to: repair ? inUse : otherUser(users, inUse) }
}

const draftRecord = (request: PlanRequest, ports: PlanPorts): PendingRecord => {
  const { family, clusters, users, rollout, createMissing } = request
  const owner = newOwner(ports)
  return {
    rotationId: rotationIdAt(new Date(owner.since), owner.runId.slice(-2)),
    family,
    startedAt: owner.since,
    utility: ports.client.utility,
    clusters,
    users,
    alternate: null,
    rollout,
    createMissing,
    repair: false,
    knowsOld: false,
    ...NO_PROGRESS,
    owner,
  }
}

const begin = async (
  run: ReadingRun,
  draft: PendingRecord,
  request: PlanRequest,
): Promise<PendingRecord> => {
  const record = await readInventory(run, draft, request)
  const { invocation } = request
  await run.recorder.emit({
    type: 'run',
    command: record.repair ? 'repair' : 'start',
    owner: record.owner,
    invocation,
    record,
  })
  await run.recorder.emit({ type: 'step', step: 'preflight' })
  return record
}

/** With `noRollback`, an old password that a target refuses only counts as unknown. */
const acceptsOld = async (
  run: Run,
  passwords: readonly UserPasswords[],
  request: StartRequest,
): Promise<boolean> => {
  // An admin is never rolled back, so its old password isn't worth a login that may fail.
  if (request.ofAdmin || passwords.some(({ old }) => old === null)) return false
  const problems = await checkOldPasswords(
    run,
    passwords.filter(({ claim }) => claim !== 'accepted'),
  )
  if (request.noRollback !== 'accepted' || request.alternate) stopAt(problems)
  return problems.length === 0
}

const storeAndWork = async (
  run: Run,
  record: PendingRecord,
  passwords: readonly UserPasswords[],
  { discardPending: discards, familyClusters, schedule }: StartRequest,
): Promise<void> => {
  const { ports, recorder, targets } = run
  await recorder.openJournal(ports.journals)
  await recorder.emit({ type: 'step', step: 'store' })
  ports.store.forgetReads?.()
  const leftOut = clustersLeftOut(record, familyClusters)
  const starting = { ports, lock: run.lock, leftOut }
  const former = discards ? await discardPending(starting, record, passwords) : []
  const first = passwords[0] as UserPasswords
  const guard = guardStore(ports, async () => {
    await readAsTested(ports.store, first)
    // A rollback on another host since preflight has left the same current version.
    if (schedule) await requireNotRolledBack(ports.store, schedule)
    await run.lock.assertHeld()
  })
  await storeTypedPasswords(starting, record, passwords, guard)
  if (schedule) await guard()

  const pendingOf = ({ next, restores }: UserPasswords): Version => ({
    ...newVersion(ports, record, next),
    ...(restores !== null && { restores }),
  })
  const byUser = new Map(passwords.map((known) => [known.user, known]))
  const own = former.length > 0 ? afterDiscard(record, former) : record
  const replaces = discards ? null : first.labels.pending
  const ownership = await Ownership.take(run, own, pendingOf(first), replaces, former)

  const newPending = async (user: UserKey) => pendingOf(byUser.get(user) as UserPasswords)
  // No HSM has a new password yet, so a login before the first write would only fail.
  for (const progress of targets.all.flatMap(({ users }) => users))
    progress.needsWrite ||= !record.repair
  const initial = { command: 'start', ownership, newPending, leftOut } as const
  await runToEnd(run, initial, () =>
    recorder.emit({ type: 'store', user: first.user, action: 'stored' }),
  )
}

/**
 * IDs sort by time, to the millisecond, and are unlikely to repeat across hosts.
 * @param random two characters of `[a-z0-9]`
 */
const rotationIdAt = (now: Date, random: string): RotationId => {
  const stamp = now.toISOString().replaceAll(/[-:]/g, '')
  const milliseconds = now.getUTCMilliseconds().toString(36).padStart(2, '0')
  return `r-${stamp.slice(0, 8)}-${stamp.slice(9, 15)}-${milliseconds}${random}` as RotationId
}
