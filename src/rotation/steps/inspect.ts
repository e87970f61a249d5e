import { allSettled } from '../../common/all-settled.js'
import { findUser, type HsmUser, indexByName, userOfKey } from '../../common/hsm-user.js'
import { sharedAbortController } from '../../common/shared-abort.js'
import { HsmFailure } from '../../hsm/hsm-client.js'
import { MAX_TARGETS } from '../../hsm/session-pool.js'
import { whereOf } from '../../hsm/target.js'
import { isLocked } from '../../locks/failed-logins/login-gate.js'
import { attempt, attemptWithRetries } from '../engine/attempt.js'
import type { ReadingRun } from '../engine/run.js'
import type { TargetState } from '../engine/target-states.js'
import type { PendingRecord } from '../record/pending-record.js'

/** How long the targets that answer wait for the others, before they go first. */
const GRACE_MS = 5_000

/** Whether a user is missing on any HSM of a target. */
export const isMissing = (row: HsmUser | null): boolean =>
  row === null || row.inconsistent.includes('cluster-coverage')

/**
 * Lists a target's users and reads its quorum. Afterward it has an inspection or an error, unless
 * the run is ending.
 */
export const inspect = (run: ReadingRun, state: TargetState): Promise<void> => {
  state.inspecting ??= attemptWithRetries(run, state, () => readUsers(run, state)).finally(() => {
    state.inspecting = null
  })
  return state.inspecting
}

/** @throws {HsmFailure} */
export const readUsers = async (run: ReadingRun, state: TargetState): Promise<void> => {
  const { target } = state
  const inspection = await run.sessions.use(target, async ({ user }) => {
    const session = await user()
    const users = (await session.listUsers()).get(target.id) ?? []
    return { users, quorum: await session.quorum(target) }
  })
  await noteInspection(run, state, inspection)
}

/** Inspects every target that has neither an inspection nor an error. */
export const inspectUnread = async (run: ReadingRun): Promise<void> => {
  const inspectBatch = async (batch: readonly TargetState[]) => {
    if (batch.length > 1) await inspectTogether(run, batch)
    await allSettled(batch.filter(isUnread).map((state) => inspect(run, state)))
  }
  await allSettled(batchesOf(run.targets.all.filter(isUnread)).map(inspectBatch))
}

const isUnread = ({ inspection, error }: TargetState): boolean => !inspection && !error

/**
 * Each target is alone if the pool can keep a session for each. Otherwise HSMs of one cluster share
 * a session, because starting the utility takes longer than reading.
 */
const batchesOf = (states: readonly TargetState[]): (readonly TargetState[])[] => {
  const size = Math.ceil(states.length / MAX_TARGETS)
  const batches: TargetState[][] = []
  for (const state of states) {
    const { clusterId } = state.target
    const last = batches.findLast(([first]) => first?.target.clusterId === clusterId)
    if (last !== undefined && last.length < size) last.push(state)
    else batches.push([state])
  }
  return batches
}

/** One HSM's failure ends the session, so some targets may be left unread and without an error. */
const inspectTogether = async (run: ReadingRun, states: readonly TargetState[]): Promise<void> => {
  const targets = states.map(({ target }) => target)
  try {
    await run.sessions.useShared(targets, async (session) => {
      const lists = await session.listUsers()
      const quorums = await session.quorums?.()
      for (const state of states) {
        const { target } = state
        const quorum = quorums?.get(target.id) ?? (await session.quorum(target))
        await noteInspection(run, state, { users: lists.get(target.id) ?? [], quorum })
      }
    })
  } catch (error) {
    if (!(error instanceof HsmFailure)) throw error
    // Otherwise a silent HSM would be waited for twice.
    const [faulty, ...others] = states.filter(({ target }) =>
      target.hsms.some(({ hsmId }) => error.where.hsmIds.includes(hsmId)),
    )
    if (
      faulty !== undefined &&
      others.length === 0 &&
      ['not-responding', 'unreachable'].includes(error.kind)
    )
      await attempt(run, faulty, { retries: 0 }, () => Promise.reject(error))
  }
}

const noteInspection = async (
  { recorder, options }: ReadingRun,
  state: TargetState,
  inspection: NonNullable<TargetState['inspection']>,
): Promise<void> => {
  const { target } = state
  state.inspection = inspection

  const users = state.users.map(({ user }) => user)
  const rowsNamed = indexByName(inspection.users)
  const rows = users.map(userOfKey).map((ref) => findUser(rowsNamed(ref.name), ref) ?? null)
  for (const [index, progress] of state.users.entries()) progress.row = rows[index] ?? null
  const usersThat = (test: (row: HsmUser | null) => boolean) =>
    users.filter((_, index) => test(rows[index] ?? null))
  await recorder.emit({
    type: 'listed',
    where: whereOf(target),
    missing: usersThat(isMissing),
    locked: usersThat((row) => row !== null && isLocked(row, options.lockoutLimit)),
  })
}

/**
 * Inspects all targets at once, and puts those last that don't answer about as fast as the first.
 */
export const putResponsiveFirst = async (run: ReadingRun, record: PendingRecord): Promise<void> => {
  const { targets, ports } = run
  const finished = sharedAbortController()
  const inspections = targets.all.map(async (state) => {
    await inspect(run, state)
    if (state.inspection !== null)
      void ports.clock.wait(GRACE_MS, finished.signal).then(() => finished.abort())
  })
  const graceIsOver = new Promise((resolve) => finished.signal.addEventListener('abort', resolve))
  await Promise.race([allSettled(inspections), graceIsOver]).finally(() => finished.abort())

  for (const state of targets.all) {
    state.late = state.inspection === null
    state.hasDefect = state.users.some(({ row }) => isMissing(row))
  }
  await targets.arrange(record)
}
