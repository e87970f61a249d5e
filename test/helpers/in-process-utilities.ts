import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { PassThrough, Writable } from 'node:stream'
import type { ReadStream } from 'node:tty'
import type { IPty } from '@lydell/node-pty'
import { run as cloudhsmCli } from '../../src/simulator/cloudhsm-cli/run.js'
import { run as managementUtility } from '../../src/simulator/cmu/run.js'
import type { Host } from '../../src/simulator/utility/host.js'

// An import would freeze the exports before they are replaced.
const require = createRequire(import.meta.url)

interface PlayedOptions {
  readonly env: Environment
  readonly cwd: string
}

type Environment = Readonly<Record<string, string | undefined>>
type Program = (host: Host, args: readonly string[]) => Promise<void>

const PROGRAMS: Readonly<Record<string, Program>> = {
  cmu: managementUtility,
  'cloudhsm-cli': cloudhsmCli,
}

/** No process has such a number: Linux counts to 2²². */
let lastPid = 2 ** 23

/** Those that run, by the number they take for that of their process, and what ends each. */
const playing = new Map<number, () => void>()

/** The program that a wrapper of the simulator starts, with the settings it passes; null for any other file. */
const behind = (file: string): ((host: Host, args: readonly string[]) => Promise<void>) | null => {
  if (!/\/(?:cloudhsm_mgmt_util|cloudhsm-cli)$/.test(file)) return null
  const [, name = '', settings] =
    /\/simulator\/([\w-]+)\/main\.js' '([^']+)' "\$@"\n$/.exec(readFileSync(file, 'utf8')) ?? []
  const program = PROGRAMS[name]
  return program === undefined || settings === undefined ? null : (host, args) => program(host, [settings, ...args])
}

/** A stream that calls `print`. */
const output = (print: (text: string) => void): Writable =>
  new Writable({
    decodeStrings: false,
    write: (text: string | Buffer, _, done) => {
      print(String(text))
      done()
    },
  })

/** Lets a program run. @returns the number of its process, as it seems */
const play = (
  program: Program,
  args: readonly string[],
  streams: Pick<Host, 'cwd' | 'stdout' | 'stderr'> & { readonly env: Environment; readonly input: PassThrough },
  isTerminal: boolean,
  onEnd: (exitCode: number) => void,
): number => {
  const { cwd, env, input, stdout, stderr } = streams
  lastPid += 1
  const pid = lastPid
  const killed = new AbortController()
  const exit = (exitCode: number) => {
    if (!playing.delete(pid)) return
    killed.abort()
    input.destroy()
    setImmediate(onEnd, exitCode)
  }
  playing.set(pid, () => exit(137))
  const stdin = Object.assign(input, { isTTY: isTerminal, setRawMode: () => input }) as unknown as ReadStream
  const openTerminal = () => {
    if (!isTerminal) throw new Error('no terminal')
    return { input: stdin, write: (text: string) => stdout.write(text) }
  }
  // After the caller has added its listeners.
  setImmediate(async () => {
    try {
      await program({ cwd, env, stdin, stdout, stderr, killed: killed.signal, exit, openTerminal }, args)
    } catch (error) {
      if (playing.has(pid)) stderr.write(`${(error as Error).stack}\n`, () => exit(1))
    }
  })
  return pid
}

export type PlayedTerminal = Pick<IPty, 'pid' | 'write' | 'onData' | 'onExit' | 'kill'>

/**
 * A utility of the simulator in this process, which takes itself for a program in a terminal: a start of Node takes longer
 * than most conversations.
 * @param file as the ready line of the simulator names it
 * @returns null where it is another program
 */
export const playInTerminal = (
  file: string,
  args: readonly string[],
  env: Environment,
  cwd = process.cwd(),
): PlayedTerminal | null => {
  const program = behind(file)
  if (program === null) return null
  const events = new EventEmitter()
  const input = new PassThrough()
  const screen = output((text) => events.emit('data', text.replaceAll('\n', '\r\n')))
  const end = (exitCode: number) => events.emit('exit', { exitCode })
  const pid = play(program, args, { cwd, env, input, stdout: screen, stderr: screen }, true, end)
  const on =
    <T>(name: string) =>
    (listener: (told: T) => void) => {
      events.on(name, listener)
      return { dispose: () => events.off(name, listener) }
    }
  return {
    pid,
    write: (text) => input.write(text),
    kill: () => playing.get(pid)?.(),
    onData: on<string>('data'),
    onExit: on('exit'),
  }
}

/** The same, but another program really runs in a terminal. */
export const inTerminal = (file: string, args: readonly string[], env: Environment): PlayedTerminal =>
  playInTerminal(file, args, env) ?? require('@lydell/node-pty').spawn(file, args, { cols: 240, rows: 50, env })

/** A program without a terminal. */
export interface PlayedProgram {
  readonly pid: number
  readonly stdin: PassThrough
  readonly stdout: PassThrough
  readonly stderr: PassThrough
  /** Tells `close` as a child process does. */
  readonly events: EventEmitter
}

/** The same without a terminal. */
export const playWithPipes = (file: string, args: readonly string[], env: Environment): PlayedProgram | null => {
  const program = behind(file)
  if (program === null) return null
  const events = new EventEmitter()
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()]
  const pid = play(program, args, { cwd: process.cwd(), env, input: stdin, stdout, stderr }, false, (exitCode) => {
    stdout.end()
    stderr.end()
    setImmediate(() => events.emit('close', exitCode, null))
  })
  return { pid, stdin, stdout, stderr, events }
}

/**
 * From now on the utilities of simulators are played in this process where the product starts them; to be called before the
 * product is loaded.
 * @returns what ends that
 */
export const playUtilities = (): (() => void) => {
  const pty = require('@lydell/node-pty')
  const { spawn: spawnInTerminal } = pty
  pty.spawn = (shell: string, words: readonly string[], options: PlayedOptions) => {
    // -c, a script that runs what follows, and that.
    const [, , file = '', ...args] = words
    return playInTerminal(file, args, options.env, options.cwd) ?? spawnInTerminal(shell, words, options)
  }
  const kill = process.kill.bind(process)
  process.kill = (pid, signal) => {
    const end = playing.get(Math.abs(pid))
    if (end === undefined) return kill(pid, signal)
    if (signal !== 0) end()
    return true
  }
  return () => {
    endPlayed()
    Object.assign(pty, { spawn: spawnInTerminal })
    Object.assign(process, { kill })
  }
}

/** As when the terminals they run in are closed. */
export const endPlayed = (): void => {
  for (const end of playing.values()) end()
}
