import { access, constants as modes, stat } from 'node:fs/promises'
import { constants } from 'node:os'
import { basename, resolve } from 'node:path'
import type { UtilityName } from '../../clusters/choose-utility.js'
import { LockstepError } from '../../common/errors.js'
import type { ProgramEnd } from '../../common/problems/hsm.js'
import { LOCATIONS, programPath } from '../installed-config.js'
import { linesOf, type Syntax } from './output.js'
import { SessionFolder } from './session-folder.js'
import { type Program, startInTerminal } from './terminal.js'
import { TerminalDriver } from './terminal-driver.js'

/** What a program did after it was started. */
export interface ProgramRun {
  readonly path: string
  readonly args: readonly string[]
  /** Null while it runs. */
  readonly exitCode: number | null
  readonly output: string
  /** It waits for the answer to a wrapper's question. */
  readonly isAsking: boolean
}

/** Enough to run, and nothing that could hold a password. */
const PASSED_ON = [
  'PATH',
  'HOME',
  'USER',
  'LOGNAME',
  'LANG',
  'LC_ALL',
  'LC_CTYPE',
  'TZ',
  'LD_LIBRARY_PATH',
  'TMPDIR',
]

/** Printing a version or a help text needs no HSM. */
const PROBE_SILENCE_MS = 15_000
const SHOWN_LINES = 6

/** The exit codes of a shell and a loader that can't start a program. */
const NOT_STARTED = [126, 127]
const { SIGILL, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS } = constants.signals
const CRASHED = [SIGILL, SIGABRT, SIGBUS, SIGFPE, SIGSEGV].map((signal) => 128 + signal)
/** A shell reads a file that isn't a program as a script, and reports a syntax error. */
const SYSTEM_ERRORS =
  /error while loading shared libraries|version `[^'`]*' not found|exec format error|\d: syntax error/i

/** @throws {LockstepError} `UTILITY_NOT_FOUND`, `UTILITY_NOT_EXECUTABLE` */
export const findProgram = async (
  utility: UtilityName,
  ownEnv: NodeJS.ProcessEnv,
): Promise<Program> => {
  const { program, programVariable } = LOCATIONS[utility]
  // Sessions run in another folder.
  const path = resolve(programPath(utility, ownEnv))
  const setBy = { variable: programVariable, program: basename(program) }
  const notExecutable = (reason: 'hidden' | 'no-file' | 'mode' | 'forbidden') =>
    new LockstepError({ code: 'UTILITY_NOT_EXECUTABLE', reason, path, setBy })
  const stats = await stat(path).catch(({ code }: NodeJS.ErrnoException) => {
    if (code === 'EACCES') throw notExecutable('hidden')
    throw new LockstepError({ code: 'UTILITY_NOT_FOUND', path, setBy })
  })
  if (!stats.isFile()) throw notExecutable('no-file')
  await access(path, modes.X_OK).catch(() => {
    throw notExecutable(stats.mode & 0o111 ? 'forbidden' : 'mode')
  })
  const env: Record<string, string> = { TERM: 'dumb' }
  for (const name of PASSED_ON) if (ownEnv[name] !== undefined) env[name] = ownEnv[name]
  return { path, env }
}

export const runOf = <Name extends string>(
  { path }: Program,
  args: readonly string[],
  driver: TerminalDriver<Name>,
): ProgramRun => ({
  path,
  args,
  exitCode: driver.exitCode,
  output: driver.lastOutput(),
  isAsking: driver.isAsking,
})

/**
 * Runs a program for its version or its help, and kills it if it doesn't end. It gets a terminal
 * and a folder as in a session, because wrappers such as `docker run -it` and `sudo` behave
 * differently without them.
 * @throws {LockstepError} `TEMP_UNWRITABLE`
 */
export const probe = async (
  program: Program,
  args: readonly string[],
  { timeoutMs, withoutLog }: { timeoutMs: number } & Required<Pick<Syntax<never>, 'withoutLog'>>,
): Promise<ProgramRun> => {
  const folder = new SessionFolder()
  const terminal = startInTerminal(program, { args, cwd: folder.path, ignoredSignals: [] })
  const driver = new TerminalDriver<never>(terminal, { findPrompt: () => null, withoutLog })
  const limits = { silenceMs: Math.min(PROBE_SILENCE_MS, timeoutMs), replyMs: timeoutMs }
  // There is no prompt to expect, so this fails when the program ends or a limit is reached.
  await driver.expect([], limits).catch(() => undefined)
  const run = runOf(program, args, driver)
  await driver.close(null, 0)
  folder.remove()
  return run
}

/**
 * The error for a program that this host can't run, so that no HSM is blamed. Null if it ended for
 * another reason.
 */
export const cannotRun = (run: ProgramRun): LockstepError | null => {
  const { path, exitCode, output } = run
  if (exitCode === null || exitCode === 0) return null
  if (![...NOT_STARTED, ...CRASHED].includes(exitCode) && !SYSTEM_ERRORS.test(output)) return null
  const [, binary = path] = /^(\/.+?): error while loading/m.exec(output) ?? []
  return new LockstepError({
    code: 'UTILITY_CANNOT_RUN',
    reason: 'host',
    end: endOf(run),
    lacksLibraries: /shared libraries/.test(output) ? binary : null,
  })
}

/**
 * The error for a program that didn't print its version or its help. That says nothing about what
 * it supports.
 */
export const noAnswer = (run: ProgramRun): LockstepError =>
  cannotRun(run) ??
  new LockstepError({ code: 'UTILITY_NO_ANSWER', reason: 'probe', end: endOf(run) })

/**
 * The error for a session that never reached AWS's utility, so that no HSM is blamed. Null if it
 * may have.
 * @param ownOutput what only the utility itself prints
 * @param isOverdue the utility would have printed something by now
 */
export const noSession = (
  run: ProgramRun,
  ownOutput: RegExp,
  isOverdue = false,
): LockstepError | null => {
  const { exitCode, output, isAsking } = run
  const wasKilled = exitCode !== null && exitCode > 128 && exitCode <= 128 + SIGSYS
  if (ownOutput.test(output) || wasKilled || (exitCode === null && !isAsking && !isOverdue))
    return null
  return (
    cannotRun(run) ??
    new LockstepError({ code: 'UTILITY_NO_ANSWER', reason: 'session', end: endOf(run) })
  )
}

const endOf = (run: ProgramRun): ProgramEnd => {
  const { path, args, exitCode, output } = run
  const lines = linesOf(output)
    .slice(-SHOWN_LINES)
    .map((line) => line.slice(0, 200))
  return { path, args, ending: endingOf(run), exitCode, lines }
}

const endingOf = ({ exitCode, isAsking }: ProgramRun): ProgramEnd['ending'] => {
  if (exitCode === null) return isAsking ? 'asking' : 'overdue'
  return CRASHED.includes(exitCode) ? 'crashed' : 'exited'
}
