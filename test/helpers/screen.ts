import { spawn } from '@lydell/node-pty'
import headless from '@xterm/headless'
import { projectPath } from './lockstep.js'

/** A program on a terminal, as a person sees it. */
export interface Screen {
  /** What it shows. */
  text(): string
  /** Waits until it shows that. @returns all that it shows then */
  until(shown: RegExp): Promise<string>
  type(text: string): void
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
      for (const look of waiting) look()
    }),
  )
  return {
    text,
    until: (shown) =>
      new Promise((resolve) => {
        const look = () => {
          if (!shown.test(text())) return
          waiting.delete(look)
          resolve(text())
        }
        waiting.add(look)
        look()
      }),
    type: (typed) => pty.write(typed),
    ended: new Promise((resolve) => {
      pty.onExit(({ exitCode }) => terminal.write('', () => resolve(exitCode)))
    }),
  }
}
