import { openSync, readFileSync, writeFileSync, writeSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Writable } from 'node:stream'
import { ReadStream } from 'node:tty'
import type { Switches } from '../core/switches.js'

/**
 * The process that a simulated utility runs in. Tests replace it to run utilities in their own
 * process.
 */
export interface UtilityProcess {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly cwd: string
  readonly stdin: ReadStream
  readonly stdout: Writable
  readonly stderr: Writable
  /**
   * A signal that closes the utility's connections, for a test that kills it in its own process.
   */
  readonly killed?: AbortSignal
  exit(code: number): void
  /**
   * Opens the controlling terminal.
   * @throws {Error} if there is none
   */
  openTerminal(): Tty
}

/** The settings that the simulator writes to a file, and both utilities read when they start. */
export interface UtilitySettings extends Switches {
  /** The address to connect from. It's null unless the host has a name. */
  readonly hostAddress: string | null
}

/** The controlling terminal, on which a utility asks for passwords. */
export interface Tty {
  readonly input: ReadStream
  write(text: string): void
}

/** The variable in which the wrapper script lists the signals that its parent had ignored. */
export const IGNORED_SIGNALS_VARIABLE = 'LOCKSTEP_SIM_IGNORED_SIGNALS'

/** Runs a utility with this process's arguments and streams. */
export function runAsProcess(
  run: (proc: UtilityProcess, args: readonly string[]) => Promise<void>,
): Promise<void> {
  // A native program keeps ignoring the signals that its parent ignored. Node resets them.
  for (const signal of process.env[IGNORED_SIGNALS_VARIABLE]?.match(/SIG\w+/g) ?? [])
    process.on(signal, () => undefined)
  return run(currentProcess, process.argv.slice(2))
}

/** The real process. It uses getters, so that a stream is opened only if the utility needs it. */
const currentProcess: UtilityProcess = {
  env: process.env,
  get cwd() {
    return process.cwd()
  },
  get stdin() {
    return process.stdin as ReadStream
  },
  get stdout() {
    return process.stdout
  },
  get stderr() {
    return process.stderr
  },
  exit: (code) => process.exit(code),
  openTerminal: () => {
    const descriptor = openSync('/dev/tty', 'r+')
    return {
      get input() {
        return new ReadStream(descriptor)
      },
      write: (text) => writeSync(descriptor, text),
    }
  },
}

/** Exits after all output is written. */
export function flushAndExit(proc: UtilityProcess, code: number): void {
  proc.stdout.write('', () => proc.exit(code))
}

/** Reads a file, relative to the utility's working directory. */
export function readUtilityFile({ cwd }: UtilityProcess, path: string): Buffer {
  return readFileSync(resolve(cwd, path))
}

/** Writes a file that only its owner can read, relative to the utility's working directory. */
export function writeUtilityFile(
  { cwd }: UtilityProcess,
  path: string,
  content: string | Uint8Array,
): void {
  writeFileSync(resolve(cwd, path), content, { mode: 0o600 })
}
