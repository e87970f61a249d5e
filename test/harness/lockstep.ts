import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { tmpdir } from 'node:os'
import { baseEnvironment } from './base-environment.js'
import { projectPath } from './project.js'

/** Node's arguments for the real program. In so short a run, V8's optimizer only adds CPU time. */
export const LOCKSTEP_ARGS = ['--no-opt', projectPath('bin/run.js')]

/** Where and how a program runs. */
export interface ProgramOptions {
  /** The program's variables. Besides these, it gets only those of `baseEnvironment`. */
  readonly env?: Readonly<Record<string, string>>
  readonly cwd?: string
  readonly stdin?: string
  /** Gives the program its own process group, as an interactive shell does. */
  readonly detached?: boolean
}

/** The exit code and the output of a program. `exitCode` is null if a signal ended it. */
export interface ProgramExit {
  readonly exitCode: number | null
  readonly stdout: string
  readonly stderr: string
}

/** A program that a test can still send signals to. */
export interface RunningProgram {
  readonly child: ChildProcessWithoutNullStreams
  readonly ended: Promise<ProgramExit>
}

/**
 * Runs the real program to its end, without a terminal. That takes a second or two, so only the
 * tests in test/e2e may do it.
 */
export function runLockstep(
  args: readonly string[],
  options: ProgramOptions = {},
): Promise<ProgramExit> {
  return startLockstep(args, options).ended
}

/** Starts the real program, and doesn't wait for it. */
export function startLockstep(
  args: readonly string[],
  options: ProgramOptions = {},
): RunningProgram {
  return spawnProgram(process.execPath, [...LOCKSTEP_ARGS, ...args], options)
}

/** Starts any program, and collects its output. */
export function spawnProgram(
  program: string,
  args: readonly string[],
  { env = {}, cwd = tmpdir(), stdin, detached = false }: ProgramOptions = {},
): RunningProgram {
  const child = spawn(program, args, { cwd, detached, env: { ...baseEnvironment(), ...env } })
  const output = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (chunk: string) => {
      output[name] += chunk
    })
  }
  // The program may exit without reading its input.
  child.stdin.on('error', () => undefined).end(stdin)
  return { child, ended: once(child, 'close').then(([exitCode]) => ({ exitCode, ...output })) }
}
