import { allSettled } from '../../common/all-settled.js'
import { hasCode, LockstepError } from '../../common/errors.js'
import { type UserKey, userOfKey } from '../../common/hsm-user.js'
import { opaqueIdSchema } from '../../common/schemas.js'
import type { Secret } from '../../common/secret.js'
import { whereOf } from '../../hsm/target.js'
import { claimLabels } from '../../locks/failed-logins/login-gate.js'
import { isPossiblePassword } from '../../secrets/password.js'
import type { Version } from '../../store/store.js'
import { attemptWithRetries } from '../engine/attempt.js'
import type { Run } from '../engine/run.js'
import type { TargetState } from '../engine/target-states.js'
import type { UserPasswords } from '../passwords/user-passwords.js'
import { userOf } from '../record/alternate.js'
import { usersIn } from '../record/behind.js'
import type { PendingRecord } from '../record/pending-record.js'
import { isMissing, readUsers } from '../steps/inspect.js'
import { logInOnce } from '../steps/verify.js'
import { stopIfFailed } from './preflight.js'

// A claim is a password that another tool wrote over lockstep's. A person may have set it on the
// HSMs too, or it's a mistake. Only logins can tell.

/** A claim that can be tried. */
interface Trial {
  readonly claim: Version
  readonly user: UserKey
  readonly password: Secret
}

/**
 * Logs in with each claim, once on every target. One that all accept becomes the old password. One
 * that none accepts is left for the end of the run, which replaces it.
 * @param acceptsNoRollback whether a rotation may start without a known old password
 * @throws {LockstepError} `CLAIM_PARTLY_ACCEPTED`, `CLAIM_NAMES_STANDBY`
 */
export const testClaims = async (
  run: Run,
  record: PendingRecord,
  passwords: readonly UserPasswords[],
  acceptsNoRollback: boolean,
): Promise<readonly UserPasswords[]> => {
  const tested: UserPasswords[] = []
  for (const known of passwords) {
    const trial = trialOf(record, known)
    tested.push(trial ? await testClaim(run, record, known, trial, acceptsNoRollback) : known)
  }
  return tested
}

/**
 * What the record notes of the claims that preflight saw. Another tool chooses their IDs, and one
 * that a record can't have counts as late.
 */
export const earlyClaimsOf = (
  passwords: readonly UserPasswords[],
): Pick<PendingRecord, 'earlyClaims'> => {
  const earlyClaims = passwords
    .map(({ labels }) => labels.claim?.versionId)
    .filter((versionId) => versionId !== undefined)
    .filter((versionId) => opaqueIdSchema.safeParse(versionId).success)
  return earlyClaims.length === 0 ? {} : { earlyClaims }
}

const trialOf = (record: PendingRecord, known: UserPasswords): Trial | null => {
  const { claim } = known.labels
  if (!claim?.password || !isPossiblePassword(claim.password)) return null
  const sharing = usersIn(record, known.user)
  const user = userOf(sharing, claim)
  // The operator has said what the HSMs have.
  if (!sharing.includes(user) || (known.typed && user === known.inUse)) return null
  return { claim, user, password: claim.password }
}

const testClaim = async (
  run: Run,
  record: PendingRecord,
  known: UserPasswords,
  trial: Trial,
  acceptsNoRollback: boolean,
): Promise<UserPasswords> => {
  const { user, password } = trial
  const { accepted, refused, missing } = await askTargets(run, record, trial)
  if (accepted.length === 0) return { ...known, claim: 'refused' }

  if (refused.length === 0) {
    // Applications log in as the user that this switch would change.
    if (user !== known.inUse && !record.repair)
      throw new LockstepError({ code: 'CLAIM_NAMES_STANDBY', user })
    const next = record.repair ? password : known.next
    return { ...known, claim: 'accepted', inUse: user, old: password, typed: true, next }
  }

  // No application depends on an admin's claim, and no rotation of the admins can begin with one.
  if (record.ofAdmin && record.repair) return { ...known, claim: 'partly-accepted' }

  // A switch leaves the user in use as it is, so it has nothing to roll back.
  const alternate = record.alternate !== null
  if (record.repair || !(alternate || acceptsNoRollback)) {
    const answers = { accepted, refused, missing }
    throw new LockstepError({ code: 'CLAIM_PARTLY_ACCEPTED', user, ...answers, alternate })
  }
  return { ...known, claim: 'partly-accepted', old: user === known.inUse ? null : known.old }
}

/** A target without the user has no say. */
const askTargets = async (run: Run, record: PendingRecord, trial: Trial) => {
  const answers = new Map<TargetState, boolean | null>()
  const ask = async (state: TargetState) => {
    answers.set(state, await accepts(run, state, record, trial))
  }
  const { all } = run.targets
  await allSettled(all.map((state) => attemptWithRetries(run, state, () => ask(state))))
  stopIfFailed(run)
  const answering = (answer: boolean | null) =>
    all.filter((state) => answers.get(state) === answer).map(({ target }) => whereOf(target))
  return { accepted: answering(true), refused: answering(false), missing: answering(null) }
}

const accepts = async (run: Run, state: TargetState, record: PendingRecord, trial: Trial) => {
  const { claim, user, password } = trial
  const progress = state.users[record.users.indexOf(user)]
  if (!progress?.row || isMissing(progress.row)) return null
  const labels = claimLabels(claim)
  for (const label of Object.values(labels)) {
    if ((await run.gate.refusedAt(userOfKey(user), state.target, label)) !== null) return false
  }
  // Unlike a rotation, a repair can do without a login with lockstep's own password.
  if (!record.repair && (await run.gate.wastesLastLogin(progress.row, state.target, labels.claim)))
    return false
  try {
    const job = { state, progress, user, password, which: 'old' } as const
    if ((await logInOnce(run, job, progress.row, { label: labels.claim })) === 'accepted')
      return true
  } catch (error) {
    // That is what applications do to a user with a wrong claim, and only a write ends it.
    if (hasCode(error, 'USER_LOCKED', 'LOCKOUT_RISK')) return false
    throw error
  }
  // lockstep's own password is tried next, and the gate goes by the count that CMU has listed.
  if (progress.row.loginFailureCount !== null) await readUsers(run, state)
  return false
}
