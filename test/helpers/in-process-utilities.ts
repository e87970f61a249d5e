import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { PassThrough, Writable } from 'node:stream'
import type { ReadStream } from 'node:tty'
import type { IPty } from '@lydell/node-pty'
import { run as cloudhsmCli } from '../../src/simulator/cloudhsm-cli/run.js'
import { run as managementUtility } from '../../src/simulator/cmu/run.js'
import type { Host } from '../../src/simulator/utility/host.js'

// The exports of an import can't be replaced.
const require = createRequire(import.meta.url)

interface FakeTerminalOptions {
  readonly env: Environment
  readonly cwd: string
}

type Environment = Readonly<Record<string, string | undefined>>
type Program = (host: Host, args: readonly string[]) => Promise<void>

const PROGRAMS: Readonly<Record<string, Program>> = {
  cmu: managementUtility,
  'cloudhsm-cli': cloudhsmCli,
}

/** Above Linux's highest process ID, which is 2²². */
let lastPid = 2 ** 23

/** The function that kills each running utility, by its fake process ID. */
const running = new Map<number, () => void>()

/** The utility that a simulator's wrapper script starts, or null for any other file. */
function utilityBehind(
  file: string,
): ((host: Host, args: readonly string[]) => Promise<void>) | null {
  if (!/\/(?:cloudhsm_mgmt_util|cloudhsm-cli)$/.test(file)) return null
  const [, name = '', settings] =
    /\/simulator\/([\w-]+)\/main\.js' '([^']+)' "\$@"\n$/.exec(readFileSync(file, 'utf8')) ?? []
  const program = PROGRAMS[name]
  return program === undefined || settings === undefined
    ? null
    : (host, args) => program(host, [settings, ...args])
}

function output(print: (text: string) => void): Writable {
  return new Writable({
    decodeStrings: false,
    write: (text: string | Buffer, _, done) => {
      print(String(text))
      done()
    },
  })
}

/** Starts a utility. @returns its fake process ID */
function startUtility(
  program: Program,
  args: readonly string[],
  streams: Pick<Host, 'cwd' | 'stdout' | 'stderr'> & {
    readonly env: Environment
    readonly input: PassThrough
  },
  isTerminal: boolean,
  onEnd: (exitCode: number) => void,
): number {
  const { cwd, env, input, stdout, stderr } = streams
  lastPid += 1
  const pid = lastPid
  const killed = new AbortController()
  const exit = (exitCode: number) => {
    if (!running.delete(pid)) return
    killed.abort()
    input.destroy()
    setImmediate(onEnd, exitCode)
  }
  running.set(pid, () => exit(137))
  const stdin = Object.assign(input, {
    isTTY: isTerminal,
    setRawMode: () => input,
  }) as unknown as ReadStream
  const openTerminal = () => {
    if (!isTerminal) throw new Error('no terminal')
    return { input: stdin, write: (text: string) => stdout.write(text) }
  }
  // After the caller has added its listeners.
  setImmediate(async () => {
    try {
      await program(
        { cwd, env, stdin, stdout, stderr, killed: killed.signal, exit, openTerminal },
        args,
      )
    } catch (error) {
      if (running.has(pid)) stderr.write(`${(error as Error).stack}\n`, () => exit(1))
    }
  })
  return pid
}

export type FakeTerminal = Pick<IPty, 'pid' | 'write' | 'onData' | 'onExit' | 'kill'>

/**
 * Runs a simulated utility in this process, on a fake terminal. Starting Node takes longer than
 * most sessions.
 * @param file a path from the simulator's ready line
 * @returns null for any other program
 */
function simulateInTerminal(
  file: string,
  args: readonly string[],
  env: Environment,
  cwd = process.cwd(),
): FakeTerminal | null {
  const program = utilityBehind(file)
  if (program === null) return null
  const events = new EventEmitter()
  const input = new PassThrough()
  const screen = output((text) => events.emit('data', text.replaceAll('\n', '\r\n')))
  const end = (exitCode: number) => events.emit('exit', { exitCode })
  const pid = startUtility(
    program,
    args,
    { cwd, env, input, stdout: screen, stderr: screen },
    true,
    end,
  )
  const on =
    <T>(name: string) =>
    (listener: (value: T) => void) => {
      events.on(name, listener)
      return { dispose: () => events.off(name, listener) }
    }
  return {
    pid,
    write: (text) => input.write(text),
    kill: () => running.get(pid)?.(),
    onData: on<string>('data'),
    onExit: on('exit'),
  }
}

/** Like `simulateInTerminal`, but starts any other program on a real pseudo-terminal. */
export function inTerminal(file: string, args: readonly string[], env: Environment): FakeTerminal {
  return (
    simulateInTerminal(file, args, env) ??
    require('@lydell/node-pty').spawn(file, args, { cols: 240, rows: 50, env })
  )
}

interface FakeProcess {
  readonly pid: number
  readonly stdin: PassThrough
  readonly stdout: PassThrough
  readonly stderr: PassThrough
  /** Emits `close`, like a child process. */
  readonly events: EventEmitter
}

/** Like `simulateInTerminal`, but with pipes. */
export function simulateWithPipes(
  file: string,
  args: readonly string[],
  env: Environment,
): FakeProcess | null {
  const program = utilityBehind(file)
  if (program === null) return null
  const events = new EventEmitter()
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()]
  const pid = startUtility(
    program,
    args,
    { cwd: process.cwd(), env, input: stdin, stdout, stderr },
    false,
    (exitCode) => {
      stdout.end()
      stderr.end()
      setImmediate(() => events.emit('close', exitCode, null))
    },
  )
  return { pid, stdin, stdout, stderr, events }
}

/**
 * Makes lockstep start simulated utilities in this process.
 * @returns a function that undoes this
 */
export function runUtilitiesInProcess(): () => void {
  const pty = require('@lydell/node-pty')
  const { spawn: spawnInTerminal } = pty
  pty.spawn = (shell: string, shellArgs: readonly string[], options: FakeTerminalOptions) => {
    // After -c come a script and the command that it runs.
    const [file = '', ...args] = shellArgs.slice(shellArgs.indexOf('-c') + 2)
    const terminal = simulateInTerminal(file, args, options.env, options.cwd)
    // lockstep closes a terminal's descriptor for later programs, so any number above 2 will do.
    return terminal ? { ...terminal, fd: 9 } : spawnInTerminal(shell, shellArgs, options)
  }
  const kill = process.kill.bind(process)
  process.kill = (pid, signal) => {
    const end = running.get(Math.abs(pid))
    if (end === undefined) return kill(pid, signal)
    if (signal !== 0) end()
    return true
  }
  return () => {
    killSimulatedUtilities()
    Object.assign(pty, { spawn: spawnInTerminal })
    Object.assign(process, { kill })
  }
}

/** Kills all of them, as closing their terminals would. */
function killSimulatedUtilities(): void {
  for (const end of running.values()) end()
}
