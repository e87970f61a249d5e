import { setTimeout as sleep } from 'node:timers/promises'
import { EXIT } from '../../common/errors.js'
import type { RotationId } from '../../common/ids.js'
import type { RotationFilter } from '../../rotation/history/history.js'
import { applyEntry, type RotationState } from '../../rotation/history/state.js'
import type { OnEntry } from '../../rotation/journal/journal.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'
import type { Checkpoint } from '../../rotation/record/pending-record.js'
import type { Output } from '../base-command.js'
import { rotationLocks } from '../inputs/locks.js'
import { leaveOnInterrupt } from '../interrupts.js'
import { openListeners } from './listeners.js'

const POLL_MS = 250

/**
 * A start has its locks from the preflight on, but a journal only once its question is answered.
 * The first journal ends the wait.
 */
export const awaitJournal = async (criteria: RotationFilter, { note }: Output) => {
  const { rotationId, clusterIds } = criteria
  const locks = await rotationLocks()
  for (let polls = 0; ; polls += 1) {
    const [found, journals] = [
      await locks.find(rotationId ?? undefined),
      await journalDirectory().list(),
    ]
    const running = found
      .filter(({ clusterId }) => clusterIds.length === 0 || clusterIds.includes(clusterId))
      .flatMap(({ holder }) => holder?.rotationId ?? [])
    if (running.length === 0 || running.some((id) => journals.includes(id))) return
    if (polls === 0) note('Waiting for a rotation that is about to start.')
    await sleep(POLL_MS)
  }
}

/**
 * Shows the journal while another process writes it. Ctrl-C ends this program, not the rotation.
 */
export const watch = async (
  rotationId: RotationId,
  isRunning: (rotationId: RotationId) => Promise<boolean>,
  { line, json, note, logError }: Output,
): Promise<void> => {
  if (!(await isRunning(rotationId))) return
  const listeners = await openListeners({ flags: {}, line, json, note })
  note(`Watching ${rotationId}. Ctrl-C doesn't stop the rotation.`)
  leaveOnInterrupt(() => {
    const error = {
      code: 'INTERRUPTED',
      message: 'stopped watching; the rotation continues',
      next: [],
    }
    listeners.endNow({ error }, EXIT.interrupted)
    logError(error)
    process.exit(EXIT.interrupted)
  })
  let state: RotationState | null = null
  let isLive = false
  let seen: Checkpoint | undefined
  const onEntry: OnEntry = (entry, checkpoint) => {
    state = applyEntry(state, entry)
    seen = checkpoint
    if (isLive) listeners.onEvent(entry, state)
  }
  const journals = journalDirectory()
  await journals.read(rotationId, onEntry)
  isLive = true
  for (let running = true; running; ) {
    await sleep(POLL_MS)
    // The locks first: a run writes its last entry before it releases them.
    running = await isRunning(rotationId)
    await journals.read(rotationId, onEntry, seen)
  }
  await listeners.beforeQuestion()
}
