import type { Approvals } from '../../approvals/approvals.js'
import { LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Owner } from '../../common/owner.js'
import type { Problem } from '../../common/problems/problem.js'
import { isRotationProblem } from '../../common/recorded-problems.js'
import { plainName } from '../../common/text.js'
import { SessionPool } from '../../hsm/session-pool.js'
import type { HeldLock, IfLeased } from '../../locks/cluster-lock.js'
import { LoginGate } from '../../locks/failed-logins/login-gate.js'
import type { Labels, Version } from '../../store/store.js'
import type { RotationState } from '../history/state.js'
import { clusterIdsOf, firstUserOf } from '../record/pending-record.js'
import type { Knowledge } from './next-steps.js'
import type { Ownership } from './ownership.js'
import type { EngineOptions, RotationPorts } from './ports.js'
import { Recorder } from './recorder.js'
import { TargetStates } from './target-states.js'

export type PlanPorts = Pick<
  RotationPorts,
  'client' | 'inventory' | 'clock' | 'process' | 'signal' | 'uuid' | 'onEvent' | 'describe'
>

/** A command that reads the HSMs of a rotation, and logs in to none. */
export interface ReadingRun {
  readonly ports: PlanPorts
  readonly options: Pick<EngineOptions, 'lockoutLimit' | 'cold'>
  readonly recorder: Recorder
  readonly targets: TargetStates
  readonly sessions: SessionPool
}

/** One run of `start`, `resume` or `rollback`. */
export interface Run extends ReadingRun {
  readonly ports: RotationPorts
  readonly options: EngineOptions
  readonly gate: LoginGate
  readonly approvals: Approvals
  readonly lock: HeldLock
}

/** What describes a run as the owner of a record. */
export type OwnerPorts = Pick<RotationPorts, 'uuid' | 'process' | 'clock' | 'client'>

export const newOwner = ({ uuid, process, clock, client }: OwnerPorts): Owner => ({
  runId: uuid(),
  user: plainName(process.user),
  host: plainName(process.host),
  pid: process.pid,
  since: clock.now().toISOString(),
  responseTimeoutMs: client.responseTimeoutMs,
})

/**
 * Runs `work` and records how it ended. Only a bug is thrown; the state has every other problem.
 */
export const withReadingRun = async (
  state: RotationState,
  options: ReadingRun['options'],
  ports: PlanPorts,
  work: (run: ReadingRun) => Promise<void>,
): Promise<RotationState> => {
  const recorder = new Recorder(state, ports)
  const sessions = new SessionPool(ports.client, ports.signal)
  const targets = new TargetStates(ports.inventory, recorder, options.cold)
  try {
    const found = await work({ ports, options, recorder, sessions, targets }).then(
      () => [],
      problemsOf,
    )
    await sessions.close()
    // `systemctl stop` also signals the programs that a check runs, so their failure says nothing
    // about them.
    const wasCutOff =
      ports.signal.aborted &&
      !state.begun &&
      state.step === 'preflight' &&
      found[0] !== undefined &&
      !isRotationProblem(found[0])
    const problems: readonly Problem[] = wasCutOff ? [{ code: 'INTERRUPTED' }] : found
    // If the journal can't take this line, it reads like that of a killed run, which claims
    // nothing.
    await recorder.emit({ type: 'stopped', problems }).catch(problemsOf)
    return state
  } finally {
    await sessions.close()
    await recorder.close()
  }
}

/** Like `withReadingRun`, while holding the locks of the rotation's clusters. */
export const withRun = async (
  state: RotationState,
  options: EngineOptions & { readonly ifLeased: IfLeased },
  ports: RotationPorts,
  work: (run: Run) => Promise<void>,
): Promise<RotationState> => {
  const { rotationId } = state.record
  const locks: HeldLock[] = []
  try {
    return await withReadingRun(state, options, ports, async (reading) => {
      const lock = await ports.locks.acquire(
        clusterIdsOf(state.record),
        rotationId,
        options.ifLeased,
      )
      locks.push(lock)
      ports.store.forgetReads?.()
      const { signal, failedLogins, clock } = ports
      const gate = new LoginGate(failedLogins, {
        ...options,
        now: () => clock.now(),
        requireAuthority: (where) =>
          ports.store.requireAuthority?.(firstUserOf(state.record), where),
      })
      const approvals = ports.openApprovals({
        describe: ports.describe,
        rotationId,
        signal,
        onEvent: (event) => reading.recorder.emit(event),
      })
      await work({ ...reading, ports, options, gate, approvals, lock })
    })
  } finally {
    // After the last line of the journal, so that `status` doesn't take this run for a killed one.
    for (const lock of locks) await lock.release()
  }
}

/** @throws the error itself if it's a bug */
export const problemsOf = (error: unknown): readonly Problem[] => {
  if (!(error instanceof LockstepError)) throw error
  // To a run, an interrupt at a prompt is like any other.
  return error.code === 'INTERRUPTED' ? [{ code: 'INTERRUPTED' }] : [error.problem, ...error.others]
}

/** @throws {LockstepError} `INTERRUPTED` */
export const stopIfInterrupted = ({ ports }: ReadingRun): void => {
  if (ports.signal.aborted) throw new LockstepError({ code: 'INTERRUPTED' })
}

/** A run that owns the pending record, and so may change HSMs and move labels. */
export interface OwningRun extends Run {
  readonly command: 'start' | 'resume' | 'rollback'
  readonly ownership: Ownership
  /** Returns the version to store for a user that needs a pending password. */
  readonly newPending: (user: UserKey) => Promise<Version>
  /** The store, by secret. A mixed run reads it again once no late command can change it. */
  labels: Labels[]
  /** The clusters of the settings that the record lacks. */
  readonly leftOut: readonly ClusterId[]
  readonly did: { -readonly [Key in keyof Knowledge['did']]: Knowledge['did'][Key] }
  /** The Regions whose replica of a secret this run has waited for in vain. */
  lagging: readonly string[]
  /** When this group stops waiting for users to log out, in milliseconds since 1970. */
  drainUntil: number | null
}

/** The labels of the secret that has this user's password. Users that alternate share one. */
export const labelsOfUser = ({ labels, ownership: { record } }: OwningRun, user: UserKey): Labels =>
  labels[record.alternate === null ? record.users.indexOf(user) : 0] as Labels
