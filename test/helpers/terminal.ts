import { spawn } from '@lydell/node-pty'
import headless from '@xterm/headless'
import { projectPath } from './lockstep.js'

/** `screen` is the raw output, including escape sequences. */
export interface EndedOnTerminal {
  readonly exitCode: number
  readonly screen: string
}

interface TerminalOptions {
  /** The whole environment, except `PATH` and `TERM`. */
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string
}

/** Types the text and Enter once the output matches. Null closes the terminal. */
type Answer = readonly [RegExp, string | null]

/** Runs `bin/run.js` on a pseudo-terminal, and gives the answers in order. */
export const lockstepOnTerminal = (
  args: readonly string[],
  options: TerminalOptions,
  answers: readonly Answer[] = [],
): Promise<EndedOnTerminal> =>
  onTerminal(process.execPath, [projectPath('bin/run.js'), ...args], options, answers)

export const onTerminal = (
  program: string,
  args: readonly string[],
  { env, cwd }: TerminalOptions,
  answers: readonly Answer[] = [],
): Promise<EndedOnTerminal> =>
  new Promise((resolve) => {
    const left = [...answers]
    let screen = ''
    let seen = 0
    const pty = spawn(program, [...args], {
      name: 'xterm-256color',
      cols: 200,
      rows: 50,
      cwd,
      env: { PATH: process.env['PATH'] ?? '', TERM: 'xterm-256color', ...env },
    })
    pty.onData((piece) => {
      screen += piece
      const [next] = left
      if (next === undefined || !next[0].test(screen.slice(seen))) return
      left.shift()
      seen = screen.length
      if (next[1] !== null) pty.write(`${next[1]}\r`)
      // The package's types lack `destroy`.
      else (pty as unknown as { destroy(): void }).destroy()
    })
    pty.onExit(({ exitCode }) => resolve({ exitCode, screen }))
  })

/** The rendered screen of a program, as a person sees it. */
export interface Screen {
  text(): string
  /** Waits until the screen matches. @returns the whole screen */
  until(shown: RegExp): Promise<string>
  type(text: string): void
  resize(columns: number): void
  kill(signal: NodeJS.Signals): void
  /** Resolves with the exit code, once everything is on the screen. */
  readonly ended: Promise<number>
}

export interface ScreenOptions {
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string
  readonly columns: number
  readonly rows?: number
}

/** Runs `bin/run.js` on a terminal of that size. */
export const lockstepOnScreen = (
  args: readonly string[],
  { env, cwd, columns: cols, rows = 24 }: ScreenOptions,
): Screen => {
  const terminal = new headless.Terminal({ cols, rows, allowProposedApi: true })
  const pty = spawn(process.execPath, [projectPath('bin/run.js'), ...args], {
    name: 'xterm-256color',
    cols,
    rows,
    cwd,
    env: { PATH: process.env['PATH'] ?? '', TERM: 'xterm-256color', ...env },
  })
  const waiting = new Set<() => void>()
  const text = () => {
    const { active } = terminal.buffer
    const lines = Array.from({ length: rows }, (_, row) =>
      active.getLine(active.viewportY + row)?.translateToString(true),
    )
    return lines.join('\n').trimEnd()
  }
  pty.onData((piece) =>
    terminal.write(piece, () => {
      for (const check of waiting) check()
    }),
  )
  return {
    text,
    until: (shown) =>
      new Promise((resolve) => {
        const check = () => {
          if (!shown.test(text())) return
          waiting.delete(check)
          resolve(text())
        }
        waiting.add(check)
        check()
      }),
    type: (typed) => pty.write(typed),
    kill: (signal) => pty.kill(signal),
    resize: (columns) => {
      terminal.resize(columns, rows)
      pty.resize(columns, rows)
    },
    ended: new Promise((resolve) => {
      pty.onExit(({ exitCode }) => terminal.write('', () => resolve(exitCode)))
    }),
  }
}

/** Makes this process's streams look like a terminal of this width during `work`. */
export const asTerminal = async <T>(columns: number, work: () => Promise<T>): Promise<T> => {
  const streams = [process.stdin, process.stdout, process.stderr]
  const before = streams.map((stream) => ({
    isTTY: stream.isTTY,
    columns: (stream as { columns?: number }).columns,
  }))
  for (const stream of streams) Object.assign(stream, { isTTY: true, columns })
  process.stdin.setRawMode ??= () => process.stdin
  try {
    return await work()
  } finally {
    for (const [index, stream] of streams.entries()) Object.assign(stream, before[index])
  }
}
