import type { Terminal } from '../process/terminal.js'

/** What a utility printed, and what was typed next. Both are raw, with passwords. */
export interface Turn {
  printed: string
  typed: string | null
}

/** A turn as it was recorded. Times are those of `performance.now()`. */
export interface RecordedTurn extends Turn {
  /** When the last output came. */
  printedAt: number
  typedAt: number
  isPassword: boolean
  /** Whether the program ended during this turn. */
  hasEnded: boolean
  /** What else happened before the next input, such as the program's end. */
  readonly notes: { readonly at: number; readonly text: string }[]
}

/** Of a long answer, about this many characters of its beginning and of its end are kept. */
const KEPT = 64 * 1024

/** Returns a terminal that appends all that passes through it to `turns`. */
export const recording = (terminal: Terminal, turns: RecordedTurn[]): Terminal => {
  const begin = (): RecordedTurn => {
    const next = {
      printed: '',
      typed: null,
      printedAt: 0,
      typedAt: 0,
      isPassword: false,
      hasEnded: false,
      notes: [],
    }
    turns.push(next)
    return next
  }
  let turn = begin()
  const note = (text: string) => void turn.notes.push({ at: performance.now(), text })
  return {
    note,
    type: (text, isPassword = false) => {
      turn.typed = text
      turn.typedAt = performance.now()
      turn.isPassword = isPassword
      turn = begin()
      terminal.type(text, isPassword)
    },
    kill: () => {
      note('killed by lockstep')
      terminal.kill()
    },
    onOutput: (listener) =>
      terminal.onOutput((piece) => {
        turn.printed = shortened(turn.printed + piece)
        turn.printedAt = performance.now()
        listener(piece)
      }),
    onExit: (listener) =>
      terminal.onExit((exitCode) => {
        turn.hasEnded = true
        note(`ended with exit code ${exitCode}`)
        listener(exitCode)
      }),
  }
}

/** It cuts between lines, because half of a line may have a name without what shows it to be one. */
const shortened = (text: string): string => {
  if (text.length < 4 * KEPT) return text
  const head = text.slice(0, text.lastIndexOf('\n', KEPT) + 1)
  return `${head}[lines left out]${text.slice(-KEPT).replace(/^[^\n]*/, '')}`
}
