import { allSettled } from '../../common/all-settled.js'
import { LockstepError, stopAt } from '../../common/errors.js'
import { type UserKey, userOfKey } from '../../common/hsm-user.js'
import type { Problem } from '../../common/problems/problem.js'
import { isRotationError } from '../../common/recorded-problems.js'
import { type Target, whereOf } from '../../hsm/target.js'
import { claimLabels, labelOf } from '../../locks/failed-logins/login-gate.js'
import { attemptWithRetries } from '../engine/attempt.js'
import type { EngineOptions } from '../engine/ports.js'
import { type ReadingRun, type Run, stopIfInterrupted } from '../engine/run.js'
import { changeQuorumOf, type TargetState } from '../engine/target-states.js'
import type { UserPasswords } from '../passwords/user-passwords.js'
import { firstUserOf, type PendingRecord } from '../record/pending-record.js'
import type { Plan } from '../record/plan.js'
import { readLastEnding } from '../record/record-store.js'
import {
  hasSkips,
  isColdSkip,
  lastSetAt,
  markLost,
  namesCluster,
  resolveSkips,
} from '../record/skips.js'
import { adminTargetsOf, logInAdmin, logInAdmins } from '../steps/admin-login.js'
import {
  type AdminAndSigners,
  adminAndSignerProblems,
  hasMfa,
  userProblems,
} from '../steps/eligibility.js'
import { inspectUnread, isMissing } from '../steps/inspect.js'
import { logInOnce } from '../steps/verify.js'

/**
 * Reads AWS's list, and adds it and what `skip` names to a record. Skipped Regions aren't asked.
 * @throws {LockstepError} `BAD_SKIP`
 */
export const readInventory = async (
  { targets }: ReadingRun,
  record: PendingRecord,
  { skip, lost }: Pick<EngineOptions, 'skip' | 'lost'>,
): Promise<PendingRecord> => {
  const wholeClusters = skip.filter((value) =>
    record.clusters.some((cluster) => namesCluster(value, cluster)),
  )
  const named = resolveSkips(wholeClusters, record.clusters, record.skipped)
  const early = markLost(named, record.clusters, lost)
  const withCold = await targets.read({ ...record, skipped: early })
  // An HSM may have been added or deleted since the record was written.
  const skipped = resolveSkips(skip, [...targets.clusters, ...record.clusters], withCold)
  return { ...record, clusters: targets.clusters, skipped }
}

/** The same for a run that needs no HSM. It only asks whether the cold clusters still are. */
export const readColdClusters = async (
  { targets }: ReadingRun,
  record: PendingRecord,
  { skip }: Pick<EngineOptions, 'skip'>,
): Promise<PendingRecord> => {
  const ofCold = record.skipped.filter(isColdSkip)
  if (ofCold.length === 0) return record
  const cold = record.clusters.filter(({ clusterId }) => hasSkips(ofCold, clusterId))
  const named = skip.filter((value) => cold.some((cluster) => namesCluster(value, cluster)))
  const early = resolveSkips(named, cold, record.skipped)
  return {
    ...record,
    skipped: await targets.read({ ...record, clusters: cold, skipped: early }, []),
  }
}

/** Checks without a login that every target answers, and has the users. */
export const checkTargets = async (
  run: ReadingRun,
  record: PendingRecord,
  prepareAdmins = false,
): Promise<void> => {
  const { targets } = run
  await targets.arrange(record)
  stopAt(targets.unusable)
  if (targets.all.length === 0) throw new LockstepError({ code: 'EVERYTHING_SKIPPED' })

  const done = new AbortController()
  const inspected = inspectUnread(run).finally(() => done.abort())
  await allSettled(prepareAdmins ? [inspected, openAdminSessions(run, done.signal)] : [inspected])
  stopIfFailed(run)
  stopAt(userProblems(record, targets.all))
  if (record.alternate && !record.repair)
    await run.ports.client.requireKeyListing?.(targets.all.map(({ target }) => target))
}

/** About the time of a listing, after which the admins' sessions are needed. */
const HEAD_START_MS = 200

/** The sessions that list users start first, since programs that start together slow each other. */
const openAdminSessions = async (run: ReadingRun, tooLate: AbortSignal): Promise<void> => {
  await run.ports.clock.wait(HEAD_START_MS, tooLate)
  if (tooLate.aborted) return
  for (const state of run.targets.all.filter(({ error }) => error === null))
    run.sessions.prepareAdmin(state.target, adminTargetsOf(run, state))
}

/** Checks without a login that no signer is missing. */
export const checkSigners = (run: AdminAndSigners, targets: readonly TargetState[]): void =>
  stopAt(
    targets.flatMap((state) =>
      state.users.flatMap(({ user, row }) => adminAndSignerProblems(run, user, row, state)),
    ),
  )

/** Checks that the admin and the signers can do the work. The admin stays logged in. */
export const checkAdminAndSigners = async (run: Run): Promise<void> => {
  checkSigners(run, run.targets.all)
  await logInAdmins(run)
  stopIfFailed(run)
}

/** Checks that the admin can get a token on each target that has a quorum. */
export const checkTokens = async (run: Run): Promise<void> => {
  const check = ({ target }: TargetState) =>
    run.sessions.use(target, async ({ admin }) => {
      const session = await admin([target], (opened) => logInAdmin(run, opened, target))
      await session.requireRoomForToken?.(target, run.ports.adminOf(target.clusterId).user)
    })
  const withQuorum = run.targets.all.filter((state) => changeQuorumOf(state) > 1)
  await allSettled(withQuorum.map((state) => attemptWithRetries(run, state, () => check(state))))
  stopIfFailed(run)
}

const labelFor = ({ typed, labels, claim }: UserPasswords): string => {
  if (typed) return labelOf(null)
  if (labels.claim && claim === 'refused') return claimLabels(labels.claim).both
  return labelOf(labels.current)
}

/**
 * When a target refused the password with this label, or null. Another host may have repaired the
 * cluster since, which only the store shows.
 */
export const readRefusedAt = async (run: Run, target: Target, key: UserKey, label: string) => {
  const user = userOfKey(key)
  if ((await run.gate.refusedAt(user, target, label)) === null) return null
  const firstUser = firstUserOf(run.recorder.state.record)
  const ending = await readLastEnding(run.ports.store, firstUser)
  return run.gate.refusedAt(user, target, label, lastSetAt(ending, target.clusterId))
}

/**
 * Logs in with each old password on every target, so that a rollback never sets a password that a
 * target didn't have. A password that a target has refused in an earlier run isn't tried anywhere.
 * @returns why a rollback isn't safe; empty if it is
 */
export const checkOldPasswords = async (
  run: Run,
  passwords: readonly UserPasswords[],
): Promise<readonly Problem[]> => {
  const problems: Problem[] = []
  const indexes = new Map(run.recorder.state.record.users.map((user, index) => [user, index]))
  const isStored = ({ labels }: UserPasswords) => Boolean(labels.current?.password)
  const noteRefusal = (target: Target, ofUser: UserPasswords, at: string | null) => {
    const { inUse: user, typed } = ofUser
    const where = whereOf(target)
    problems.push({
      code: 'OLD_PASSWORD_REFUSED',
      where,
      user,
      typed,
      stored: isStored(ofUser),
      at,
    })
  }

  const recall = async ({ target }: TargetState) => {
    for (const ofUser of passwords) {
      const at = await readRefusedAt(run, target, ofUser.inUse, labelFor(ofUser))
      if (at !== null) return noteRefusal(target, ofUser, at)
    }
  }
  await allSettled(run.targets.all.map(recall))

  const check = async (state: TargetState, ofUser: UserPasswords) => {
    const { inUse: user, old: password } = ofUser
    const progress = state.users[indexes.get(user) ?? -1]
    if (!progress?.row || isMissing(progress.row) || password === null) return
    try {
      const job = { state, progress, user, password, which: 'old' } as const
      const options = { oneFirst: true, label: labelFor(ofUser) }
      const result = await logInOnce(run, job, progress.row, options)
      if (result !== 'accepted')
        noteRefusal(result === 'refused' ? state.target : result, ofUser, null)
    } catch (error) {
      problems.push(problemOfLogin(error, isStored(ofUser)))
    }
  }

  const checkAll = async (state: TargetState): Promise<void> => {
    for (const ofUser of passwords) {
      if (problems.length > 0 || state.error !== null || run.ports.signal.aborted) return
      await attemptWithRetries(run, state, () => check(state, ofUser))
    }
  }
  await allSettled(run.targets.all.map(checkAll))
  stopIfFailed(run)
  return problems
}

/**
 * Returns the problem that kept a login with the old password from being made.
 * @param stored whether the store has a current password for the user
 * @throws any other error
 */
const problemOfLogin = (error: unknown, stored: boolean): Problem => {
  if (!isRotationError(error)) throw error
  const { problem } = error
  const isOfGate = problem.code === 'USER_LOCKED' || problem.code === 'LOCKOUT_RISK'
  return isOfGate ? { ...problem, stored } : problem
}

/** Throws if the run was interrupted, or a target has an error. */
export const stopIfFailed = (run: ReadingRun): void => {
  stopIfInterrupted(run)
  stopAt(run.targets.problems)
}

/** The parts of a plan that depend on the store. */
type OfStore = Pick<Plan, 'alternate' | 'rollback' | 'claims' | 'unstored' | 'defects'>

/** Describes what `checkTargets` has found, and records it. */
export const makePlan = async (
  run: ReadingRun,
  record: PendingRecord,
  ofStore: OfStore,
  originsLeftOut: Plan['originsLeftOut'] = [],
): Promise<Plan> => {
  const { all: targets, groups } = run.targets
  const { utility, clusters, skipped, rollout, repair } = record
  const rowOn = (state: TargetState, index: number) => state.users[index]?.row ?? null
  const users = record.users.map((user, index) => {
    const rows = targets.map((state) => rowOn(state, index)).filter((row) => row !== null)
    const [userId = null, ...otherIds] = new Set(rows.map((row) => row.userId))
    return { user, userId: otherIds.length === 0 ? userId : null, mfa: rows.some(hasMfa) }
  })
  const missing = record.users.flatMap((user, index) =>
    targets
      .filter((state) => isMissing(rowOn(state, index)))
      .map(({ target }) => ({ user, where: whereOf(target) })),
  )
  const quorums = targets
    .map((state) => ({ where: whereOf(state.target), needed: changeQuorumOf(state) }))
    .filter(({ needed }) => needed > 1)

  const utilityVersion = await run.ports.client.version()
  const scope = { users, clusters, skipped, rollout, groups, repair }
  const origins = originsLeftOut.length > 0 && { originsLeftOut }
  const plan = { utility, utilityVersion, ...scope, ...origins, missing, quorums, ...ofStore }
  await run.recorder.emit({ type: 'plan', plan })
  return plan
}
