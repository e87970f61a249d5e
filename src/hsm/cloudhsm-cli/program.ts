import { LockstepError } from '../../common/errors.js'
import { cannotRun, findProgram, noAnswer, type ProgramRun, probe } from '../process/program.js'
import type { Program } from '../process/terminal.js'
import type { Transcript } from '../transcript/transcript.js'
import { withoutLog } from './log.js'

export interface CliProgram extends Program {
  /** For example `5.17.1`. Null if the program doesn't print one; then every feature is tried. */
  readonly version: string | null
  /**
   * Where it takes `--config FILE`. Null if its help doesn't list that, so that it reads a fixed
   * file.
   */
  readonly configOption: 'after-interactive' | 'before-interactive' | null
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

type Probe = (...args: string[]) => Promise<ProgramRun>

/**
 * Reads the program's version and options. It connects to no HSM for that.
 * @throws {LockstepError} those of `findProgram` and `probe`; `UTILITY_CANNOT_RUN`,
 *   `UTILITY_NO_ANSWER`, `CLI_TOO_OLD`
 */
export const inspectCli = async (
  env: NodeJS.ProcessEnv,
  timeoutMs: number,
  transcript?: Transcript,
): Promise<CliProgram> => {
  const program = { ...(await findProgram('cloudhsm-cli', env)), transcript }
  const run: Probe = (...args) => probe(program, args, { timeoutMs, withoutLog })
  const [versionRun, modeHelp] = await Promise.all([run('--version'), run('interactive', '--help')])
  const version = versionOf(versionRun)
  const tooOld = tooOldFor({ ...program, version }, '--cluster-id')
  if (tooOld !== null) throw tooOld
  return { ...program, version, configOption: await configOptionOf(modeHelp, run) }
}

/** AWS doesn't document `--version`, so a program that rejects it may still work. */
const versionOf = (run: ProgramRun): string | null => {
  if (run.exitCode === null || cannotRun(run) !== null) throw noAnswer(run)
  return run.exitCode === 0 ? ([...run.output.matchAll(VERSION)].at(-1)?.[1] ?? null) : null
}

/** The option counts as missing only if both help texts were seen without it. */
const configOptionOf = async (
  modeHelp: ProgramRun,
  run: Probe,
): Promise<CliProgram['configOption']> => {
  if (listsConfig(modeHelp)) return 'after-interactive'
  if (modeHelp.exitCode === null) throw noAnswer(modeHelp)
  const mainHelp = await run('--help')
  if (listsConfig(mainHelp)) return 'before-interactive'
  const unanswered = [mainHelp, modeHelp].find((help) => !isHelp(help))
  if (unanswered !== undefined) throw noAnswer(unanswered)
  return null
}

const listsConfig = ({ exitCode, output }: ProgramRun): boolean =>
  exitCode === 0 && /(?:^|[\s[])--config(?![\w-])/.test(output)

const isHelp = ({ exitCode, output }: ProgramRun): boolean =>
  exitCode === 0 && /\busage:/i.test(output) && /\sinteractive\b/.test(output)

/** `CLI_TOO_OLD` if the program is known to lack a feature, otherwise null. */
export const tooOldFor = (
  { path, version }: Pick<CliProgram, 'path' | 'version'>,
  feature: keyof typeof SINCE,
): LockstepError | null => {
  const since = SINCE[feature]
  if (version === null || version.localeCompare(since, 'en', { numeric: true }) >= 0) return null
  return new LockstepError({ code: 'CLI_TOO_OLD', path, version, feature, since })
}
