import { LockstepError } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { RotationId } from '../common/ids.js'
import type { Problem } from '../common/problems/problem.js'
import { isPlainId } from '../common/schemas.js'
import type { Labels, Store } from '../store/store.js'
import type { RotationPorts } from './engine/ports.js'
import { Recorder } from './engine/recorder.js'
import { isOpen } from './history/history.js'
import { type RotationRef, readJournalState, readStatus, type Status } from './history/status.js'
import { firstUserOf, type PendingRecord } from './record/pending-record.js'
import { wasSwitchedBack } from './switch-back.js'

/**
 * Answers a `resume` or `rollback` that finds no open rotation. If the rotation has ended without
 * this host's journal saying so, it adds that.
 * @throws {LockstepError} `NO_ROTATION`
 */
export const concludeRotation = async (
  request: RotationRef & { readonly command: 'resume' | 'rollback' },
  ports: Pick<RotationPorts, 'journals' | 'store' | 'clock'> & {
    isRunning(rotationId: RotationId): Promise<boolean>
  },
): Promise<Status> => {
  const status = await readStatus(request, ports)
  const { state, summary } = status
  const local =
    status.evidence.finding === 'modified'
      ? null
      : await readJournalState(ports.journals, request.rotationId)
  const isOpenHere = local !== null && isOpen(local)

  if (isOpenHere && state.stopped !== null && !['paused', 'running'].includes(summary.outcome)) {
    const recorder = new Recorder(local, { clock: ports.clock, onEvent: () => undefined })
    await recorder.openJournal(ports.journals)
    if (state.finished !== null) {
      await recorder.emit({ type: 'record', record: state.record })
      await recorder.emit({ type: 'finished', outcome: state.finished.outcome })
    }
    await recorder.emit({ type: 'stopped', problems: state.stopped.problems })
    await recorder.close()
  }

  if (request.command === 'resume' || summary.outcome !== 'completed') return status
  const problems = [await explainTooLate(ports.store, state.record), ...summary.problems]
  return { ...status, summary: { ...summary, problems } }
}

/**
 * Names the versions that a new rotation can restore, or the later switch that can be rolled back.
 */
export const explainTooLate = async (store: Store, record: PendingRecord): Promise<Problem> => {
  const versions: Record<UserKey, string> = {}
  if (record.alternate !== null) {
    const labels = await store.read(firstUserOf(record))
    const lastSwitch = wasSwitchedBack(labels) ? null : labels.current?.rotationId
    return {
      code: 'ROLLBACK_TOO_LATE',
      versions,
      ...(lastSwitch && lastSwitch !== record.rotationId && { lastSwitch }),
    }
  }
  for (const user of record.knowsOld ? record.users : []) {
    // The record may be a forged ending, so a failure must not lead to advice about that secret.
    const { current, previous } = await store.read(user).catch(asEmpty)
    if (current?.rotationId !== record.rotationId || !previous?.password) continue
    if (isPlainId(previous.versionId)) versions[user] = previous.versionId
  }
  return { code: 'ROLLBACK_TOO_LATE', versions }
}

const asEmpty = (error: unknown): Labels => {
  if (error instanceof LockstepError) return { pending: null, current: null, previous: null }
  throw error
}
