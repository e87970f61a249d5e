import { applyEntry, type RotationState } from '../history/state.js'
import { asRecorded, type Entry, type RotationEvent } from '../journal/events.js'
import type { Journal, Journals } from '../journal/journal.js'
import type { Checkpoint } from '../record/pending-record.js'
import type { RotationPorts } from './ports.js'

/** Sends the events of a run to its state, its listener and its journal. */
export class Recorder {
  /** Of the last entry on disk. */
  checkpoint: Checkpoint | null = null
  #journal: Journal | null = null
  #unwritten: Entry[] = []

  constructor(
    readonly state: RotationState,
    private readonly ports: Pick<RotationPorts, 'clock' | 'onEvent' | 'describe'>,
  ) {}

  /** Returns when the event is on disk. Until the journal is opened, events are kept for it. */
  async emit(event: RotationEvent): Promise<void> {
    const at = this.ports.clock.now().toISOString()
    const entry = { at, event: asRecorded(event, this.ports.describe) }
    if (event.type === 'run') this.state.hasOwnRun = true
    // Only the state has the advice, which this run shows when it ends.
    this.ports.onEvent(entry, applyEntry(this.state, { at, event }))
    if (this.#journal === null) this.#unwritten.push(entry)
    else this.checkpoint = await this.#journal.append(entry)
  }

  /** A run that is refused or declined before this leaves no trace on disk. */
  async openJournal(journals: Journals): Promise<void> {
    const journal = await journals.open(this.state.record.rotationId)
    this.#journal = journal
    const checkpoints = await Promise.all(
      this.#unwritten.splice(0).map((entry) => journal.append(entry)),
    )
    this.checkpoint = checkpoints.at(-1) ?? null
  }

  async close(): Promise<void> {
    await this.#journal?.close()
  }
}
