import { allSettled } from '../../common/all-settled.js'
import { LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { Labels } from '../../store/store.js'
import type { OwningRun } from '../engine/run.js'
import { finalOutcomeOf } from '../history/summary.js'
import { keepLateClaim, keepReplaced } from '../passwords/keep-passwords.js'
import { secretsOf, switchesUser, userOf } from '../record/alternate.js'
import { changeState, readBehind, subjectsOf } from '../record/behind.js'
import { coldIn, exceptCold } from '../record/cold.js'
import { clustersToStart } from '../record/downtime.js'
import {
  clusterIdsOf,
  type Ending,
  type PendingRecord,
  type RunCheckpoint,
} from '../record/pending-record.js'
import {
  endingId,
  type RecordPointer,
  readLastEnding,
  readRecordFor,
} from '../record/record-store.js'
import { clustersSet, lastSetAt } from '../record/skips.js'
import { readBackCurrent } from './read-back.js'

const userAt = ({ ownership }: OwningRun, index: number) => ownership.record.users[index] as UserKey

/** Reads one secret's labels into the run. */
export const readLabels = async (run: OwningRun, index: number) => {
  const labels = await run.ports.store.read(userAt(run, index))
  run.labels[index] = labels
  return labels
}

/**
 * Reads the labels after a compare-and-set. It doesn't matter whether that has won, since a late
 * request of an earlier owner may have done the same.
 * @throws {LockstepError} `TAKEN_OVER` unless they have moved as wanted
 */
const requireMoved = async (
  run: OwningRun,
  index: number,
  hasMoved: (labels: Labels) => boolean,
): Promise<void> => {
  if (hasMoved(await readLabels(run, index))) return
  await run.ownership.check()
  throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
}

/** Stores a user's new password as pending, and reads it back. */
export const storePending = async (run: OwningRun, index: number): Promise<void> => {
  const { store } = run.ports
  const { rotationId } = run.ownership.record
  const user = userAt(run, index)
  const before = run.labels[index]?.pending ?? null
  const isOurs = before?.rotationId === rotationId
  const other = isOurs ? null : await readRecordFor(store, user, before)
  if (other !== null)
    throw new LockstepError({ code: 'ROTATION_IN_PROGRESS', rotationId: other.rotationId, user })

  const pending = await run.newPending(user)
  if (isOurs) {
    await keepReplaced(run, user, run.labels[index] as Labels)
    // First, so that the journal never calls a password new that the store has replaced.
    await run.recorder.emit({ type: 'store', user, action: 'replaced' })
  }
  const done = ({ replacing }: PendingRecord) => {
    const left = replacing.filter((other) => other !== user)
    return { replacing: left, ...(left.length === 0 && { accepted: [] }) }
  }
  if (index === 0) await run.ownership.update(done, pending)
  else {
    const record: RecordPointer = { firstUser: run.ownership.firstUser }
    await run.ownership.check()
    const replaces = before?.versionId ?? null
    const put = store.put(user, 'pending', { ...pending, record }, replaces)
    // It may still land, and must find the record then.
    put.catch(() => run.ownership.noteUnanswered([], run.ports.clock.now().getTime()))
    if (!(await put)) {
      const isLatePut = ({ pending: now }: Labels) =>
        now?.rotationId === rotationId && now.versionId !== replaces
      // `nextSteps` decides again whether that password will do.
      return requireMoved(run, index, isLatePut)
    }
    if (run.ownership.record.replacing.includes(user)) await run.ownership.update(done)
  }
  await readLabels(run, index)
  await run.recorder.emit({ type: 'store', user, action: 'stored' })
}

/**
 * Another host can switch users between a start's last read and its record. Then the standby is the
 * other user, and no HSM has been changed yet.
 */
export const followUserInUse = async (run: OwningRun): Promise<void> => {
  const { record } = run.ownership
  const { current = null, pending } = run.labels[0] ?? {}
  if (!pending || !switchesUser(record) || userOf(record.users, current) !== record.alternate?.to)
    return
  const { from: to, to: from } = record.alternate
  await run.ownership.update({ alternate: { from, to } }, { ...pending, user: to, standby: from })
  await readLabels(run, 0)
}

/** Makes a user's pending password current, unless a late request of an earlier owner has. */
export const promote = async (run: OwningRun, index: number): Promise<void> => {
  const user = userAt(run, index)
  const isCurrent = ({ current }: Labels) => current?.rotationId === run.ownership.record.rotationId
  const labels = await readLabels(run, index)
  // A second promotion would push the old password out of the previous version.
  if (!isCurrent(labels)) {
    await sendPromotion(run, user, labels)
    await requireMoved(run, index, isCurrent)
  }
  await run.recorder.emit({ type: 'store', user, action: 'promoted' })
}

const sendPromotion = async (run: OwningRun, user: UserKey, labels: Labels): Promise<void> => {
  const { ownership, ports } = run
  const { pending, current } = labels
  const isOurs = pending?.rotationId === ownership.record.rotationId
  // An earlier run may have verified the pending password, and then this one has asked no HSM.
  if (isOurs)
    await keepLateClaim(run, user, labels, { ...labels, current: pending, previous: current })
  await ownership.check()
  if (!isOurs) throw new LockstepError({ code: 'RECORD_DAMAGED', user, field: '' })
  try {
    await ports.store.promote(user, pending.versionId, current?.versionId ?? null)
  } catch (error) {
    // It may still land, and a switch is the only rotation that can be rolled back by now.
    if (switchesUser(ownership.record)) ownership.noteUnanswered(null, ports.clock.now().getTime())
    throw error
  }
}

/** Makes the former user's version current again. */
export const revert = async (run: OwningRun): Promise<void> => {
  const { ownership, recorder, ports } = run
  const user = ownership.firstUser
  // Not read again: this is the version whose password the run has verified.
  const { current, previous } = run.labels[0] ?? {}
  if (!current || !previous)
    throw new LockstepError({ code: 'PASSWORD_NOT_IN_STORE', user, version: 'old' })
  await keepLateClaim(run, user, await ports.store.read(user))
  await recorder.emit({ type: 'store', user, action: 'reverting' })
  await ownership.check()
  await ports.store.revert(user, previous.versionId, current.versionId)
  await requireMoved(run, 0, (now) => now.current?.rotationId !== current.rotationId)
  await recorder.emit({ type: 'store', user, action: 'reverted' })
}

export const isPromoted = ({ labels, ownership }: OwningRun): boolean =>
  labels.some(({ current }) => current?.rotationId === ownership.record.rotationId)

const undoOtherTools = async (run: OwningRun, index: number): Promise<void> => {
  const { ports, ownership } = run
  const user = userAt(run, index)
  // A run that has promoted has just read the labels. Any other may have read them long ago.
  const labels = isPromoted(run) ? (run.labels[index] as Labels) : await ports.store.read(user)
  await keepLateClaim(run, user, labels)
  await ports.store.restoreCurrent?.(user)
  if (ownership.record.repair) await ports.store.alignKeys?.(user)
}

/** If the hook fails, the rotation stays open, so that `resume` runs it again. */
export const runAfterHook = async (run: OwningRun): Promise<void> => {
  const { ownership, recorder } = run
  const hook = run.ports.hooks['after-change']
  run.did.ranAfterHook = true
  // First, because the hook may restart applications.
  await allSettled(run.labels.map((_, index) => undoOtherTools(run, index)))
  await run.ports.afterVerify?.(ownership.record)
  const isServed = await readBackCurrent(run)
  const { repair, downtime, skipped } = ownership.record
  if (hook === undefined || (repair && downtime.length === 0)) return

  // Only a skipped cluster depends on it, and applications are waiting.
  const behind =
    skipped.length === 0 ? [] : await readBehind(run.ports.store, subjectsOf(ownership.record))
  const clusters = clustersToStart(ownership.record, behind)
  await ownership.check()
  const outcome = finalOutcomeOf(ownership.record, isPromoted(run))
  const missesHsms = exceptCold(skipped, coldIn(skipped)).length > 0
  const hasIssues = outcome === 'completed' && (missesHsms || !isServed)
  const error = await hook(
    ownership.record,
    clusters,
    hasIssues ? 'completed-with-issues' : outcome,
  )
  await recorder.emit({ type: 'hook', hook: 'after-change', error })
  if (error === null) return
  await recorder.emit({ type: 'finished', outcome })
  throw new LockstepError({ code: 'HOOK_FAILED', hook: 'after-change', detail: error })
}

/** Ends the rotation. Its record stays until `remove-record.ts` removes it. */
export const writeEnding = async (run: OwningRun): Promise<void> => {
  const { ownership, ports } = run
  const { record, firstUser } = ownership
  const outcome = finalOutcomeOf(record, isPromoted(run))
  const versionId = endingId(record.rotationId, outcome)
  // A version never changes, and an earlier run may have added this one.
  const earlier = ports.store.findState(firstUser, versionId)
  await allSettled([ownership.check(), earlier])
  if (ownership.quietAt > ports.clock.now().getTime())
    await allSettled(secretsOf(record).map(async (user) => ports.store.settleCurrent?.(user)))
  const subjects = subjectsOf(record, run.leftOut)
  const behind = await readBehind(ports.store, subjects)
  if (behind.length > 0) await run.recorder.emit({ type: 'behind', behind })
  await run.recorder.emit({ type: 'finished', outcome })

  const endedAt = run.recorder.state.finished?.at ?? ports.clock.now().toISOString()
  const history = await historyToNote(run, outcome, endedAt)
  const json: Ending = { outcome, endedAt, record, checkpoint: runCheckpointOf(run), ...history }
  const ending = { versionId, json, isNew: (await earlier) === null }
  await changeState(ports, subjects, firstUser, { ending, guard: () => ownership.guard() })
}

/** What an ending says together with those before it, since only the last one is read. */
const historyToNote = async (
  { ownership: { record, firstUser }, ports, leftOut }: OwningRun,
  outcome: Ending['outcome'],
  endedAt: string,
): Promise<Pick<Ending, 'rolledBackAt' | 'set'>> => {
  const last = await readLastEnding(ports.store, firstUser)
  // A run that only repeats the end sets nothing, and checks may have logged in before it.
  const isRepeated = last?.record.rotationId === record.rotationId && last.outcome === outcome
  const setNow = isRepeated ? [] : clustersSet(record, outcome)
  const set = [...clusterIdsOf(record), ...leftOut].flatMap((clusterId) => {
    const at = setNow.includes(clusterId) ? endedAt : lastSetAt(last, clusterId)
    return at === undefined ? [] : { clusterId, at }
  })
  if (!record.repair) return outcome === 'rolled-back' ? { set, rolledBackAt: endedAt } : { set }
  return last?.rolledBackAt === undefined ? { set } : { set, rolledBackAt: last.rolledBackAt }
}

export const runCheckpointOf = ({ recorder, ownership }: OwningRun): RunCheckpoint | null => {
  const { runId, host } = ownership.record.owner
  return recorder.checkpoint && { ...recorder.checkpoint, runId, host }
}
