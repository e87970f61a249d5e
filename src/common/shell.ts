import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import type { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import { errnoOf } from './files.js'
import { Secret } from './secret.js'

/**
 * The file descriptors of the utilities' terminals. node-pty doesn't close them on exec, so an
 * application that a hook starts could type into an admin's session. A stale number does no harm.
 */
export const terminalDescriptors = new Set<number>()

/** How long output may still arrive after a command has exited. */
const LAST_OUTPUT_MS = 100

/** How one of the operator's commands is run. */
export interface ShellOptions {
  /** Additions to lockstep's environment. An undefined value removes a variable. */
  readonly variables?: NodeJS.ProcessEnv
  readonly cwd?: string | undefined
  readonly input?: Secret | Uint8Array
  /** Whether stdout and stderr are copied to lockstep's stderr. Otherwise nothing is shown. */
  readonly showOutput?: boolean
  /** The shell gets SIGTERM when this aborts. */
  readonly signal?: AbortSignal
}

/** How a command has ended. */
export interface ShellResult {
  /** The error continues "the command …", and never quotes output. It's null after success. */
  readonly error: string | null
  /** The output is empty with `showOutput`. */
  readonly stdout: Buffer
}

/**
 * Runs a command with `/bin/sh -c`, until the shell exits. An application that it starts in the
 * background keeps running, also after lockstep has ended. The package execa would wait until that
 * application closes its output.
 */
export async function runShell(command: string, options: ShellOptions): Promise<ShellResult> {
  const { variables, cwd, input, showOutput, signal } = options
  // As with nohup: if lockstep leads its terminal's session, its exit sends SIGHUP to all children.
  const script = `trap '' HUP; exec /bin/sh -c "$0" 2>${showOutput ? '&1' : '/dev/null'}`
  // An application that inherited lockstep's own stderr would keep cron or tee waiting.
  const child = spawnWithoutTerminals('/bin/sh', ['-c', script, command], ['pipe', 'pipe'], {
    env: { ...process.env, ...variables },
    cwd,
    signal,
  })
  // A command doesn't have to read its input.
  child.stdin?.on('error', () => undefined).end(input instanceof Secret ? input.reveal() : input)
  const chunks: Buffer[] = []
  let isLineOpen = false
  child.stdout?.on('data', (chunk: Buffer) => {
    isLineOpen = !chunk.toString().endsWith('\n')
    if (showOutput) process.stderr.write(chunk)
    else chunks.push(chunk)
  })
  const error = await waitForExit(child)
  if (child.stdout) await releasePipe(child.stdout)
  if (showOutput && isLineOpen) process.stderr.write('\n')
  return { error, stdout: Buffer.concat(chunks) }
}

async function waitForExit(child: ChildProcess): Promise<string | null> {
  try {
    const [code, signal] = await once(child, 'exit')
    if (code === 0) return null
    return code === null ? `was killed by ${signal}` : `exited with code ${code}`
  } catch (error) {
    return child.killed ? 'was stopped' : `couldn't be started (${errnoOf(error)})`
  }
}

/** Reads the last output. If an application has the pipe, `cat` reads on, or SIGPIPE would kill it. */
async function releasePipe(pipe: Readable): Promise<void> {
  const ended = finished(pipe, { writable: false }).catch(() => undefined)
  // After the timer, the event loop polls the pipe once more, however busy the host is.
  await Promise.race([ended, sleep(LAST_OUTPUT_MS).then(() => setImmediate())])
  if (pipe.readableEnded || pipe.destroyed) return
  spawnWithoutTerminals('/bin/cat', [], [pipe], { detached: true, cwd: '/', env: {} })
    .on('error', () => undefined)
    .unref()
  pipe.destroy()
}

/** Node can't close a descriptor for a child, so the child gets /dev/null in its place. */
function spawnWithoutTerminals(
  program: string,
  args: readonly string[],
  streams: readonly ('pipe' | Readable)[],
  options: SpawnOptions,
): ChildProcess {
  const nothing = openSync('/dev/null', 'r')
  const stdio = Array.from(
    { length: Math.max(2, ...terminalDescriptors) + 1 },
    (_, fd) => streams[fd] ?? (terminalDescriptors.has(fd) ? nothing : 'ignore'),
  )
  try {
    return spawn(program, args, { ...options, stdio })
  } finally {
    closeSync(nothing)
  }
}
