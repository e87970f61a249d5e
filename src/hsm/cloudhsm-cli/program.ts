import { LockstepError } from '../../common/errors.js'
import { cannotRun, findProgram, noAnswer, type ProgramRun, probe } from '../process/program.js'
import type { Program, Recorder } from '../process/terminal.js'
import { withoutLog } from './log.js'

export interface CliProgram extends Program {
  /** For example `5.17.1`. Null if the program doesn't print one; then every feature is tried. */
  readonly version: string | null
}

/** Source: AWS CloudHSM User Guide, `client-version-previous`. */
const SINCE = {
  '--cluster-id': '5.12.0',
  'user replicate': '5.15.0',
  // Earlier versions crash if there are three tokens or more.
  'quorum token-sign list': '5.16.2',
} as const

/**
 * A wrapper's banner may have other versions. CloudHSM CLI is part of Client SDK 5, so it has no
 * lower one.
 */
const VERSION = /(?:^|cloudhsm[^\d\n]{0,80})([5-9]\.\d{1,4}\.\d{1,4})(?![\d.])/gim

/**
 * Reads the program's version. It connects to no HSM for that.
 * @throws {LockstepError} those of `findProgram` and `probe`; `UTILITY_CANNOT_RUN`,
 *   `UTILITY_NO_ANSWER`, `CLI_TOO_OLD`
 */
export const inspectCli = async (
  env: NodeJS.ProcessEnv,
  timeoutMs: number,
  transcript?: Recorder,
): Promise<CliProgram> => {
  const program = { ...(await findProgram('cloudhsm-cli', env)), transcript }
  const run = (option: string) => probe(program, [option], { timeoutMs, withoutLog })
  const version = versionOf(await run('--version'))
  if (version === null) requireHelp(await run('--help'))
  const tooOld = tooOldFor({ ...program, version }, '--cluster-id')
  if (tooOld !== null) throw tooOld
  return { ...program, version }
}

/** AWS doesn't document `--version`, so a program that rejects it may still work. */
const versionOf = (run: ProgramRun): string | null => {
  if (run.exitCode === null || cannotRun(run) !== null) throw noAnswer(run)
  return run.exitCode === 0 ? ([...run.output.matchAll(VERSION)].at(-1)?.[1] ?? null) : null
}

/** Without a version, only the help shows that a wrapper has started the program. */
const requireHelp = (run: ProgramRun): void => {
  if (run.exitCode !== 0 || !/\binteractive\b|--config\b/.test(run.output)) throw noAnswer(run)
}

/** Argument parsers usually exit with this code. But so do shells, and a wrapper may change it. */
export const USAGE_ERROR = 2
/** A wrapper may print its command line, so the option's name alone says nothing. */
const UNKNOWN_CONFIG =
  /^(?=.*--config\b).*(?:argument|option|flag|unknown|invalid|expected|recogni|support)/im

/** Whether a start with `--config` ended because the program doesn't take that option there. */
export const rejectsConfig = (run: ProgramRun): boolean =>
  run.exitCode !== null && cannotRun(run) === null && UNKNOWN_CONFIG.test(run.output)

/** `CLI_TOO_OLD` if the program is known to lack a feature, otherwise null. */
export const tooOldFor = (
  { path, version }: Pick<CliProgram, 'path' | 'version'>,
  feature: keyof typeof SINCE,
): LockstepError | null => {
  const since = SINCE[feature]
  if (version === null || version.localeCompare(since, 'en', { numeric: true }) >= 0) return null
  return new LockstepError({ code: 'CLI_TOO_OLD', path, version, feature, since })
}
