// Finds out which version of CloudHSM CLI is installed, and which features it has.
import { LockstepError } from '../../core/errors/errors.js'
import type { ClientOptions } from '../api/hsm-client.js'
import { findProgram, notStartedError, type Program, startProgram } from '../common/program.js'
import { SessionFolder } from '../common/session-folder.js'
import type { TerminalDriver } from '../pty/terminal-driver.js'
import { withoutLog } from './log.js'

/** A CloudHSM CLI that `inspectCli` has run successfully. */
export interface CliProgram extends Program {
  /**
   * The version, such as `5.17.1`. It's null if the program prints none, and lockstep then assumes
   * that every feature works.
   */
  readonly version: string | null
}

/**
 * The first version in which each feature works.
 * Source: AWS CloudHSM User Guide, `client-version-previous`.
 */
const MINIMUM_VERSIONS = {
  '--cluster-id': '5.12.0',
  'user replicate': '5.15.0',
  // Earlier versions crash if there are three tokens or more.
  'quorum token-sign list': '5.16.2',
} as const

/**
 * CloudHSM CLI's version in the output of `--version`. A wrapper's banner may show other version
 * numbers. Those below 5 are ruled out, because CloudHSM CLI is part of Client SDK 5.
 */
const VERSION = /(?:^|cloudhsm[^\d\n]{0,80})([5-9]\.\d{1,4}\.\d{1,4})(?![\d.])/gim

/**
 * How long `--version` and `--help` may be silent. It's shorter than the default response timeout,
 * because they need no HSM.
 */
const VERSION_SILENCE_MS = 15_000

/**
 * Finds CloudHSM CLI, reads its version and checks that it's new enough, without contacting an HSM.
 * The program gets a terminal and a folder as in a session, because wrappers such as
 * `docker run -it` and `sudo` behave differently without them.
 * @throws {LockstepError} `UTILITY_FAILED`, `FILE_UNUSABLE`
 */
export async function inspectCli(options: ClientOptions, timeoutMs: number): Promise<CliProgram> {
  const executable = await findProgram(options)
  // AWS doesn't document --version. If it prints no version, --help confirms that the path really
  // starts CloudHSM CLI, which a wrapper may fail to do.
  const output = await runToEnd(executable, '--version', timeoutMs)
  const version = [...output.matchAll(VERSION)].at(-1)?.[1] ?? null
  if (version === null)
    await runToEnd(executable, '--help', timeoutMs, /\binteractive\b|--config\b/)
  const program = { ...executable, version }
  const versionError = findVersionError(program, '--cluster-id')
  if (versionError !== null) throw versionError
  return program
}

/**
 * Runs the program with one option and returns its output, or '' if the exit code isn't 0.
 * @throws {LockstepError} `UTILITY_FAILED` if the program doesn't end, or that result doesn't match
 *   `expected`
 */
async function runToEnd(
  program: Program,
  option: string,
  timeoutMs: number,
  expected = /^/,
): Promise<string> {
  const folder = new SessionFolder()
  const syntax = { findPrompt: () => null, withoutLog }
  const driver = startProgram(program, syntax, {
    args: [option],
    cwd: folder.path,
    ignoredSignals: ['INT', 'TERM'],
  })
  try {
    // There is no prompt to expect, so this fails when the program ends or a limit is reached.
    await driver
      .expect([], { silenceMs: VERSION_SILENCE_MS, replyMs: timeoutMs })
      .catch(() => undefined)
    const output = driver.exitCode === 0 ? driver.lastOutput() : ''
    if (!driver.hasEnded || !expected.test(output)) throw notStartedError(program, driver)
    return output
  } finally {
    await driver.close(null, 0)
    folder.remove()
  }
}

/**
 * The usual exit code for an unknown option. A wrapper may change the code, so `rejectsConfig`
 * checks the output too.
 */
const USAGE_ERROR = 2
/**
 * A line that complains about `--config`. The option's name alone isn't enough, because a wrapper
 * may print its command line.
 */
const UNKNOWN_CONFIG =
  /^(?=.*--config\b).*(?:argument|option|flag|unknown|invalid|expected|recogni|support)/im

/** Tells whether the program ended because it doesn't accept `--config` in the position tried. */
export function rejectsConfig<Name extends string>(driver: TerminalDriver<Name>): boolean {
  return driver.exitCode === USAGE_ERROR || UNKNOWN_CONFIG.test(driver.lastOutput())
}

/** Returns an error if the program is known to lack a feature, otherwise null. */
export function findVersionError(
  { path, version }: Pick<CliProgram, 'path' | 'version'>,
  feature: keyof typeof MINIMUM_VERSIONS,
): LockstepError | null {
  const minimumVersion = MINIMUM_VERSIONS[feature]
  if (version === null || version.localeCompare(minimumVersion, 'en', { numeric: true }) >= 0)
    return null
  return new LockstepError(
    'UTILITY_FAILED',
    `CloudHSM CLI is version ${version}, but "${feature}" needs ${minimumVersion} or newer`,
    `Upgrade ${path} with AWS's package.`,
  )
}
