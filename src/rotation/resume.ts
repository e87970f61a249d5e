import { LockstepError, stopAt } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { Owner } from '../common/owner.js'
import type { Secret } from '../common/secret.js'
import { alwaysWait, type IfLeased, waitIfExpired } from '../locks/cluster-lock.js'
import type { Version } from '../store/store.js'
import { explainTooLate } from './conclude.js'
import { heldBack } from './due.js'
import { ranHere, readHistory, readKnownQuietAt } from './engine/earlier-runs.js'
import { isMixed } from './engine/mixed.js'
import { isEnding, needsHsms, switchesBack } from './engine/next-steps.js'
import { guardStore, Ownership } from './engine/ownership.js'
import type { EngineOptions, RotationPorts } from './engine/ports.js'
import { newOwner, type Run, stopIfInterrupted, withRun } from './engine/run.js'
import { applyRecord, type RotationState, stateOf } from './history/state.js'
import { finalOutcomeOf } from './history/summary.js'
import { runToEnd } from './loop.js'
import { newVersion } from './passwords/passwords.js'
import { readColdClusters, readInventory } from './preflight/preflight.js'
import { leaveAlone } from './preflight/repair.js'
import { secretsOf } from './record/alternate.js'
import {
  clusterIdsOf,
  failedAfterHook,
  firstUserOf,
  isIdle,
  type PendingRecord,
} from './record/pending-record.js'
import { readOpen } from './record/record-store.js'
import { rollbackVerdict } from './record/rollback-verdict.js'
import { clustersLeftOut, requireFit, type Scope } from './record/scope.js'
import { isClusterSkipped, requireSomethingLeft, resolveSkips } from './record/skips.js'
import { putResponsiveFirst } from './steps/inspect.js'
import { announceAndWait } from './steps/waits.js'
import { canSwitchBack } from './switch-back.js'

interface ResumeRequest extends EngineOptions {
  readonly command: 'resume' | 'rollback'
  /** As `findOpenRecords` returned it. */
  readonly record: PendingRecord
  /** What may change, as `settleScope` returned it. */
  readonly scope: Scope
  /** They replace the pending passwords. */
  readonly replacements: ReadonlyMap<UserKey, Secret>
  /** The new password of a user whose pending one was never stored. */
  newPasswordOf(user: UserKey): Promise<Secret | null>
  /** Whether `lock` is in use. Then a run that has the lease has settled the takeover. */
  readonly leased: boolean
  /** A scheduler repeats this run, so it decides nothing that is up to a person. */
  readonly due: boolean
}

/**
 * Takes over a rotation, and continues it or rolls it back. It works the same with and without a
 * journal.
 */
export const resumeRotation = (
  request: ResumeRequest,
  ports: RotationPorts,
): Promise<RotationState> => {
  const state = { ...stateOf(request.record), promoted: null }
  applyRecord(state, request.record)
  const ifLeased = request.due ? alwaysWait : breakIfConfirmed(request, ports)
  return withRun(state, { ...request, ifLeased }, ports, (run) => resume(run, request))
}

const resume = async (run: Run, request: ResumeRequest): Promise<void> => {
  const { ports, recorder } = run
  // Only with the lock: until then, the owner may add a command to the journal.
  const history = await readHistory(ports, recorder.state)
  const labels = await readRecordAgain(ports, request)
  const { pending, current, found } = labels

  const owner = newOwner(ports)
  const promoted = current?.rotationId === found.rotationId
  const { command, invocation } = request
  await recorder.emit({ type: 'run', command, owner, invocation, record: found })
  const firstUser = firstUserOf(found)
  if (promoted) await recorder.emit({ type: 'store', user: firstUser, action: 'promoted' })

  if (request.due) stopAt((await heldBack(ports.store, found, ports.clock.now()))?.problems ?? [])
  await ports.store.checkWritable(secretsOf(found))
  const decided = {
    ...found,
    family: request.scope.family ?? found.family,
    owner,
    held: null,
    ...decide(request, found, promoted),
  }
  if (switchesBack(courseOf(decided)) && promoted && !canSwitchBack(found, labels))
    throw new LockstepError({ code: 'CANNOT_ROLL_BACK' })
  // Before anything that may take long, so that the question doesn't come when the operator has
  // left.
  const mayRun = found.held === null && !ranHere(found.owner, history, ports.process.host)
  if (mayRun && !request.leased) await confirmTakeover(run, request, found.owner)
  await requireFailedHook(run, found, promoted)

  const changing = needsHsms(courseOf(decided), promoted)
  const record = changing
    ? await readClusters(run, decided, request)
    : await readColdClusters(run, decided, request)
  if (changing) requireSomethingLeft(record)
  if (request.dryRun) return

  const knownQuiet = await readKnownQuietAt(found, history, ports)
  await takeOverAndWork(run, request, { found, pending, record, changing, knownQuiet })

  const wantsRollback = command === 'rollback' || record.direction === 'back'
  if (wantsRollback && recorder.state.finished?.outcome === 'completed') {
    throw new LockstepError(await explainTooLate(ports.store, record))
  }
}

const readClusters = async (run: Run, decided: PendingRecord, request: ResumeRequest) => {
  const record = await readInventory(run, decided, request)
  return record.repair ? leaveAlone(record, run.targets.joining(record)) : record
}

/** The record was first read without the lock, and may be another one by now. */
const readRecordAgain = async ({ store, clock }: RotationPorts, request: ResumeRequest) => {
  const labels = await readOpen(store, request.record)
  requireFit(labels.found, request.scope, clock.now())
  if (preparedFor(labels.found) !== preparedFor(request.record))
    throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
  return labels
}

const courseOf = (record: PendingRecord) => ({ ...record, back: record.direction === 'back' })

/**
 * What the locks, the admins and the utility of a run were chosen for. After its takeover, an owner
 * changes it only if a cold cluster was emptied or started.
 */
const preparedFor = (record: PendingRecord): string =>
  JSON.stringify([
    record.rotationId,
    record.utility,
    record.users,
    clusterIdsOf(record),
    record.skipped,
  ])

interface Takeover {
  /** The previous owner's record, and the version that has it. */
  readonly found: PendingRecord
  readonly pending: Version
  /** This run's record. */
  readonly record: PendingRecord
  /** Whether the run needs the HSMs. */
  readonly changing: boolean
  readonly knownQuiet: number | null
}

const takeOverAndWork = async (
  run: Run,
  request: ResumeRequest,
  takeover: Takeover,
): Promise<void> => {
  const { ports, recorder, targets } = run
  const { found, pending, record, changing, knownQuiet } = takeover
  // Each takeover adds versions to the store, and a job may be killed many times before the wait is
  // over.
  if (request.due && found.awaitsQuiet) await announceAndWait(run, 'confirmation', knownQuiet ?? 0)
  stopIfInterrupted(run)
  await recorder.openJournal(ports.journals)
  const guard = guardStore(ports, () => readOpen(ports.store, found))
  // The compare-and-set doesn't see an ending.
  if (found.finishing) await guard()
  const inherited = inheritCommands(takeover, request, ports.clock.now())
  const former = knownQuiet === null ? [found] : []
  const ownership = await Ownership.take(run, { ...record, ...inherited }, pending, pending, former)

  const newPending = async (secret: UserKey) =>
    newVersion(ports, record, await newPassword(run, request, record, secret))
  const { command, scope } = request
  const leftOut = clustersLeftOut(record, scope.clusters)
  const initial = { command, ownership, newPending, leftOut }
  await runToEnd(run, initial, async () => {
    if (record.direction === 'back') await recorder.emit({ type: 'step', step: 'rollback' })
    if (!changing) return
    if (request.due) targets.begun = request.bakeMs > 0 ? record.reached : record.written
    await targets.arrange(record)
    await putResponsiveFirst(run, record)
  })
}

/** What the new owner's record says about the commands of earlier owners. */
const inheritCommands = (
  { found, record, knownQuiet }: Takeover,
  { replacements }: ResumeRequest,
  now: Date,
): Partial<PendingRecord> => {
  const unanswered = isIdle(found) ? found.unanswered : null
  const mixed = isMixed({
    isQuiet: knownQuiet !== null && knownQuiet <= now.getTime(),
    isEnding: isEnding(courseOf(record)),
    skipsUnanswered: unanswered?.every((id) => isClusterSkipped(record.skipped, id)) ?? false,
    wasMixed: found.mixed,
    wantsAnother: record.direction !== found.direction || replacements.size > 0,
    utility: record.utility,
  })
  const quietAt = knownQuiet === null ? null : new Date(knownQuiet).toISOString()
  return { quietAt, unanswered, mixed, awaitsQuiet: false }
}

/** What this command changes in the record. */
const decide = (request: ResumeRequest, found: PendingRecord, promoted: boolean) => {
  const { possible, reason } = rollbackVerdict(found, promoted)
  const switchesToRollback = request.command === 'rollback' && reason !== 'too-late'
  if (switchesToRollback && !possible) throw new LockstepError({ code: 'CANNOT_ROLL_BACK' })

  const direction = switchesToRollback ? 'back' : found.direction
  if (
    request.replacements.size > 0 &&
    (promoted || found.finishing || found.repair || direction === 'back')
  ) {
    throw new LockstepError({ code: 'CANNOT_REPLACE_PASSWORD' })
  }
  const replaced = secretsOf(found).filter((secret) =>
    request.replacements.has(found.alternate?.to ?? secret),
  )
  const replacing = [...new Set([...found.replacing, ...replaced])]
  const finishing = found.finishing && direction === found.direction
  return {
    direction,
    replacing,
    finishing,
    createMissing: found.createMissing || request.createMissing,
  }
}

const newPassword = async (
  { ports }: Run,
  request: ResumeRequest,
  record: PendingRecord,
  secret: UserKey,
) => {
  const user = record.alternate?.to ?? secret
  let password = request.replacements.get(user) ?? null
  if (record.repair) password = (await ports.store.read(secret)).current?.password ?? null
  // The family's new password may be the very one that is to be replaced.
  else if (!record.replacing.includes(secret)) password = await request.newPasswordOf(user)
  if (password === null) throw new LockstepError({ code: 'NEW_PASSWORD_MISSING', user })
  return password
}

/** A resume without the hook would end the rotation, and leave the applications stopped. */
const requireFailedHook = async (
  { ports, recorder }: Run,
  found: PendingRecord,
  promoted: boolean,
): Promise<void> => {
  const failed = failedAfterHook(found)
  if (failed === null || ports.hooks['after-change']) return
  await recorder.emit({ type: 'finished', outcome: finalOutcomeOf(found, promoted) })
  throw new LockstepError({ ...failed, isMissing: true })
}

const confirmTakeover = async (
  { ports }: Run,
  { due, dryRun }: ResumeRequest,
  owner: Owner,
): Promise<void> => {
  if (dryRun && !due) return
  // A job's `confirmed` was written long before, by a person who didn't know of this owner.
  requireConsent(due ? null : await ports.confirm({ about: 'takeover', owner }), owner)
  ports.store.forgetReads?.()
}

/** Asks about the process that has this rotation's lease, which needn't have its record yet. */
const breakIfConfirmed =
  (request: ResumeRequest, ports: RotationPorts): IfLeased =>
  async (lease) => {
    const { record, dryRun } = request
    const { rotationId, user, host, pid, since } = lease.holder
    if (rotationId !== record.rotationId || dryRun) return waitIfExpired(lease)
    // What the record alone refuses must not stop a run that is at work.
    decide(request, record, false)
    // AWS may have added an HSM that the record doesn't have.
    const places = request.skip.filter((value) => !value.startsWith('hsm-'))
    resolveSkips(places, record.clusters)
    const owner = { ...record.owner, user, host, pid, since }
    const answer = await ports.confirm({ about: 'takeover', owner })
    if (answer === null && lease.hasExpired) return 'wait'
    requireConsent(answer, owner)
    return 'break'
  }

/** @param answer null if no one could be asked about the takeover */
const requireConsent = (answer: boolean | null, owner: Owner): void => {
  if (answer === null) throw new LockstepError({ code: 'OWNER_MAY_BE_RUNNING', owner })
  if (!answer) throw new LockstepError({ code: 'DECLINED' })
}
