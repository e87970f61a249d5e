import type { Terminal } from '../../src/hsm/pty/terminal.js'
import type { Turn } from '../../src/hsm/pty/terminal-driver.js'
import type { FakeTerminal } from '../harness/in-process-utilities.js'

/** Returns a terminal that appends all that passes through it to `turns`. */
export function recordingTerminal(terminal: FakeTerminal, turns: Turn[]): Terminal {
  let turn: Turn = { printed: '', typed: null }
  turns.push(turn)
  terminal.onData((piece) => {
    turn.printed += piece
  })
  return {
    type(text) {
      turn.typed = text
      turn = { printed: '', typed: null }
      turns.push(turn)
      terminal.write(text)
    },
    kill: () => terminal.kill(),
    onOutput: (listener) => terminal.onData(listener),
    onExit: (listener) => terminal.onExit(({ exitCode }) => listener(exitCode)),
  }
}

/**
 * Returns a terminal that prints each turn once the recorded line was typed. Its program exits
 * after the last turn, or if any other line is typed.
 * @param split cuts a turn's output into the pieces in which it arrives
 */
export function replayingTerminal(
  turns: readonly Turn[],
  split = (text: string): readonly string[] => [text],
): Terminal {
  let index = 0
  let onOutput: (piece: string) => void = () => undefined
  let onExit: (exitCode: number) => void = () => undefined
  const end = () => void setImmediate(() => onExit(1))
  const print = async () => {
    const turn = turns[index]
    for (const piece of split(turn?.printed ?? '')) {
      await new Promise((resolve) => setImmediate(resolve))
      onOutput(piece)
    }
    if (!turn?.typed) end()
  }
  return {
    type: (text) => {
      if (turns[index]?.typed !== text) return end()
      index += 1
      void print()
    },
    kill: end,
    onOutput: (listener) => {
      onOutput = listener
      void print()
    },
    onExit: (listener) => {
      onExit = listener
    },
  }
}
