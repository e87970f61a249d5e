import { OperatorError } from '../domain/errors.js'
import type { UserKey } from '../domain/hsm-user.js'
import type { Secret } from '../domain/secret.js'
import type { Entry } from './events.js'
import { putAnsweringFirst } from './inspect.js'
import { work } from './loop.js'
import { Ownership, SEND_WITHIN_MS } from './ownership.js'
import { newVersion } from './passwords.js'
import type { PendingRecord } from './pending-record.js'
import type { RotationPorts, RunOptions } from './ports.js'
import { readInventory } from './preflight.js'
import { ProblemError } from './problem.js'
import { recordIn } from './record-store.js'
import { newOwner, type Run, stopIfInterrupted, withRun } from './run.js'
import { isClusterSkipped } from './skips.js'
import { applyEntry, applyRecord, type RotationState, stateOf } from './state.js'
import { tooLateToRollBack } from './status.js'
import { rollbackVerdict } from './summary.js'
import { announceWait } from './waits.js'

export interface ResumeRequest extends RunOptions {
  readonly command: 'resume' | 'rollback'
  /** As `findRecords` returned it. */
  readonly record: PendingRecord
  /** From `resume --new-password`. They take the place of the pending passwords. */
  readonly replacements: ReadonlyMap<UserKey, Secret>
  /** The new password of a user whose pending one was never stored. */
  newPasswordOf(user: UserKey): Promise<Secret | null>
  /** Whether `--lock` is in use. Then its lease decides whether the previous owner is gone. */
  readonly leased: boolean
}

/** Takes a rotation over and continues it, or turns it back. It works the same with and without a journal. */
export const resumeRotation = async (request: ResumeRequest, ports: RotationPorts): Promise<RotationState> => {
  const history = await readHistory(ports, request.record)
  return withRun(history.state, request, ports, async (run) => {
    const { recorder } = run
    const firstUser = request.record.users[0] as UserKey
    const { pending, current } = await ports.store.read(firstUser)
    const found = recordIn(pending)
    if (
      pending === null ||
      found?.rotationId !== request.record.rotationId ||
      found.owner.runId !== request.record.owner.runId
    ) {
      throw new ProblemError({ code: 'TAKEN_OVER', owner: found?.owner ?? null })
    }

    const owner = newOwner(ports)
    const promoted = current?.rotationId === found.rotationId
    await recorder.emit({ type: 'run', command: request.command, owner, invocation: request.invocation, record: found })
    if (promoted) await recorder.emit({ type: 'store', user: firstUser, action: 'promoted' })

    const changing = !promoted && !found.verified
    const turned = { ...found, owner, held: null, ...decide(request, found, promoted) }
    const record = changing ? await readInventory(run, turned, request) : turned
    if (changing) requireSomethingLeft(record)
    if (request.dryRun) return

    const quietAt = await takeoverTime(run, request, found, history)
    // On disk before the record is ours, so that the next run on this machine still waits if this one is killed.
    await announceWait(run, 'unanswered-command', quietAt)
    await recorder.openJournal(ports.journals)
    const ownership = await Ownership.take(record, pending, pending, ports, recorder)

    const newPending = async (user: UserKey) => newVersion(ports, record, await newPassword(request, ports, user))
    const toReplace = new Set(request.replacements.keys())
    await work(run, { ownership, newPending, toReplace, quietAt, adminsLoggedIn: false }, async () => {
      if (record.direction === 'back') await recorder.emit({ type: 'step', step: 'rollback' })
      if (!changing) return
      await run.fleet.arrange(record)
      await putAnsweringFirst(run, record)
    })

    const meantBack = request.command === 'rollback' || record.direction === 'back'
    if (meantBack && recorder.state.finished?.outcome === 'completed') {
      throw new ProblemError(await tooLateToRollBack(ports.store, record))
    }
  })
}

/** What this command changes in the record. */
const decide = (request: ResumeRequest, found: PendingRecord, promoted: boolean) => {
  const { possible, reason } = rollbackVerdict(found, promoted)
  const turnsBack = request.command === 'rollback' && reason !== 'too-late'
  if (turnsBack && !possible) throw new ProblemError({ code: 'CANNOT_ROLL_BACK' })

  const direction = turnsBack ? 'back' : found.direction
  if (request.replacements.size > 0 && (reason === 'too-late' || found.repeat || direction === 'back')) {
    throw new ProblemError({ code: 'CANNOT_REPLACE_PASSWORD' })
  }
  return { direction, createMissing: found.createMissing || request.createMissing }
}

/** A password that no HSM was seen to accept becomes current only if there is no other way to end the rotation. */
const requireSomethingLeft = (record: PendingRecord): void => {
  const { clusters, skipped } = record
  const isSkipped = ({ clusterId, hsmIds }: (typeof clusters)[number]) =>
    isClusterSkipped(skipped, clusterId) || hsmIds.every((id) => skipped.some(({ hsmId }) => hsmId === id))
  if (record.direction === 'forward' && clusters.every(isSkipped) && rollbackVerdict(record, false).possible) {
    throw new ProblemError({ code: 'EVERYTHING_SKIPPED' })
  }
}

const newPassword = async (request: ResumeRequest, { store }: RotationPorts, user: UserKey): Promise<Secret> => {
  const password = request.record.repeat
    ? (await store.read(user)).current?.password
    : (request.replacements.get(user) ?? (await request.newPasswordOf(user)))
  if (!password) throw new ProblemError({ code: 'NEW_PASSWORD_MISSING', user })
  return password
}

/**
 * Finds out when the previous owner's commands can't arrive any more, and asks if that owner may still be running.
 * @returns milliseconds since 1970
 */
const takeoverTime = async (run: Run, request: ResumeRequest, found: PendingRecord, history: History) => {
  const { clock, confirm, process } = run.ports
  const { owner, held } = found
  // This run holds the machine's lock, so an earlier run on this machine has ended.
  const isLocal = owner.host === process.host && history.runIds.includes(owner.runId)
  if (held === null && !isLocal && !request.leased) {
    const answer = await confirm({ about: 'takeover', owner })
    if (answer !== true)
      throw new ProblemError(answer === null ? { code: 'OWNER_MAY_BE_RUNNING', owner } : { code: 'DECLINED' })
  }
  stopIfInterrupted(run)

  if (held !== null) return Date.parse(held.quietAt)
  return isLocal ? history.quietAt : clock.now().getTime() + owner.responseTimeoutMs + SEND_WITHIN_MS
}

interface History {
  readonly state: RotationState
  readonly runIds: readonly string[]
  /** When the last unanswered command that the journal knows can't arrive any more, in milliseconds since 1970. */
  readonly quietAt: number
}

/** A damaged journal counts as none. */
const readHistory = async ({ journals }: RotationPorts, record: PendingRecord): Promise<History> => {
  const state = stateOf(record)
  const entries: Entry[] = []
  await journals
    .read(record.rotationId, (entry) => entries.push(entry))
    .catch((error: unknown) => {
      if (!(error instanceof OperatorError)) throw error
      entries.length = 0
    })
  for (const entry of entries) applyEntry(state, entry)
  applyRecord(state, record)
  // Until the run has read the store.
  state.promoted ||= null
  return { state, runIds: state.runs.map(({ owner }) => owner.runId), quietAt: quietAtOf(entries) }
}

const quietAtOf = (entries: readonly Entry[]): number => {
  const unanswered = new Map<string, number>()
  let quietAt = 0
  let timeoutMs = 0
  for (const { at, event } of entries) {
    if (event.type === 'run') timeoutMs = event.owner.responseTimeoutMs + SEND_WITHIN_MS
    if (event.type === 'wait' && event.reason === 'unanswered-command') {
      quietAt = Math.max(quietAt, Date.parse(event.until))
    }
    if (event.type !== 'write' && event.type !== 'answer') continue
    const key = `${event.user} ${event.where.hsmIds}`
    if (event.type === 'write') unanswered.set(key, Date.parse(at) + timeoutMs)
    else if (event.answer.kind === 'unknown') quietAt = Math.max(quietAt, unanswered.get(key) ?? 0)
    if (event.type === 'answer') unanswered.delete(key)
  }
  return Math.max(quietAt, ...unanswered.values())
}
