import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import type { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import { isatty } from 'node:tty'
import { atExit } from '../at-exit.js'
import { setAwakeTimeout } from '../awake-time.js'
import { killGroup } from '../process-identity.js'
import { spawnWithoutTerminals } from './descriptors.js'

export interface ShellOptions {
  /** Added to lockstep's environment, which lacks the variables that secrets come from. */
  readonly variables?: NodeJS.ProcessEnv
  readonly input?: string | Uint8Array
  /** Returns the output, and kills a command that prints more than this. */
  readonly maxBytes?: number
  /** Shows the output on stderr. Without this or `maxBytes`, it's discarded. */
  readonly showOutput?: boolean
  /** Shows that output in another place. Don't combine it with `mayPrompt`. */
  readonly show?: (output: Uint8Array) => void
  /** If lockstep has a terminal, the command can prompt on it and gets its Ctrl-C. */
  readonly mayPrompt?: boolean
  readonly timeoutMs?: number
  /** Kills the command. */
  readonly signal?: AbortSignal
}

interface ShellResult {
  /** Null after success. Otherwise it continues "the command …", and never has its output. */
  readonly error: string | null
  readonly stdout: Buffer
  /** Only the last part. Tools print secrets here if a debug switch is on. */
  readonly stderr: string
}

/** How long output may still arrive after the command has exited. */
const LAST_OUTPUT_MS = 100
const STDERR_LENGTH = 4096

const SHELL_EXITS: Readonly<Record<number, string>> = {
  126: ' (not executable)',
  127: ' (not found)',
}

/**
 * Runs a command of the operator with `/bin/sh -c`, until the shell exits. An application that it
 * starts in the background keeps running, also after lockstep has ended.
 */
export const runShell = async (command: string, options: ShellOptions): Promise<ShellResult> => {
  const { input = '', maxBytes = 0, showOutput, show = showOnStderr, timeoutMs, signal } = options
  const child = start(command, options)
  const chunks: Buffer[] = []
  let bytes = 0
  let stderr = ''
  let isLineOpen = false
  let killedFor: string | null = null
  const kill = (reason: string) => {
    if (child.exitCode !== null) return
    killedFor ??= reason
    if (child.pid !== undefined && child.signalCode === null) killGroup(child.pid)
  }
  const cancel = () => kill('was canceled')
  signal?.addEventListener('abort', cancel)
  // If lockstep exits first, nothing else would end a command that only fetches, and hangs.
  const onlyFetches = input === '' && options.maxBytes !== undefined
  const cancelCleanup = onlyFetches ? atExit(cancel) : undefined
  const cancelTimeout =
    timeoutMs && setAwakeTimeout(() => kill(`didn't end within ${timeoutMs / 1000} s`), timeoutMs)

  // A command doesn't have to read its input.
  child.stdin?.on('error', () => undefined).end(input)
  child.stdout?.on('data', (chunk: Buffer) => {
    if (showOutput) {
      isLineOpen = !chunk.toString().endsWith('\n')
      return show(chunk)
    }
    bytes += chunk.length
    if (bytes <= maxBytes) return void chunks.push(chunk)
    killedFor ??= `printed more than ${maxBytes / 1024} KiB`
    kill(killedFor)
  })
  child.stderr?.on('data', (chunk: Buffer) => {
    stderr = `${stderr}${chunk}`.slice(-STDERR_LENGTH)
  })

  const error = await once(child, 'exit').then(
    formatExit,
    ({ code }) => `couldn't be started (${code})`,
  )
  if (cancelTimeout) cancelTimeout()
  signal?.removeEventListener('abort', cancel)
  cancelCleanup?.()
  await Promise.all([child.stdout, child.stderr].map((pipe) => pipe && release(pipe)))
  if (isLineOpen) show(Buffer.from('\n'))
  if (showOutput && child.stdout === null) endLineOnTerminal()
  return { error: killedFor ?? error, stdout: Buffer.concat(chunks), stderr }
}

const ignore = (): void => undefined

/**
 * Ignores a closed terminal or pipe, as `console` does. Its error would otherwise end a program
 * that uses the library in the middle of a rotation.
 */
const showOnStderr = (output: string | Uint8Array): void => {
  const { stderr } = process
  stderr.write(output, (error) => {
    // Another listener may not be enough: that of `pipe` throws unless one is left.
    if (error && !stderr.listeners('error').includes(ignore)) stderr.once('error', ignore)
  })
}

/**
 * Output that went straight to the terminal may have ended within a line. A line's width of spaces
 * wraps only in that case, so the cursor ends at the start of an empty line either way.
 */
const endLineOnTerminal = (): void => {
  showOnStderr(`${' '.repeat(process.stderr.columns)}\r`)
}

const start = (
  command: string,
  { variables, maxBytes, showOutput, mayPrompt }: ShellOptions,
): ChildProcess => {
  const onTerminal = mayPrompt === true && isatty(2)
  // An application that inherited lockstep's own pipe would keep its reader, such as cron or tee,
  // waiting.
  const shown = onTerminal ? 2 : 'pipe'
  const captured = maxBytes === undefined ? 'ignore' : 'pipe'
  // As with nohup: if lockstep leads the terminal's session, its exit sends SIGHUP to all that it
  // started.
  const script = `${onTerminal ? "trap '' HUP; " : ''}exec /bin/sh -c "$0"${showOutput ? ' 2>&1' : ''}`
  return spawnWithoutTerminals(
    '/bin/sh',
    ['-c', script, command],
    ['pipe', showOutput ? shown : captured, captured],
    {
      env: { ...process.env, ...variables },
      detached: !onTerminal,
    },
  )
}

const formatExit = ([code, signal]: unknown[]): string | null => {
  if (code === 0) return null
  return code === null
    ? `was killed by ${signal}`
    : `exited with code ${code}${SHELL_EXITS[Number(code)] ?? ''}`
}

/**
 * Reads the last output. If an application has inherited the pipe, `cat` takes over, or SIGPIPE
 * would kill it.
 */
const release = async (pipe: Readable): Promise<void> => {
  const ended = finished(pipe, { writable: false }).catch(() => undefined)
  // After the timer, the event loop polls the pipe once more, however busy the host is.
  await Promise.race([ended, sleep(LAST_OUTPUT_MS).then(() => setImmediate())])
  if (pipe.readableEnded || pipe.destroyed) return
  spawnWithoutTerminals('/bin/cat', [], [pipe, 'ignore', 'ignore'], {
    detached: true,
    cwd: '/',
    env: {},
  })
    .on('error', () => undefined)
    .unref()
  pipe.destroy()
}
