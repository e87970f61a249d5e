import { setTimeout as sleep } from 'node:timers/promises'
import { EXIT } from '../domain/errors.js'
import type { RotationId } from '../domain/ids.js'
import type { Checkpoint, OnEntry } from '../rotation/journal/journal.js'
import { journalDirectory } from '../rotation/journal/journal-directory.js'
import { applyEntry, type RotationState } from '../rotation/state.js'
import type { Output } from './base-command.js'
import { renderError } from './error-report.js'
import { leaveOnInterrupt } from './interrupts.js'
import { openListeners } from './listeners.js'

const POLL_MS = 250

/** Shows the journal while another process writes it. Ctrl-C ends this program, not the rotation. */
export const watch = async (
  rotationId: RotationId,
  isRunning: (rotationId: RotationId) => Promise<boolean>,
  { line, json, note, logJson }: Output,
): Promise<void> => {
  if (!(await isRunning(rotationId))) return
  const listeners = await openListeners({ flags: {}, line, json, note })
  note(`Watching ${rotationId}. Ctrl-C doesn't stop the rotation.`)
  leaveOnInterrupt(() => {
    const error = { code: 'INTERRUPTED', message: 'stopped watching; the rotation continues', next: [] }
    listeners.endNow({ error }, EXIT.interrupted)
    if (json) logJson({ error })
    else note(renderError(error))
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
