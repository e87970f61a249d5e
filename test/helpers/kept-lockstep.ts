import childProcess, { type ChildProcess } from 'node:child_process'
import { tmpdir } from 'node:os'
import type { Task } from './kept-program.js'
import { type Ended, endedWith, type LockstepOptions, lockstep, projectPath } from './lockstep.js'

const KEPT = Symbol.for('lockstep: kept programs')
/** Modules of Node are one for all files of tests that a worker runs, and so is what is kept at one. */
const worker = childProcess as { [KEPT]?: ChildProcess[] }
worker[KEPT] ??= []
/** Programs that wait for a command. */
const idle = worker[KEPT]

const begin = async (): Promise<ChildProcess> => {
  const child = childProcess.fork(projectPath('dist/test/helpers/kept-program.js'), {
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
