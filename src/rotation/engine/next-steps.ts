import type { Problem } from '../../common/problems/problem.js'

/** What this run has seen of one user on one target. Every run begins with nothing. */
export interface Progress {
  /** The HSMs that have the password: they took a write, or accepted a login before any write. */
  reached: readonly string[]
  /** A login with the password succeeded after that. */
  verified: boolean
  /**
   * The password isn't there yet: a login was refused since the last write, or the rotation is new.
   */
  needsWrite: boolean
  /** A login was refused after a write. */
  refused: boolean
  /**
   * Why the last write failed, once repeating it at once doesn't help. Some HSMs may still have
   * taken it.
   */
  failure: Problem | null
  /** A login has followed a write that failed. */
  checkedFailure: boolean
  /** Why this run can't continue here. */
  error: Problem | null
}

interface KnownTarget {
  /** The HSMs that AWS lists, without the skipped ones. */
  readonly hsms: readonly string[]
  readonly group: number
  /** Whether a write needs signatures. */
  readonly quorum: boolean
  /** Whether any run of this rotation may have changed its cluster. */
  readonly written: boolean
  /**
   * Both alternating users were seen to have the same keys, after the last write or verification
   * there.
   */
  readonly hasSameKeys: boolean
  /** Why this run can't use the target at all. */
  readonly error: Problem | null
  readonly users: readonly Progress[]
}

/** All that `nextSteps` knows. Users and targets are indexes. */
export interface Knowledge {
  readonly record: {
    readonly id: string
    readonly back: boolean
    readonly repeat: boolean
    readonly finishing: boolean
    /** With `--alternate`: the user in use before the rotation, and after it. */
    readonly alternate: { readonly from: number; readonly to: number } | null
  }
  /**
   * For each secret: whether it has this rotation's pending password, and which rotation its
   * current one comes from.
   */
  readonly store: readonly { readonly pending: boolean; readonly currentFrom: string | null }[]
  /** In the order of their groups. */
  readonly targets: readonly KnownTarget[]
  /** Whether AWS lists an HSM or cluster that is needed, but can't be a target. */
  readonly hasUnusable: boolean
  /** What this run has done. `entered` is the last group that it has begun, or -1. */
  readonly did: {
    readonly waited: boolean
    readonly entered: number
    readonly loggedInAdmins: boolean
    readonly ranBeforeHook: boolean
    readonly drained: boolean
    /** It has read AWS's list since its last step on a target. */
    readonly refreshed: boolean
    /** The store has the passwords that HSMs may keep after the end. */
    readonly keptPasswords: boolean
    readonly ranAfterHook: boolean
  }
}

/** The group after all others, which has no targets. */
export const FINALIZE = Number.MAX_SAFE_INTEGER

export type TargetStep = {
  readonly step: 'setPassword' | 'login' | 'drain' | 'compareKeys'
  readonly user: number
  readonly target: number
}

export type Step =
  | TargetStep
  | { readonly step: 'store' | 'promote' | 'discard'; readonly user: number }
  | { readonly step: 'enter'; readonly group: number }
  | {
      readonly step:
        | 'wait'
        | 'logInAdmins'
        | 'runBeforeHook'
        | 'refresh'
        | 'keep'
        | 'revert'
        | 'runAfterHook'
    }
  | { readonly step: 'pause'; readonly obstacles: readonly Obstacle[] }

export interface Obstacle {
  readonly user: number
  readonly target: number
  readonly reason: Problem | 'NOT_VERIFIED'
}

/**
 * Decides what a run does next: set the password on every target, verify it by a login, read AWS's
 * list again, finish. Returns every step that may run now, at most one for each target. A step
 * stays in the list until it's done.
 *
 * `test/model` runs this function through every order of events. A rule is a line that ends with
 * its [name], and the comment above it says what happens without it. `npm run model -- --without
 * NAME` deletes that line to show it, which is why each rule has a line of its own.
 */
export const nextSteps = (known: Knowledge): readonly Step[] => {
  const { record, store, did } = known
  const { alternate } = record
  // The previous owner's last command arrives after our login, and changes the password again.
  if (!did.waited) return [{ step: 'wait' }] // [wait]

  const users = [...store.keys()]
  const promoted = store.some(({ currentFrom }) => currentFrom === record.id)
  let back = record.back
  // The first user's new password is already current. A rollback would restore the old one for the
  // second user only.
  if (promoted && alternate === null) back = false // [finish]

  let changing = !promoted
  // The user in use was never changed. A silent HSM would block a rollback that has nothing to
  // restore.
  if (back && alternate !== null) changing = false // [only-discard]
  // A later rotation that was rolled back has changed the former user. Applications would get a
  // wrong password.
  if (back && promoted) changing = true // [verify-former]
  // Only --after-change had failed. Applications would have to stop again for a password that is
  // verified.
  if (record.finishing) changing = false // [only-hook]
  // A rotation to the current password promotes nothing. It would store again each password that it
  // has discarded.
  if (did.ranAfterHook) changing = false // [ending]
  if (changing) {
    const unstored = back ? [] : users.filter((user) => !store[user]?.pending)
    if (unstored.length > 0) return unstored.map((user) => ({ step: 'store', user }))

    const { steps, obstacles } = targetSteps(known, back)
    if (steps.length > 0) return steps
    const comparisons = obstacles.length === 0 && !back ? keySteps(known) : []
    // Applications would move to a user that can't use their keys.
    if (comparisons.length > 0) return comparisons // [keys]
    // AWS added an HSM from an older backup during the rotation. It would keep the old password.
    if (!did.refreshed) return [{ step: 'refresh' }] // [refresh]
    if (obstacles.length > 0 || known.hasUnusable) return [{ step: 'pause', obstacles }]
    if (!back && did.entered < FINALIZE) return [{ step: 'enter', group: FINALIZE }]
  }

  // An earlier run has done this if it got further.
  const mayHaveKept = did.keptPasswords || record.finishing || (promoted && !back)
  // A skipped HSM has a password that is about to lose its label. No one could log in there.
  if (!mayHaveKept) return [{ step: 'keep' }] // [keep]

  if (back && promoted) return [{ step: 'revert' }]
  let keepsCurrent = back
  // The previous password would be replaced by a second copy of the current one.
  if (record.repeat) keepsCurrent = true // [repeat]
  const unpromoted = keepsCurrent
    ? []
    : users.filter((user) => store[user]?.currentFrom !== record.id)
  // The first user goes alone: its secret has the record, so the store itself stops a run that was
  // taken over.
  if (unpromoted[0] === 0) return [{ step: 'promote', user: 0 }]
  if (unpromoted.length > 0) return unpromoted.map((user) => ({ step: 'promote', user }))
  // The hook runs while the record exists, so that a later run repeats it if this one is killed.
  if (!did.ranAfterHook) return [{ step: 'runAfterHook' }]

  const others = users.filter((user) => user > 0 && store[user]?.pending)
  // The record is in the first user's secret. Killed after that one, another user's pending
  // password has no record.
  if (others.length > 0) return others.map((user) => ({ step: 'discard', user })) // [record-last]
  return [{ step: 'discard', user: 0 }]
}

/** The steps of the first group that isn't verified yet. A rollback is one group. */
const targetSteps = (
  known: Knowledge,
  back: boolean,
): { steps: readonly Step[]; obstacles: readonly Obstacle[] } => {
  const { targets, did } = known
  const { alternate } = known.record
  const onlyUser = alternate && (back ? alternate.from : alternate.to)
  const switchesBack = back && alternate !== null
  const steps: TargetStep[] = []
  const obstacles: Obstacle[] = []
  let openGroup: number | null = null

  for (const [index, target] of targets.entries()) {
    const { hsms, group, written } = target
    // The source refuses the new password, and every other cluster gets it anyway.
    if (!back && openGroup !== null && group !== openGroup) break // [groups]
    // A rollback would wait for a silent Region that this rotation never changed.
    if (back && !written && !switchesBack) continue // [unwritten]
    if (hsms.length === 0) continue

    for (const [user, progress] of target.users.entries()) {
      // Applications would lose the password that they use.
      if (onlyUser !== null && user !== onlyUser) continue // [standby]
      const next =
        target.error ?? userStep(target, progress, { drained: did.drained, back, switchesBack })
      if (next === 'done') continue
      openGroup ??= group
      if (next === 'setPassword' || next === 'login' || next === 'drain') {
        steps.push({ step: next, user, target: index })
        break
      }
      obstacles.push({ user, target: index, reason: next })
    }
  }

  if (steps.length === 0 || openGroup === null) return { steps, obstacles }
  if (!back && did.entered < openGroup)
    return { steps: [{ step: 'enter', group: openGroup }], obstacles }
  if (!steps.some(({ step }) => step === 'setPassword') || did.ranBeforeHook)
    return { steps, obstacles }
  // A wrong admin password must not stop applications.
  return { steps: [{ step: did.loggedInAdmins ? 'runBeforeHook' : 'logInAdmins' }], obstacles }
}

/**
 * Keys are compared once all groups are verified, so that one pause names all keys that aren't
 * shared.
 */
const keySteps = ({ record: { alternate }, targets }: Knowledge): readonly TargetStep[] => {
  if (alternate === null || alternate.from === alternate.to) return []
  return targets.flatMap(({ hsms, hasSameKeys }, target) =>
    hsms.length === 0 || hasSameKeys ? [] : { step: 'compareKeys', user: alternate.to, target },
  )
}

const userStep = (
  { hsms, quorum }: KnownTarget,
  { reached, verified, needsWrite, refused, failure, checkedFailure, error }: Progress,
  { drained, back, switchesBack }: Readonly<Record<'drained' | 'back' | 'switchesBack', boolean>>,
): Exclude<TargetStep['step'], 'compareKeys'> | Obstacle['reason'] | 'done' => {
  if (error !== null) return error

  if (hsms.every((hsm) => reached.includes(hsm))) {
    if (verified) return 'done'
    // It was set again since the refused login. The next run verifies it.
    return refused ? 'NOT_VERIFIED' : 'login'
  }

  // If every HSM accepts the password, it counts as set.
  let loginFirst = false
  // Applications already use this password. They would have to stop although nothing has to change.
  if (failure !== null) loginFirst = true // [login-after-failure]
  // The process was killed after the write. Approvers would have to sign again for the same
  // password.
  if (quorum) loginFirst = true // [login-before-signing]
  // The former user still has its password. A rollback would need the admin, and fail where that
  // user is logged in.
  if (switchesBack) loginFirst = true // [login-before-revert]
  if (loginFirst && !needsWrite) return 'login'
  if (failure === null) return 'setPassword'
  // The HSMs that refused the login have taken the write since. An application on the others would
  // block the rollback.
  if (back && !checkedFailure) return 'login' // [login-after-failed-rollback]
  // Any failure may come from a logged-in user. But approvers don't sign again and again for a
  // guess.
  const mayDrain = !drained && (!quorum || failure.code === 'USER_LOGGED_IN')
  return mayDrain ? 'drain' : failure
}
