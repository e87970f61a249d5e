import type { RotationState } from '../../rotation/history/state.js'
import type { Entry } from '../../rotation/journal/events.js'
import { plainDisplay, terminalDisplay } from '../progress/displays.js'

/** A display shows the progress of one run on stderr. */
export interface Display {
  /** Follows one entry of the journal. It never throws or blocks. */
  onEvent(entry: Entry, state: RotationState): void
  /** Prints a line in order, without disturbing the list. */
  note(text: string): void
  /**
   * Takes the list off the terminal, writes all earlier notes, and keeps the list off until `work`
   * ends, also if events arrive. It is for a question, a prompt or a hook.
   */
  suspend<T>(work: () => Promise<T>): Promise<T>
  /** Ends the list when the run has ended, also by an exception. It may be called twice. */
  end(): Promise<void>
  /** Frees the terminal at once, for a program that is about to exit. */
  release(): void
}

/** These options say where and how a display draws. */
export interface DisplayOptions {
  /** If true, the list is redrawn in a terminal. Otherwise, each change is a line with its time. */
  readonly live: boolean
  /** Writes a line to stderr. */
  readonly write: (text: string) => void
}

/** Opens a display, which shows nothing until its first event or note. */
export const openDisplay = ({ live, write }: DisplayOptions): Display => {
  const display = live ? terminalDisplay(write) : plainDisplay(write)
  let suspensions = 0
  return {
    onEvent: (entry, state) => {
      try {
        display.onEvent(entry, state)
      } catch (error) {
        display.note(`A bug in the progress display didn't stop the rotation: ${error}`)
      }
      if (suspensions > 0) void display.pause()
    },
    note: display.note,
    suspend: async (work) => {
      suspensions += 1
      try {
        await display.pause()
        return await work()
      } finally {
        suspensions -= 1
      }
    },
    end: display.pause,
    release: display.release,
  }
}
