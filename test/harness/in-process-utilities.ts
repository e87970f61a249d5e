// Runs the simulated utilities in the test's process, because starting Node takes longer than most
// sessions.
import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { PassThrough, Writable } from 'node:stream'
import type { ReadStream } from 'node:tty'
import type { IPty } from '@lydell/node-pty'
import { runCloudHsmCli as cloudhsmCli } from '../../src/simulator/cloudhsm-cli/run.js'
import { runCmu as managementUtility } from '../../src/simulator/cmu/run.js'
import type { UtilityProcess } from '../../src/simulator/utility/process.js'

/** The part of a pseudo-terminal that lockstep and the tests use. */
export type FakeTerminal = Pick<IPty, 'pid' | 'write' | 'onData' | 'onExit' | 'kill'>

type Environment = Readonly<Record<string, string | undefined>>
type Utility = (host: UtilityProcess) => Promise<void>

/** What a utility gets in place of a process of its own. */
interface FakeProcess extends Pick<UtilityProcess, 'cwd' | 'env' | 'stdout' | 'stderr'> {
  readonly input: PassThrough
  readonly isTerminal: boolean
  onExit(exitCode: number): void
}

// The exports of an import can't be replaced.
const pty = createRequire(import.meta.url)('@lydell/node-pty')

/** The last fake process ID. They are all above Linux's highest, which is 2²². */
let lastPid = 2 ** 23

/** The function that kills each running utility, by its fake process ID. */
const running = new Map<number, () => void>()

/**
 * Makes lockstep start simulated utilities in this process, and returns a function that undoes
 * this.
 */
export function runUtilitiesInProcess(): () => void {
  const { spawn } = pty
  pty.spawn = (
    shell: string,
    shellArgs: readonly string[],
    options: Pick<UtilityProcess, 'cwd' | 'env'>,
  ) => {
    // After -c come a script and the command that it runs.
    const [file = '', ...args] = shellArgs.slice(shellArgs.indexOf('-c') + 2)
    const utility = findUtility(file, args)
    if (utility === null) return spawn(shell, shellArgs, options)
    // lockstep closes a terminal's descriptor for later programs, so any number above 2 will do.
    return { ...startInFakeTerminal(utility, options.env, options.cwd), fd: 9 }
  }
  const killProcess = process.kill.bind(process)
  process.kill = (pid, signal) => {
    const kill = running.get(Math.abs(pid))
    if (kill === undefined) return killProcess(pid, signal)
    if (signal !== 0) kill()
    return true
  }
  return () => {
    for (const kill of running.values()) kill()
    pty.spawn = spawn
    process.kill = killProcess
  }
}

/**
 * Starts a simulated utility on a fake terminal, and any other program on a real pseudo-terminal.
 */
export function inTerminal(
  file: string,
  args: readonly string[],
  env: Environment,
  cwd = process.cwd(),
): FakeTerminal {
  const utility = findUtility(file, args)
  if (utility === null) return pty.spawn(file, args, { cols: 240, rows: 50, env, cwd })
  return startInFakeTerminal(utility, env, cwd)
}

/**
 * Starts a simulated utility with pipes. Its `events` emit `close`, as a child process does.
 * @returns null for any other program
 */
export function simulateWithPipes(file: string, args: readonly string[], env: Environment) {
  const utility = findUtility(file, args)
  if (utility === null) return null
  const events = new EventEmitter()
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()]
  startUtility(utility, {
    cwd: process.cwd(),
    env,
    input: stdin,
    stdout,
    stderr,
    isTerminal: false,
    onExit(exitCode) {
      stdout.end()
      stderr.end()
      setImmediate(() => events.emit('close', exitCode, null))
    },
  })
  return { stdin, stdout, stderr, events }
}

/** Returns the utility that a simulator's wrapper script starts, or null for any other file. */
function findUtility(file: string, args: readonly string[]): Utility | null {
  if (!/\/(?:cloudhsm_mgmt_util|cloudhsm-cli)$/.test(file)) return null
  const script = readFileSync(file, 'utf8')
  const [, name, settings] =
    /\/simulator\/([\w-]+)\/main\.js'? '?([^']+)'? "\$@"\n$/.exec(script) ?? []
  if (settings === undefined) return null
  const run = name === 'cmu' ? managementUtility : cloudhsmCli
  return (host) => run(host, [settings, ...args])
}

function startInFakeTerminal(utility: Utility, env: Environment, cwd: string): FakeTerminal {
  const events = new EventEmitter()
  const input = new PassThrough()
  const screen = new Writable({
    decodeStrings: false,
    write(text, _, done) {
      events.emit('data', String(text).replaceAll('\n', '\r\n'))
      done()
    },
  })
  const pid = startUtility(utility, {
    cwd,
    env,
    input,
    stdout: screen,
    stderr: screen,
    isTerminal: true,
    onExit: (exitCode) => events.emit('exit', { exitCode }),
  })
  return {
    pid,
    write: (text) => input.write(text),
    kill: () => running.get(pid)?.(),
    onData: (listener) => subscribe(events, 'data', listener),
    onExit: (listener) => subscribe(events, 'exit', listener),
  }
}

/** Starts a utility once the caller has added its listeners, and returns its fake process ID. */
function startUtility(
  utility: Utility,
  { input, isTerminal, onExit, ...host }: FakeProcess,
): number {
  lastPid += 1
  const pid = lastPid
  const killed = new AbortController()
  const keyboard = { isTTY: isTerminal, setRawMode: () => input }
  const stdin = Object.assign(input, keyboard) as unknown as ReadStream

  function exit(exitCode: number): void {
    if (!running.delete(pid)) return
    killed.abort()
    input.destroy()
    setImmediate(onExit, exitCode)
  }

  function openTerminal() {
    if (!isTerminal) throw new Error('no terminal')
    return { input: stdin, write: (text: string) => host.stdout.write(text) }
  }

  running.set(pid, () => exit(137))
  setImmediate(async () => {
    try {
      await utility({ ...host, stdin, killed: killed.signal, exit, openTerminal })
    } catch (error) {
      if (running.has(pid)) host.stderr.write(`${(error as Error).stack}\n`, () => exit(1))
    }
  })
  return pid
}

function subscribe<T>(events: EventEmitter, name: string, listener: (value: T) => void) {
  events.on(name, listener)
  return { dispose: () => events.off(name, listener) }
}
