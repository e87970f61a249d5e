import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import nodePty from '@lydell/node-pty'
import { LockstepError } from '../../core/errors/errors.js'
import { BASH, terminalDescriptors } from '../../core/os/shell.js'
import { tryOrNull } from '../../core/try-or-null.js'

/** A pseudo-terminal with one program running in it. Output arrives in pieces of any size. */
export interface Terminal {
  /** Sends text to the program as if it were typed. No line end is added. */
  type(text: string): void
  /** Kills the program and its process group with SIGKILL. */
  kill(): void
  /** Calls the listener with each piece of output. */
  onOutput(listener: (piece: string) => void): void
  /**
   * Calls the listener after all output was delivered. If a signal ended the program, the exit code
   * is 128 plus the signal's number.
   */
  onExit(listener: (exitCode: number) => void): void
}

/** How to start a program: its arguments, its working folder and the signals that it ignores. */
export interface TerminalOptions {
  readonly args: readonly string[]
  readonly cwd: string
  /**
   * Signals that the program ignores. If `HUP` is among them, the program outlives lockstep until
   * it next reads its input.
   */
  readonly ignoredSignals: readonly ('HUP' | 'INT' | 'TERM')[]
}

/** The terminal's width. It's enough that no table row and no echo is wrapped. */
const COLUMNS = 500

/**
 * The environment variables that a program gets: enough to run, and none that could hold a
 * password.
 */
const ALLOWED_VARIABLES =
  /^(PATH|HOME|USER|LOGNAME|LANG|LC_ALL|LC_CTYPE|TZ|LD_LIBRARY_PATH|TMPDIR)$/

/**
 * Starts a program in a pseudo-terminal, because the utilities read passwords only from one.
 * @throws {LockstepError} `UTILITY_FAILED`
 */
export function startInTerminal(
  path: string,
  { args, cwd, ignoredSignals }: TerminalOptions,
): Terminal {
  const marker = new ExitMarker(randomBytes(8).toString('hex'))
  // The shell stays alive after the program, because a terminal can lose its last output when its
  // last process ends. The shell prints the program's exit code in a marker, and is then killed.
  const script = [
    ...ignoredSignals.map((signal) => `trap "" ${signal}`),
    '"$0" "$@"',
    marker.command,
    'while read -r _; do :; done',
  ].join('; ')
  const pty = spawnShell(script, [path, ...args], cwd)
  // The package's types omit `fd`.
  terminalDescriptors.add((pty as typeof pty & { fd: number }).fd)
  const answerTo = createCursorResponder()
  let markerExitCode: number | null = null
  return {
    type: (text) => pty.write(text),
    kill: () => killGroup(pty.pid),
    onOutput: (listener) => {
      pty.onData((piece) => {
        const { text, exitCode } = marker.take(piece)
        // Answer a cursor query before calling the listener, which may type a command.
        const answer = answerTo(text)
        if (answer !== '') pty.write(answer)
        if (text !== '') listener(text)
        if (exitCode === null) return
        markerExitCode = exitCode
        killGroup(pty.pid)
      })
    },
    onExit: (listener) => {
      // There is no marker if the shell was killed with the program.
      pty.onExit(({ exitCode, signal }) =>
        listener(markerExitCode ?? (signal ? 128 + signal : exitCode)),
      )
    },
  }
}

/**
 * A program's query for the cursor's position, and the answer "row 1, column 1".
 * Source: ECMA-48, sections 8.3.35 and 8.3.14.
 */
const CURSOR_QUERY = '\u001b[6n'
const CURSOR_AT_START = '\u001b[1;1R'

/**
 * Returns a function that takes each piece of output, and returns the answers to any queries for
 * the cursor's position in it. Some line editors send that query even on a dumb terminal, and show
 * no prompt until they get an answer.
 */
export function createCursorResponder(): (piece: string) => string {
  let recentOutput = ''
  return (piece) => {
    const text = recentOutput.slice(1 - CURSOR_QUERY.length) + piece
    recentOutput = (recentOutput + piece).slice(-COLUMNS)
    // Don't answer at a password prompt. If the program isn't waiting for the answer, it would read
    // the answer as the start of the password.
    if (/password:[^\n]*$/i.test(recentOutput)) return ''
    return CURSOR_AT_START.repeat(text.split(CURSOR_QUERY).length - 1)
  }
}

/**
 * Starts the shell that runs `script`, after closing the inherited descriptors of other
 * sessions' terminals. An inherited descriptor would keep that terminal open if lockstep is killed.
 * A utility that waits for a silent HSM would then keep the utilities of other clusters running and
 * logged in.
 *
 * This needs bash, because Debian's `sh` can't close a descriptor above 9. `-p` keeps bash from
 * running code from its environment.
 * @throws {LockstepError} `UTILITY_FAILED` if this host has no bash, or no terminal to spare
 */
function spawnShell(script: string, args: string[], cwd: string) {
  if (!existsSync(BASH)) {
    throw new LockstepError(
      'UTILITY_FAILED',
      `this host has no ${BASH}`,
      "lockstep runs AWS's utility and your hooks in Bash. Install it, or link that path to it.",
    )
  }
  const closeCommands = [...terminalDescriptors].map((fd) => `exec ${fd}>&-; `).join('')
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => ALLOWED_VARIABLES.test(name)),
  )
  try {
    return nodePty.spawn(BASH, ['-p', '-c', closeCommands + script, ...args], {
      name: 'dumb',
      cols: COLUMNS,
      rows: 50,
      cwd,
      env,
    })
  } catch (error) {
    throw new LockstepError(
      'UTILITY_FAILED',
      `can't open a terminal for AWS's utility: ${(error as Error).message}`,
      'Check that /dev/pts is mounted, and the limits on processes and open files.',
    )
  }
}

/**
 * Kills a process group. A process that has only just started doesn't lead a group yet, so it's
 * killed by itself instead.
 */
function killGroup(pid: number): void {
  const wasKilled = tryOrNull(() => process.kill(-pid, 'SIGKILL'))
  if (!wasKilled) tryOrNull(() => process.kill(pid, 'SIGKILL'))
}

/** The character that begins and ends an `ExitMarker`. Neither utility prints it. */
const MARKER_DELIMITER = '\x1e'

/**
 * A marker that the shell prints after the program has ended, with the program's exit code. It
 * contains a random number, so that the program's own output can't be mistaken for the marker.
 */
export class ExitMarker {
  /** The shell command that prints the marker. */
  readonly command: string
  readonly #prefix: string
  /** The end of the previous piece, held back because it may be the beginning of the marker. */
  #pending = ''

  /**
   * Creates the marker for one program.
   * @param nonce the random number, in hexadecimal
   */
  constructor(nonce: string) {
    this.command = `printf '\\036%s %s\\036' ${nonce} "$?"`
    this.#prefix = `${MARKER_DELIMITER}${nonce} `
  }

  /**
   * Removes the marker from the next piece of output, even if the marker is split across pieces.
   * `exitCode` is null until the whole marker has arrived.
   */
  take(piece: string): { readonly text: string; readonly exitCode: number | null } {
    const output = this.#pending + piece
    const from = this.#findStart(output)
    this.#pending = output.slice(from)
    const code = this.#pending.slice(this.#prefix.length)
    const end = code.indexOf(MARKER_DELIMITER)
    return { text: output.slice(0, from), exitCode: end < 0 ? null : Number(code.slice(0, end)) }
  }

  /**
   * Returns the index at which the marker may begin, or the length of `output` if there is none.
   */
  #findStart(output: string): number {
    for (
      let index = output.indexOf(MARKER_DELIMITER);
      index >= 0;
      index = output.indexOf(MARKER_DELIMITER, index + 1)
    ) {
      if (this.#prefix.startsWith(output.slice(index, index + this.#prefix.length))) return index
    }
    return output.length
  }
}
