import { allSettled } from '../common/all-settled.js'
import { LockstepError, stopAt } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { Problem } from '../common/problems/problem.js'
import type { Secret } from '../common/secret.js'
import { whereOf } from '../hsm/target.js'
import { isPossiblePassword } from '../secrets/password.js'
import { attempt } from './engine/attempt.js'
import {
  type Knowledge,
  nextSteps,
  type Obstacle,
  type Step,
  type TargetStep,
} from './engine/next-steps.js'
import {
  labelsOfUser,
  type OwningRun,
  problemsOf,
  type Run,
  stopIfInterrupted,
} from './engine/run.js'
import { changeQuorumOf, type TargetState, type UserProgress } from './engine/target-states.js'
import type { WhichPassword } from './journal/events.js'
import { keepUnverified } from './passwords/keep-passwords.js'
import { changingUsers, secretsOf } from './record/alternate.js'
import { clustersToStop } from './record/downtime.js'
import {
  addDoubts,
  clusterIdsOf,
  type PendingRecord,
  problemsToHold,
} from './record/pending-record.js'
import { requireSomethingLeft } from './record/skips.js'
import { logInAdmins } from './steps/admin-login.js'
import { compareKeys } from './steps/compare-keys.js'
import { inspect } from './steps/inspect.js'
import { readBackBeforeChange } from './steps/read-back.js'
import { setPassword } from './steps/set-password.js'
import {
  followUserInUse,
  isPromoted,
  promote,
  readLabels,
  revert,
  runAfterHook,
  runCheckpointOf,
  storePending,
  writeEnding,
} from './steps/store-steps.js'
import { type Job, verify } from './steps/verify.js'
import { announceAndWait, drain, enterGroup } from './steps/waits.js'

/** The state of a run that has just become the owner. */
type InitialState = Pick<OwningRun, 'command' | 'ownership' | 'newPending' | 'leftOut'>

/**
 * Works on a rotation until it has ended. If it has to pause, it says so in the record, so that the
 * next owner neither asks nor waits longer than it must.
 * @param prepare runs before the first step
 */
export const runToEnd = async (
  base: Run,
  initial: InitialState,
  prepare: () => Promise<void>,
): Promise<void> => {
  const run: OwningRun = {
    ...base,
    ...initial,
    labels: [],
    lagging: [],
    drainUntil: null,
    did: {
      readBack: false,
      entered: -1,
      loggedInAdmins: initial.command === 'start',
      ranBeforeHook: false,
      drained: base.options.drainMs === 0,
      refreshed: false,
      keptPasswords: false,
      ranAfterHook: false,
    },
  }
  try {
    await allSettled([prepare(), readStore(run)])
    await loop(run)
  } catch (error) {
    const problems = problemsToHold(problemsOf(error))
    const byCtrlC = run.ports.signal.reason === 'SIGINT'
    const held = { problems, byCtrlC, checkpoint: runCheckpointOf(run) }
    const doubts = addDoubts(run.ownership.record, [...problemsOf(error), ...run.targets.problems])
    // If this fails too, the next owner treats the run as killed.
    const failure = await run.ownership.update({ held, ...doubts }).catch((other: unknown) => other)
    // What this run has seen is outdated if another one has taken over.
    throw failure !== undefined && problemsOf(failure)[0]?.code === 'TAKEN_OVER' ? failure : error
  }
}

/**
 * An interrupt doesn't stop these: they change no HSM, and stopping halfway would leave a confusing
 * state.
 */
const FINAL_STEPS: readonly Step['step'][] = [
  'decide',
  'keep',
  'promote',
  'revert',
  'runAfterHook',
  'end',
]

/**
 * Targets run in parallel, each one step at a time. Any other step waits until all targets are
 * idle.
 */
const loop = async (run: OwningRun): Promise<void> => {
  const working = new Map<TargetState, Promise<void>>()
  const failures: unknown[] = []
  const begin = (state: TargetState, step: TargetStep) => {
    // AWS's list is read after the last step on any target.
    run.did.refreshed = false
    const done = doTargetStep(run, state, step).catch((error) => void failures.push(error))
    const released = done.finally(() => working.delete(state))
    working.set(state, released)
  }
  const beginOnIdleTargets = (steps: readonly Step[]) => {
    for (const step of steps.filter((step) => 'target' in step)) {
      const state = run.targets.all[step.target] as TargetState
      if (!working.has(state)) begin(state, step)
    }
  }

  try {
    while (failures.length === 0) {
      const steps = nextSteps(knowledgeOf(run))
      if (!steps.some(({ step }) => FINAL_STEPS.includes(step))) stopIfInterrupted(run)

      beginOnIdleTargets(steps)
      if (working.size > 0) {
        await Promise.race(working.values())
        continue
      }
      await allSettled(steps.map((step) => doStep(run, step)))
      if (steps[0]?.step === 'end') return
    }
    throw failures[0]
  } finally {
    await Promise.all(working.values())
  }
}

const knowledgeOf = (run: OwningRun): Knowledge => {
  const { record } = run.ownership
  const { rotationId, repair, mixed, finishing, users } = record
  const alternate = record.alternate && {
    from: users.indexOf(record.alternate.from),
    to: users.indexOf(record.alternate.to),
  }
  const back = record.direction === 'back'
  const replacing = back || isPromoted(run) ? [] : record.replacing
  return {
    record: { id: rotationId, back, repair, mixed, finishing, alternate },
    store: run.labels.map(({ pending, current }, index) => ({
      pending: pending?.rotationId === rotationId && !replacing.includes(users[index] as UserKey),
      currentFrom: current?.rotationId ?? null,
    })),
    targets: run.targets.all.map(({ target, group, inspection, hasSameKeys, error, users }) => ({
      hsms: whereOf(target).hsmIds,
      group,
      quorum: changeQuorumOf({ inspection }) > 1,
      written: record.written.includes(target.clusterId),
      hasDowntime: !repair || record.downtime.includes(target.clusterId),
      hasSameKeys,
      error,
      users,
    })),
    hasUnusable: run.targets.unusable.length > 0,
    did: run.did,
  }
}

const doTargetStep = async (
  run: OwningRun,
  state: TargetState,
  { step, user: index }: TargetStep,
): Promise<void> => {
  // What the listing shows, a quorum for example, may lead to another step.
  if (state.inspection === null) return inspect(run, state)

  const progress = state.users[index] as UserProgress
  if (step === 'drain') return drain(run, progress)

  const job = jobOf(run, state, index, wantedPassword(run.ownership.record))
  state.hasSameKeys = false
  await attempt(run, state, progress, () => {
    // Of two alternating users, the one that the step doesn't name is in use.
    if (step === 'compareKeys') return compareKeys(run, jobOf(run, state, 1 - index, 'old'), job)
    return step === 'login' ? verify(run, job) : setPassword(run, job)
  })
}

const wantedPassword = ({ direction }: PendingRecord): WhichPassword =>
  direction === 'back' ? 'old' : 'new'

const jobOf = (run: OwningRun, state: TargetState, index: number, which: WhichPassword): Job => {
  const progress = state.users[index] as UserProgress
  const { user } = progress
  return { state, progress, user, password: passwordOf(run, user, which), which }
}

/**
 * Every password that an owning run types comes from here.
 * @throws {LockstepError} `PASSWORD_NOT_IN_STORE`, `STORED_PASSWORD_INVALID`
 */
const passwordOf = (run: OwningRun, user: UserKey, which: WhichPassword): Secret => {
  const { repair } = run.ownership.record
  const labels = {
    old: isPromoted(run) ? 'previous' : 'current',
    new: repair ? 'current' : 'pending',
  } as const
  const label = labels[which]
  const password = labelsOfUser(run, user)[label]?.password
  if (!password) throw new LockstepError({ code: 'PASSWORD_NOT_IN_STORE', user, version: which })
  if (!isPossiblePassword(password))
    throw new LockstepError({ code: 'STORED_PASSWORD_INVALID', user, label })
  return password
}

const doStep = async (run: OwningRun, step: Step): Promise<void> => {
  switch (step.step) {
    case 'store':
      return storePending(run, step.user)
    case 'readBack':
      return readBackBeforeChange(run)
    case 'enter':
      return enterGroup(run, step.group)
    case 'logInAdmins':
      run.did.loggedInAdmins = true
      return logInAdmins(run)
    case 'runBeforeHook':
      return runBeforeHook(run)
    case 'refresh':
      return refresh(run)
    case 'pause':
      return stopAt([
        ...step.obstacles.map((obstacle) => problemOf(run, obstacle)),
        ...run.targets.problems,
      ])
    case 'confirm':
      return confirm(run)
    case 'decide':
      return run.ownership.update({ finishing: true })
    case 'keep':
      return keepUnverified(run, isPromoted(run))
    case 'promote':
      return promote(run, step.user)
    case 'revert':
      return revert(run)
    case 'runAfterHook':
      return runAfterHook(run)
    case 'end':
      // The utilities quit meanwhile.
      return allSettled([writeEnding(run), run.sessions.close()])
  }
}

const readStore = async (run: OwningRun): Promise<void> => {
  await allSettled(secretsOf(run.ownership.record).map((_, index) => readLabels(run, index)))
  // The previous owner may have promoted the passwords after this run read the store.
  if (isPromoted(run)) {
    await run.recorder.emit({ type: 'store', user: run.ownership.firstUser, action: 'promoted' })
  } else await followUserInUse(run)
}

/**
 * Waits until no late command can arrive, and forgets what the run has seen. So it sets every
 * password again: a login alone may miss the one HSM that such a command has reached.
 */
const confirm = async (run: OwningRun): Promise<void> => {
  const { ownership, recorder, ports } = run
  await recorder.emit({ type: 'step', step: 'confirm' })
  if (ownership.quietAt > ports.clock.now().getTime()) {
    // If this run is killed, the next one needn't begin the wait anew.
    await ownership.update({ awaitsQuiet: true })
    const { record } = ownership
    if ((record.direction === 'back' && !isPromoted(run)) || record.repair || record.ofAdmin)
      await ports.beforeQuietWait?.(new Date(ownership.quietAt).toISOString(), record)
    await announceAndWait(run, 'confirmation', ownership.quietAt)
  }
  await ownership.update({ awaitsQuiet: false, mixed: false })
  await readStore(run)
  run.targets.forgetPasswords()
}

const runBeforeHook = async (run: OwningRun): Promise<void> => {
  const hook = run.ports.hooks['before-change']
  const { record } = run.ownership
  // Applications must not stop for a password that can't be set.
  for (const user of changingUsers(record)) passwordOf(run, user, wantedPassword(record))
  if (hook !== undefined) {
    const clusters = clustersToStop(record)
    // A switch back also stops them where the switch has skipped a cluster.
    const downtime = [...new Set([...record.downtime, ...clusterIdsOf({ clusters })])]
    if (downtime.length > record.downtime.length) await run.ownership.update({ downtime })
    await run.ownership.check()
    const error = await hook(run.ownership.record, clusters)
    await run.recorder.emit({ type: 'hook', hook: 'before-change', error })
    if (error !== null)
      throw new LockstepError({ code: 'HOOK_FAILED', hook: 'before-change', detail: error })
  }
  run.did.ranBeforeHook = true
}

const refresh = async (run: OwningRun): Promise<void> => {
  const { targets, ownership } = run
  ownership.note({ skipped: await targets.read(ownership.record) })
  await targets.arrange(ownership.record)
  ownership.note({ clusters: targets.clusters })
  if (targets.unusable.length === 0) requireSomethingLeft(ownership.record)
  run.did.refreshed = true
}

const problemOf = (
  { targets, ownership }: OwningRun,
  { reason, user, target }: Obstacle,
): Problem => {
  if (typeof reason !== 'string') return reason
  const state = targets.all[target] as TargetState
  const facts = { where: whereOf(state.target), user: ownership.record.users[user] as UserKey }
  const isLocked = state.users[user]?.wasLocked
  return isLocked ? { code: 'USER_LOCKED', ...facts, isAdmin: false } : { code: reason, ...facts }
}
