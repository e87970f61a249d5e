import { openSync, writeSync } from 'node:fs'
import type { Writable } from 'node:stream'
import { ReadStream } from 'node:tty'

/** What a program of AWS's finds around it: a process of its own, or what plays one. */
export interface Host {
  readonly env: Readonly<Record<string, string | undefined>>
  /** Where it runs. */
  readonly cwd: string
  readonly stdin: ReadStream
  readonly stdout: Writable
  readonly stderr: Writable
  /** Aborted where the program is killed without its process: its connections go with it. */
  readonly killed?: AbortSignal
  exit(code: number): void
  /** The terminal it was started in, whatever its standard input is. @throws {Error} there is none */
  openTerminal(): Device
}

/** A terminal beside standard input and output. */
export interface Device {
  /** What is typed there. */
  readonly input: ReadStream
  write(text: string): void
}

/** The wrapper of a program lists in this variable which signals were ignored when it started. */
export const IGNORED_SIGNALS = 'LOCKSTEP_SIM_IGNORED_SIGNALS'

/** A native program keeps ignoring the signals that its parent ignored. Node resets them. */
export const keepIgnoringSignals = (): void => {
  for (const signal of process.env[IGNORED_SIGNALS]?.match(/SIG\w+/g) ?? []) process.on(signal, () => undefined)
}

/** This process. */
export const ownProcess: Host = {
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
    const device = openSync('/dev/tty', 'r+')
    return {
      get input() {
        return new ReadStream(device)
      },
      write: (text) => {
        writeSync(device, text)
      },
    }
  },
}
