import childProcess, { type ChildProcess, spawn } from 'node:child_process'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** A command for the process of `lockstep-worker.ts`. */
export interface Task {
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string | undefined>>
  readonly cwd: string
  readonly answers: LockstepOptions['answers']
}

const PROGRAM = fileURLToPath(new URL('../../../bin/run.js', import.meta.url))

export interface Ended {
  readonly exitCode: number | null
  readonly stdout: string
  readonly stderr: string
  /**
   * stdout as one JSON document.
   * @throws {SyntaxError} if stdout has anything else
   */
  // biome-ignore lint/suspicious/noExplicitAny: each test asserts the shape that it expects
  readonly json: any
}

/** Where commands run, for example in another network namespace. */
export interface Launcher {
  /** The command line that starts Node there. */
  readonly node: readonly string[]
  /** Its workers that wait for a command. */
  readonly idle: ChildProcess[]
}

export interface LockstepOptions {
  /** Default: this host. */
  readonly host?: Launcher
  /** The whole environment, except `PATH`. Nothing else is inherited. */
  readonly env?: Readonly<Record<string, string>>
  /** Default: empty. */
  readonly stdin?: string
  readonly cwd?: string
  /** Called with all of stderr so far, whenever there is more. */
  readonly onStderr?: (text: string, pid: number) => void
  /**
   * With these, a worker acts as a dumb terminal. Each question gets the first answer that it
   * matches, and any other is canceled.
   */
  readonly answers?: readonly (readonly [question: RegExp, answer: string])[]
  /** Starts a new process instead of using a worker. */
  readonly ownProcess?: boolean
  /** Kills the worker after this time. For scripts, which have no test timeout. */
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

/** Runs `bin/run.js` in a new process, without a terminal. */
export const lockstep = (
  args: readonly string[],
  { env = {}, stdin, cwd, onStderr, host = here }: LockstepOptions = {},
): Promise<Ended> =>
  new Promise((resolve, reject) => {
    const [program = '', ...before] = host.node
    const child = spawn(program, [...before, PROGRAM, ...args], {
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

export const projectPath = (...parts: string[]): string => join(PROGRAM, '../..', ...parts)

const WORKERS = Symbol.for('lockstep: workers')
/** Jest shares Node's modules between test files, so a property on one outlives the file. */
const shared = childProcess as { [WORKERS]?: ChildProcess[] }
shared[WORKERS] ??= []
const here: Launcher = { node: [process.execPath, '--no-opt'], idle: shared[WORKERS] }

const startWorker = async ({
  node: [execPath = '', ...before],
}: Launcher): Promise<ChildProcess> => {
  const child = childProcess.fork(projectPath('dist/test/helpers/lockstep-worker.js'), {
    env: { PATH: process.env['PATH'] },
    execPath,
    // Unlike a single command, a worker lives long enough to gain from the optimizer.
    execArgv: [...before.filter((flag) => flag !== '--no-opt'), '--min-semi-space-size=16'],
    serialization: 'advanced',
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  })
  await nextMessage(child)
  return child
}

const nextMessage = (child: ChildProcess): Promise<Omit<Ended, 'json'>> =>
  new Promise((resolve, reject) => {
    child.removeAllListeners()
    child.on('message', resolve as (message: unknown) => void)
    child.on('exit', (code, signal) =>
      reject(new Error(`the worker exited with ${signal ?? code}`)),
    )
  })

/** Sets whether the worker keeps this process alive. */
const keepAlive = (child: ChildProcess, isBusy: boolean): void => {
  for (const handle of [child, child.channel]) isBusy ? handle?.ref() : handle?.unref()
}

/**
 * Like `lockstep`, but reuses a `lockstep-worker.ts`, unless the test interacts with the process.
 */
export const lockstepInWorker = async (
  args: readonly string[],
  options: LockstepOptions = {},
): Promise<Ended> => {
  const {
    env = {},
    cwd = tmpdir(),
    stdin,
    onStderr,
    ownProcess = false,
    hungAfterMs,
    host = here,
  } = options
  const isInteractive = stdin !== undefined || onStderr !== undefined
  if (ownProcess || isInteractive || env['NODE_OPTIONS'] !== undefined)
    return lockstep(args, options)
  const child = host.idle.pop() ?? (await startWorker(host))
  keepAlive(child, true)
  const task: Task = {
    args,
    env: { PATH: process.env['PATH'], ...env },
    cwd,
    answers: options.answers,
  }
  const timer =
    hungAfterMs === undefined ? undefined : setTimeout(() => child.kill('SIGKILL'), hungAfterMs)
  child.send(task)
  const ended = await nextMessage(child)
  clearTimeout(timer)
  child.removeAllListeners()
  keepAlive(child, false)
  host.idle.push(child)
  return endedWith(ended)
}
