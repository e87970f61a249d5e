import { EventEmitter, once } from 'node:events'
import { tmpdir } from 'node:os'
import { spawn } from '@lydell/node-pty'
import headless from '@xterm/headless'
import { baseEnvironment } from '../harness/base-environment.js'
import { LOCKSTEP_ARGS, type ProgramOptions } from '../harness/lockstep.js'

const USUAL_SIZE = { cols: 80, rows: 24 }

/** A terminal with a program on it. */
interface Screen {
  /** Returns what a person sees, including the lines that have scrolled away. */
  text(): string
  /** Waits until the text matches, and returns it. It throws if the program ends first. */
  until(pattern: RegExp): Promise<string>
  /** Types on the keyboard. Enter is `\r`, and Ctrl-C is `\x03`. */
  type(keys: string): void
  /** The exit code, once all output is on the screen. */
  readonly ended: Promise<number>
}

/**
 * Starts the real program on a pseudo-terminal.
 * @param line the shell's command, in which `"$@"` is the program with its arguments
 */
export function startLockstepInTerminal(
  args: readonly string[],
  options: Omit<ProgramOptions, 'stdin'> = {},
  line = 'exec "$@"',
  size = USUAL_SIZE,
): Screen {
  const shellArgs = ['-c', line, 'sh', process.execPath, ...LOCKSTEP_ARGS, ...args]
  return startProgramInTerminal('/bin/sh', shellArgs, options, size)
}

/** Starts any program on a pseudo-terminal. */
export function startProgramInTerminal(
  program: string,
  args: string[],
  { env, cwd = tmpdir() }: Omit<ProgramOptions, 'stdin'>,
  size = USUAL_SIZE,
): Screen {
  const terminal = new headless.Terminal({ ...size, allowProposedApi: true })
  const pty = spawn(program, args, {
    ...size,
    cwd,
    env: { ...baseEnvironment(), TERM: 'xterm-256color', LANG: 'C.UTF-8', ...env },
  })
  const changes = new EventEmitter()
  pty.onData((piece) => terminal.write(piece, () => changes.emit('change')))
  const ended = new Promise<number>((resolve) => {
    pty.onExit(({ exitCode }) => terminal.write('', () => resolve(exitCode)))
  })

  function text(): string {
    const { active } = terminal.buffer
    const rows = Array.from({ length: active.length }, (_, row) => active.getLine(row))
    return rows
      .map((row) => row?.translateToString(true))
      .join('\n')
      .trimEnd()
  }

  async function until(pattern: RegExp): Promise<string> {
    while (!pattern.test(text())) {
      const hasEnded = typeof (await Promise.race([once(changes, 'change'), ended])) === 'number'
      if (hasEnded && !pattern.test(text())) throw new Error(`no ${pattern} in:\n${text()}`)
    }
    return text()
  }

  return { text, until, type: (keys) => pty.write(keys), ended }
}
