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
   * Whether its applications stop before a write. In a repair, only where the password is wrong.
   */
  readonly hasDowntime: boolean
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
    readonly repair: boolean
    readonly mixed: boolean
    readonly finishing: boolean
    /** With `alternate`: the user in use before the rotation, and after it. */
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
    /** It has asked the store's replicas for the password that it sets. */
    readonly readBack: boolean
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
  | { readonly step: 'store' | 'promote'; readonly user: number }
  | { readonly step: 'enter'; readonly group: number }
  | {
      readonly step:
        | 'readBack'
        | 'logInAdmins'
        | 'runBeforeHook'
        | 'refresh'
        | 'confirm'
        | 'decide'
        | 'keep'
        | 'revert'
        | 'runAfterHook'
        | 'end'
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
 * `test/model` runs this function through every order of events. It also switches off each rule
 * whose comment says "Otherwise", and shows that this happens (`test/model/rules.ts`).
 */
export const nextSteps = (known: Knowledge): readonly Step[] => {
  const steps = needsHsms(known.record, isPromoted(known)) ? changeSteps(known) : []
  if (steps.length > 0) return steps
  // Otherwise a late command with another password could change an HSM after the end.
  if (known.record.mixed) return [{ step: 'confirm' }]
  if (!known.record.back && !isPromoted(known) && known.did.entered < FINALIZE)
    return [{ step: 'enter', group: FINALIZE }]
  // The store doesn't compare the record when it moves a label. Otherwise a late promotion could
  // land in another run's rollback.
  if (!known.record.finishing) return [{ step: 'decide' }]
  return finalSteps(known)
}

const isPromoted = ({ record, store }: Knowledge): boolean =>
  store.some(({ currentFrom }) => currentFrom === record.id)

const goesBack = (known: Knowledge): boolean => {
  const { back, alternate } = known.record
  // A person has made a new password current, so the rotation is finished. Otherwise a rollback
  // would give a second user the password from before its old one.
  if (isPromoted(known) && alternate === null) return false
  return back
}

/** What a rotation is doing, as its record says. */
interface Course extends Pick<Knowledge['record'], 'back' | 'repair' | 'finishing'> {
  readonly alternate: object | null
}

/** Whether it's a rollback that returns to the former of two alternating users. */
export const switchesBack = ({ back, alternate }: Course): boolean => back && alternate !== null

/** Whether a rotation only has to end. */
export const isEnding = (record: Course): boolean => {
  // Otherwise applications would have to stop again for a password that is verified.
  if (record.finishing) return true
  // A repair has nothing to restore. Otherwise what keeps it from ending would also keep it from
  // being canceled.
  if (record.repair && record.back) return true
  return false
}

/** Whether a run has to set or verify a password. */
export const needsHsms = (record: Course, promoted: boolean): boolean => {
  if (isEnding(record)) return false
  // The former user is verified first. Otherwise applications would get a wrong password if a later
  // rotation, which was rolled back, has changed that user.
  if (switchesBack(record) && promoted) return true
  // The user in use was never changed. Otherwise a silent HSM would block a rollback that has
  // nothing to restore.
  if (switchesBack(record) && !promoted) return false
  return !promoted
}

/** The steps until every HSM is verified. There are none once that is so. */
const changeSteps = (known: Knowledge): readonly Step[] => {
  const { store, did } = known
  const back = goesBack(known)
  const unstored = [...store.keys()].filter((user) => !store[user]?.pending)
  if (!back && unstored.length > 0) return unstored.map((user) => ({ step: 'store', user }))

  const work = openWork(known)
  if (work !== null && work.steps.length > 0) return groupSteps(known, work)

  const obstacles = work?.obstacles ?? []
  const comparisons = obstacles.length === 0 && !back ? keySteps(known) : []
  // Otherwise applications could move to a user that can't use their keys.
  if (comparisons.length > 0) return comparisons
  // Otherwise an HSM that AWS has added from an older backup would keep the old password.
  if (!did.refreshed) return [{ step: 'refresh' }]
  if (obstacles.length > 0 || known.hasUnusable) return [{ step: 'pause', obstacles }]
  return []
}

/** The steps that move the store's labels, and end the rotation. */
const finalSteps = (known: Knowledge): readonly Step[] => {
  const { did } = known
  const back = goesBack(known)
  const promoted = isPromoted(known)
  // An earlier run has done this if it got further.
  const mayHaveKept = did.keptPasswords || (promoted && !back)
  // Otherwise the password of a skipped HSM would lose its label, and no one could log in there.
  if (!mayHaveKept) return [{ step: 'keep' }]

  if (back && promoted) return [{ step: 'revert' }]
  const promotions = back ? [] : promoteSteps(known)
  if (promotions.length > 0) return promotions
  // The hook runs before the end, so that a later run repeats it if this one is killed.
  return [{ step: did.ranAfterHook ? 'end' : 'runAfterHook' }]
}

const promoteSteps = ({ record, store }: Knowledge): readonly Step[] => {
  // Otherwise the previous password would be replaced by a second copy of the current one.
  if (record.repair) return []
  const unpromoted = [...store.keys()].filter((user) => store[user]?.currentFrom !== record.id)
  // The first user goes alone: its secret has the record, and shows whether the rotation got here.
  if (unpromoted.includes(0)) return [{ step: 'promote', user: 0 }]
  return unpromoted.map((user) => ({ step: 'promote', user }))
}

/** What is left to do in a group, and what keeps the rest of it from being done. */
interface Work {
  group: number
  readonly steps: TargetStep[]
  readonly obstacles: Obstacle[]
}

/** The work of the first group that isn't verified yet, if any. A rollback is one group. */
const openWork = (known: Knowledge): Work | null => {
  const back = goesBack(known)
  let work: Work | null = null
  for (const [index, target] of known.targets.entries()) {
    // A repair passes a group that has only obstacles left. Otherwise an application that blocks
    // one Region would keep the others from being repaired.
    if (known.record.repair && work?.steps.length === 0) work.group = target.group
    // Otherwise every other cluster would get a new password that the source has refused.
    if (!back && work !== null && target.group !== work.group) break
    if (!needsTarget(known, target)) continue

    const { steps, obstacles } = workOn(known, target, index)
    if (steps.length === 0 && obstacles.length === 0) continue
    work ??= { group: target.group, steps: [], obstacles: [] }
    work.steps.push(...steps)
    work.obstacles.push(...obstacles)
  }
  return work
}

const needsTarget = (known: Knowledge, { hsms, written }: KnownTarget): boolean => {
  // Otherwise a rollback would wait for a silent Region that this rotation never changed.
  if (goesBack(known) && !switchesBack(known.record) && !written) return false
  return hsms.length > 0
}

/** The step of the first user that has one, and the obstacles of the users before it. */
const workOn = (known: Knowledge, target: KnownTarget, index: number): Omit<Work, 'group'> => {
  const obstacles: Obstacle[] = []
  for (const [user, progress] of target.users.entries()) {
    // Otherwise applications would lose the password that they use.
    if (isLeftAlone(known, user)) continue
    const next = target.error ?? userStep(known, target, progress)
    if (next === 'done') continue
    if (next === 'setPassword' || next === 'login' || next === 'drain') {
      return { steps: [{ step: next, user, target: index }], obstacles }
    }
    obstacles.push({ user, target: index, reason: next })
  }
  return { steps: [], obstacles }
}

/** Of two alternating users, a run changes only the one that applications are to use next. */
const isLeftAlone = ({ record: { alternate, back } }: Knowledge, user: number): boolean => {
  if (alternate === null) return false
  return user !== (back ? alternate.from : alternate.to)
}

/** The steps of a group, or what has to come before them. */
const groupSteps = (known: Knowledge, { group, steps }: Work): readonly Step[] => {
  const { did } = known
  // Otherwise an HSM could get a password that is lost with the primary's Region.
  if (!did.readBack) return [{ step: 'readBack' }]
  if (!goesBack(known) && did.entered < group) return [{ step: 'enter', group }]
  const writes = steps.filter(({ step }) => step === 'setPassword')
  if (writes.length === 0 || did.ranBeforeHook) return steps
  // A wrong admin password must not stop applications.
  if (!did.loggedInAdmins) return [{ step: 'logInAdmins' }]
  const needsDowntime = writes.some(({ target }) => known.targets[target]?.hasDowntime)
  // Otherwise a repair would stop applications where the password is right.
  if (!needsDowntime) return steps
  return [{ step: 'runBeforeHook' }]
}

/**
 * Keys are compared once all groups are verified, so that one pause names all keys that aren't
 * shared.
 */
const keySteps = ({ record: { alternate }, targets }: Knowledge): readonly TargetStep[] => {
  if (alternate === null || alternate.from === alternate.to) return []
  return [...targets.entries()]
    .filter(([, { hsms, hasSameKeys }]) => hsms.length > 0 && !hasSameKeys)
    .map(([target]) => ({ step: 'compareKeys', user: alternate.to, target }))
}

const userStep = (
  known: Knowledge,
  target: KnownTarget,
  progress: Progress,
): Exclude<TargetStep['step'], 'compareKeys'> | Obstacle['reason'] | 'done' => {
  const { reached, verified, needsWrite, refused, failure, checkedFailure, error } = progress
  if (error !== null) return error

  if (target.hsms.every((hsm) => reached.includes(hsm))) {
    if (verified) return 'done'
    // It was set again since the refused login. The next run verifies it.
    if (refused) return 'NOT_VERIFIED'
    return 'login'
  }

  if (!needsWrite && logsInFirst(known, target, progress)) return 'login'
  if (failure === null) return 'setPassword'
  // The HSMs that refused the login may have taken the write since. Otherwise an application on the
  // others would block the rollback.
  if (goesBack(known) && !checkedFailure) return 'login'
  return mayDrain(known, target, failure) ? 'drain' : failure
}

/** Whether a login comes before a write. If every HSM accepts the password, it counts as set. */
const logsInFirst = (known: Knowledge, target: KnownTarget, progress: Progress): boolean => {
  // Otherwise applications that already use this password would have to stop for no change.
  if (progress.failure !== null) return true
  // A repair tries the write. Otherwise it would miss an HSM that a login doesn't reach.
  if (known.record.repair) return false
  // Otherwise approvers would have to sign again for a password that a killed run has set.
  if (target.quorum) return true
  // The former user still has its password. Otherwise a rollback would need the admin, and fail
  // where that user is logged in.
  if (switchesBack(known.record)) return true
  return false
}

/** Any failure may come from a logged-in user. But approvers don't sign repeatedly for a guess. */
const mayDrain = ({ did }: Knowledge, { quorum }: KnownTarget, failure: Problem): boolean =>
  !did.drained && (!quorum || failure.code === 'USER_LOGGED_IN')
