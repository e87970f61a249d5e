import { spawn } from 'node:child_process'
import { access, constants as modes, stat } from 'node:fs/promises'
import { constants } from 'node:os'
import type { UtilityName } from '../../clusters/utility.js'
import { type OperatorError, refusal } from '../../common/errors.js'
import { LOCATIONS } from '../installed-config.js'

/** An executable file, and the whole environment that it gets. */
export interface Program {
  readonly path: string
  readonly env: Readonly<Record<string, string>>
}

export interface Exit {
  /** 128 plus its number for a signal. */
  readonly exitCode: number
  readonly output: string
}

/** Enough to run, and nothing that could hold a password. */
const PASSED_ON = ['PATH', 'HOME', 'USER', 'LOGNAME', 'LANG', 'LC_ALL', 'LC_CTYPE', 'TZ', 'LD_LIBRARY_PATH', 'TMPDIR']

const HELP_MS = 30_000
const MAX_HELP_LENGTH = 1024 * 1024

/** The exit codes of a shell and a loader that can't start a program. */
const NOT_STARTED = [126, 127]
const { SIGILL, SIGABRT, SIGBUS, SIGFPE, SIGSEGV } = constants.signals
const CRASHED = [SIGILL, SIGABRT, SIGBUS, SIGFPE, SIGSEGV].map((signal) => 128 + signal)
/** A shell reads a file that isn't a program as a script, and reports a syntax error. */
const SYSTEM_ERRORS =
  /error while loading shared libraries|version `[^']*' not found|exec format error|\d: syntax error/i

/** @throws {OperatorError} `UTILITY_NOT_FOUND`, `UTILITY_NOT_EXECUTABLE` */
export const findProgram = async (utility: UtilityName, ownEnv: NodeJS.ProcessEnv): Promise<Program> => {
  const { program, programVariable } = LOCATIONS[utility]
  const path = ownEnv[programVariable] || program
  const hint = `set ${programVariable} to the program, which AWS installs as ${program}`
  const stats = await stat(path).catch(() => null)
  if (stats === null) throw refusal('UTILITY_NOT_FOUND', `can't find ${path}`, [hint])
  if (!stats.isFile()) throw refusal('UTILITY_NOT_EXECUTABLE', `${path} isn't a file`, [hint])
  await access(path, modes.X_OK).catch(() => {
    throw refusal('UTILITY_NOT_EXECUTABLE', `${path} isn't executable`, [`chmod +x ${path}`, hint])
  })
  const env: Record<string, string> = { TERM: 'dumb' }
  for (const name of PASSED_ON) if (ownEnv[name] !== undefined) env[name] = ownEnv[name]
  return { path, env }
}

/** Runs a program without input, for its version or its help. */
export const askProgram = ({ path, env }: Program, args: readonly string[]): Promise<Exit> =>
  new Promise((resolve) => {
    // Detached, because Ctrl-C would cut off its help, which would then seem to lack an option.
    const child = spawn(path, args, { env, stdio: ['ignore', 'pipe', 'pipe'], detached: true })
    const printed = { stdout: '', stderr: '' }
    for (const stream of ['stdout', 'stderr'] as const) {
      child[stream].setEncoding('utf8').on('data', (piece: string) => {
        if (printed[stream].length < MAX_HELP_LENGTH) printed[stream] += piece
      })
    }
    const end = (exitCode: number) => {
      clearTimeout(timer)
      resolve({ exitCode, output: `${printed.stdout}\n${printed.stderr}\n` })
    }
    const timer = setTimeout(() => {
      if (child.pid !== undefined) killGroup(child.pid)
      end(0)
    }, HELP_MS)
    child.on('error', () => end(126))
    child.on('close', (code, signal) => end(code ?? 128 + constants.signals[signal ?? 'SIGKILL']))
  })

/** Kills a process with its group, or alone if it doesn't lead one yet. */
export const killGroup = (pid: number): void => {
  for (const target of [-pid, pid]) {
    try {
      process.kill(target, 'SIGKILL')
      return
    } catch {
      // There is no such group or process.
    }
  }
}

/** The error for a program that this host can't run, so that no HSM is blamed. Null if it ended for another reason. */
export const cannotRun = (path: string, { exitCode, output }: Exit): OperatorError | null => {
  const isCrash = CRASHED.includes(exitCode)
  if (!NOT_STARTED.includes(exitCode) && !isCrash && !SYSTEM_ERRORS.test(output)) return null
  const lines = output.split('\n').flatMap((line) => line.trim() || [])
  const reason = [...lines.slice(-3), isCrash ? 'it crashed' : `exit ${exitCode}`].join(' | ')
  return refusal('UTILITY_CANNOT_RUN', `${path} can't run on this host: ${reason}`, [
    `ldd ${path}   shows which libraries it lacks`,
    'install the package that AWS offers for this system and processor',
  ])
}
