import childProcess, { type ChildProcess, spawn } from 'node:child_process'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Task } from './lockstep-worker.js'

const PROGRAM = fileURLToPath(new URL('../../../bin/run.js', import.meta.url))

/** How a run of the program ended. */
export interface Ended {
  readonly exitCode: number | null
  readonly stdout: string
  readonly stderr: string
  /**
   * stdout as one JSON document.
   * @throws {SyntaxError} if stdout has anything else
   */
  // biome-ignore lint/suspicious/noExplicitAny: a test states what it expects of the document
  readonly json: any
}

export interface LockstepOptions {
  /** The whole environment beside `PATH`; nothing else is inherited. */
  readonly env?: Readonly<Record<string, string>>
  /** Written to its stdin, which then ends; without it stdin is empty from the start. */
  readonly stdin?: string
  /** Where it runs. */
  readonly cwd?: string
  /** Told everything on stderr so far, whenever there is more, and the process ID. */
  readonly onStderr?: (text: string, pid: number) => void
  /** Whether it must not share its process with other commands. */
  readonly ownProcess?: boolean
  /** When it counts as hung, in milliseconds; a test has its own limit. */
  readonly hungAfterMs?: number
}

export const endedWith = ({ exitCode, stdout, stderr }: Omit<Ended, 'json'>): Ended => ({
  exitCode,
  stdout,
  stderr,
  get json() {
    return JSON.parse(stdout)
  },
})

/** Runs `bin/run.js` as a program of its own, without a terminal. */
export const lockstep = (
  args: readonly string[],
  { env = {}, stdin, cwd, onStderr }: LockstepOptions = {},
): Promise<Ended> =>
  new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [PROGRAM, ...args], {
      env: { PATH: process.env['PATH'], ...env },
      stdio: ['pipe', 'pipe', 'pipe'],
      ...(cwd === undefined ? {} : { cwd }),
    })
    let stdout = ''
    let stderr = ''
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      stdout += chunk
    })
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
      stderr += chunk
      if (child.pid !== undefined) onStderr?.(stderr, child.pid)
    })
    child.on('error', reject)
    child.on('close', (exitCode) => resolve(endedWith({ exitCode, stdout, stderr })))
    child.stdin.on('error', () => undefined).end(stdin)
  })

/** Path of a file of the project. */
export const projectPath = (...parts: string[]): string => join(PROGRAM, '../..', ...parts)

const KEPT = Symbol.for('lockstep: kept programs')
/** Modules of Node are one for all files of tests that a worker runs, and so is what is kept at one. */
const worker = childProcess as { [KEPT]?: ChildProcess[] }
worker[KEPT] ??= []
/** Programs that wait for a command. */
const idle = worker[KEPT]

const begin = async (): Promise<ChildProcess> => {
  const child = childProcess.fork(projectPath('dist/test/helpers/lockstep-worker.js'), {
    env: { PATH: process.env['PATH'] },
    execArgv: process.execArgv.filter((flag) => flag === '--no-opt'),
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  })
  await heard(child)
  return child
}

/** What it says next. */
const heard = (child: ChildProcess): Promise<Omit<Ended, 'json'>> =>
  new Promise((resolve, reject) => {
    child.removeAllListeners()
    child.on('message', resolve as (message: unknown) => void)
    child.on('exit', (code, signal) => reject(new Error(`the kept program ended with ${signal ?? code}`)))
  })

/** Whether it keeps this process from ending. */
const hold = (child: ChildProcess, holds: boolean): void => {
  for (const handle of [child, child.channel]) holds ? handle?.ref() : handle?.unref()
}

/**
 * As `lockstep`, but in a program that was loaded once for many commands, with the simulated utilities in it; in a process of
 * its own if the test interacts with it.
 */
export const keptLockstep = async (args: readonly string[], options: LockstepOptions = {}): Promise<Ended> => {
  const { env = {}, cwd = tmpdir(), stdin, onStderr, ownProcess = false, hungAfterMs } = options
  const isSpokenTo = stdin !== undefined || onStderr !== undefined
  if (ownProcess || isSpokenTo || env['NODE_OPTIONS'] !== undefined) return lockstep(args, options)
  const child = idle.pop() ?? (await begin())
  hold(child, true)
  const task: Task = { args, env: { PATH: process.env['PATH'], ...env }, cwd }
  const timer = hungAfterMs === undefined ? undefined : setTimeout(() => child.kill('SIGKILL'), hungAfterMs)
  child.send(task)
  const ended = await heard(child)
  clearTimeout(timer)
  child.removeAllListeners()
  hold(child, false)
  idle.push(child)
  return endedWith(ended)
}
