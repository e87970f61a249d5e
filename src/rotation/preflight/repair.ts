import { allSettled } from '../../common/all-settled.js'
import { hasCode, LockstepError, stopAt } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import type { Problem } from '../../common/problems/problem.js'
import { whereOf } from '../../hsm/target.js'
import { currentLabelOf } from '../../locks/failed-logins/login-gate.js'
import { attemptWithRetries } from '../engine/attempt.js'
import { type ReadingRun, type Run, stopIfInterrupted } from '../engine/run.js'
import type { TargetState, UserProgress } from '../engine/target-states.js'
import type { UserPasswords } from '../passwords/user-passwords.js'
import { readBehind, subjectsOf } from '../record/behind.js'
import type { LeftAlone, PendingRecord } from '../record/pending-record.js'
import type { Defect } from '../record/plan.js'
import { changingClusters } from '../record/scope.js'
import { inspect, isMissing } from '../steps/inspect.js'
import { logInOnce } from '../steps/verify.js'
import { readRefusedAt, stopIfFailed } from './preflight.js'

// What a repair finds out before it changes anything: which clusters are running, and on which of
// them applications can't log in.

/** Why a repair leaves a cluster alone. Null for a problem that stops it instead. */
const reasonToLeave = (problem: Problem): LeftAlone['reason'] | null => {
  switch (problem.code) {
    case 'HSM_NOT_ACTIVE':
      return 'state' in problem && problem.state === 'CREATE_IN_PROGRESS' ? 'joining' : 'not-active'
    case 'CLUSTER_NOT_ACTIVE':
      return 'state' in problem && problem.state === 'without HSMs' ? 'no-hsms' : 'not-active'
    case 'REGION_NOT_RESPONDING':
    case 'HSM_UNREACHABLE':
    case 'HSM_NOT_RESPONDING':
      return 'unreachable'
    case 'ROUTE_NOT_CONFIRMED':
      return 'shared-address'
    default:
      return null
  }
}

/**
 * Skips each cluster that has one of these problems. The first of them is the reason.
 * @throws {LockstepError} the problems, if that would leave no cluster
 */
export const leaveAlone = (record: PendingRecord, problems: readonly Problem[]): PendingRecord => {
  const found = problems.flatMap((problem) => {
    const reason = reasonToLeave(problem)
    return reason !== null && 'where' in problem ? [{ reason, ...problem.where }] : []
  })
  const left = [...groupBy(found, ({ clusterId }) => clusterId)].map(([clusterId, all]) => {
    const { reason } = all[0]
    const hsmIds = [...new Set(all.flatMap((one) => (one.reason === reason ? one.hsmIds : [])))]
    return { clusterId, hsmId: null, because: { reason, hsmIds } }
  })
  const smaller = { ...record, skipped: [...record.skipped, ...left] }
  if (changingClusters(smaller).length === 0) stopAt(problems)
  return smaller
}

/** Skips the clusters that aren't running, as AWS's list and their own answers show. */
export const keepRunningClusters = async (
  run: ReadingRun,
  record: PendingRecord,
): Promise<PendingRecord> => {
  const { targets } = run
  await targets.arrange(record)
  const listed = leaveAlone(record, [...targets.joining(record), ...targets.unusable])
  await targets.arrange(listed)
  await allSettled(targets.all.map((state) => inspect(run, state)))
  stopIfInterrupted(run)
  return leaveAlone(listed, targets.problems)
}

/**
 * Finds where applications may be unable to log in with the passwords that a repair sets. That
 * takes at most one login for each user and target, and none where the answer is known.
 * @param discards whether the repair discards the pending versions, which leaves all behind
 * @throws {LockstepError} `PASSWORD_NOT_ACCEPTED`
 */
export const findDefects = async (
  run: Run,
  record: PendingRecord,
  passwords: readonly UserPasswords[],
  discards: boolean,
): Promise<readonly Defect[]> => {
  const behind = await readBehind(run.ports.store, subjectsOf(record))
  const isBehind = ({ target }: TargetState, { inUse, labels }: UserPasswords) => {
    // Only a login vouches for a typed password.
    if (!labels.current?.password) return false
    if (discards && labels.pending !== null) return true
    return behind.some(({ clusterId, user }) => clusterId === target.clusterId && user === inUse)
  }

  const onTarget = async (state: TargetState): Promise<readonly Defect[]> => {
    const defects: Defect[] = []
    for (const known of passwords) {
      if (state.error !== null || run.ports.signal.aborted) break
      await attemptWithRetries(run, state, async () => {
        const reason = await findReason(run, state, known, isBehind(state, known))
        if (reason !== null)
          defects.push({ user: known.inUse, where: whereOf(state.target), reason })
      })
    }
    state.hasDefect = defects.length > 0
    return defects
  }
  const examined = run.targets.all.map(onTarget)
  await allSettled(examined)
  const defects = (await Promise.all(examined)).flat()
  stopIfFailed(run)
  for (const known of passwords) requireAccepted(run, known, defects)
  return defects
}

const findReason = async (
  run: Run,
  state: TargetState,
  { inUse: user, next: password, labels, claim }: UserPasswords,
  isBehind: boolean,
): Promise<Defect['reason'] | null> => {
  const progress = state.users.find((other) => other.user === user) as UserProgress
  const { row } = progress
  if (row === null || isMissing(row)) return 'missing'
  // Its applications may have been stopped since it was skipped, whatever it accepts now.
  if (isBehind) return 'behind'
  // Every target that has the user has just accepted it.
  if (claim === 'accepted') return null

  const label = currentLabelOf(labels)
  try {
    const job = { state, progress, user, password, which: 'old' } as const
    const wasRefused = (await readRefusedAt(run, state.target, user, label)) !== null
    if (!wasRefused && (await logInOnce(run, job, row, { label })) === 'accepted') return null
    progress.needsWrite = true
    return wasRefused ? 'refused-earlier' : 'refused'
  } catch (error) {
    if (hasCode(error, 'USER_LOCKED')) return 'locked'
    if (hasCode(error, 'LOCKOUT_RISK')) return 'nearly-locked'
    throw error
  }
}

/** A typed password that no cluster accepts may be a typo. */
const requireAccepted = (
  { targets }: Run,
  { inUse: user, labels }: UserPasswords,
  defects: readonly Defect[],
): void => {
  const own = defects.filter((defect) => defect.user === user)
  const [first] = own
  if (labels.current?.password || first === undefined || own.length < targets.all.length) return
  const refusals = ['refused', 'refused-earlier'] as const
  const login = refusals.find((kind) => own.some(({ reason }) => reason === kind)) ?? 'impossible'
  const { clusterId } = first.where
  throw new LockstepError({ code: 'PASSWORD_NOT_ACCEPTED', user, login, clusterId })
}
