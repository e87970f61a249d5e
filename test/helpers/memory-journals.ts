import type { RotationId } from '../../src/domain/ids.js'
import type { Entry } from '../../src/rotation/events.js'
import { EMPTY, formatLine } from '../../src/rotation/journal/chain.js'
import type { Checkpoint, Journal, Journals, OnEntry } from '../../src/rotation/journal/journal.js'
import { unwritable } from '../../src/rotation/journal/journal-file.js'

/** The journal directory of one machine. Entries go through JSON, and have the checkpoints of real journals. */
export class MemoryJournals implements Journals {
  readonly #files = new Map<RotationId, { line: string; checkpoint: Checkpoint }[]>()
  /** Runs before an entry is written. If it throws, that journal is unwritable until it's opened again. */
  beforeAppend: (entry: Entry) => void = () => undefined

  entries(rotationId: RotationId): readonly Entry[] {
    return (this.#files.get(rotationId) ?? []).map(({ line }) => entryOf(line))
  }

  async list(): Promise<readonly RotationId[]> {
    return [...this.#files.keys()].sort()
  }

  async read(rotationId: RotationId, onEntry: OnEntry, after = EMPTY): Promise<void> {
    const lines = this.#files.get(rotationId) ?? []
    for (const { line, checkpoint } of lines.slice(after.entries)) onEntry(entryOf(line), checkpoint)
  }

  async open(rotationId: RotationId): Promise<Journal> {
    const lines = this.#files.get(rotationId) ?? []
    this.#files.set(rotationId, lines)
    let failure: Error | null = null
    return {
      append: async (entry) => {
        if (failure !== null) throw failure
        try {
          this.beforeAppend(entry)
        } catch (error) {
          failure = unwritable(rotationId, error)
          throw failure
        }
        const next = formatLine(entry, lines.at(-1)?.checkpoint ?? EMPTY)
        lines.push(next)
        return next.checkpoint
      },
      close: async () => undefined,
    }
  }
}

const entryOf = (line: string): Entry => {
  const { at, event } = JSON.parse(line)
  return { at, event }
}
