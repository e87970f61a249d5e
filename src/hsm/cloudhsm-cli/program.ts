import { type OperatorError, refusal } from '../../common/errors.js'
import { askProgram, cannotRun, findProgram, type Program } from '../process/program.js'
import { withoutLog } from './log.js'

export interface CliProgram extends Program {
  /** For example `5.17.1`. If the program doesn't say, it's null and every feature is tried. */
  readonly version: string | null
  /** Where it takes `--config FILE`. Null if its help doesn't list that, so that it reads a fixed file. */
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
 * Asks the program for its version and its options. It connects nowhere for that.
 * @throws {OperatorError} `UTILITY_NOT_FOUND`, `UTILITY_NOT_EXECUTABLE`, `UTILITY_CANNOT_RUN`, `CLI_TOO_OLD`
 */
export const inspectCli = async (env: NodeJS.ProcessEnv): Promise<CliProgram> => {
  const program = await findProgram('cloudhsm-cli', env)
  const [exit, configOption] = await Promise.all([askProgram(program, ['--version']), configOptionOf(program)])
  // The source paths in a panic message have versions too.
  const output = withoutLog(exit.output) ?? exit.output
  const error = cannotRun(program.path, { ...exit, output })
  if (error !== null) throw error
  const version = /(?<![\d.])\d{1,4}\.\d{1,4}\.\d{1,4}(?![\d.])/.exec(output)?.[0] ?? null
  const tooOld = tooOldFor({ ...program, version }, '--cluster-id')
  if (tooOld !== null) throw tooOld
  return { ...program, version, configOption }
}

const configOptionOf = async (program: Program): Promise<CliProgram['configOption']> => {
  const listsIt = async (...args: string[]) =>
    /(?:^|[\s[])--config(?![\w-])/.test((await askProgram(program, args)).output)
  if (await listsIt('interactive', '--help')) return 'after-interactive'
  return (await listsIt('--help')) ? 'before-interactive' : null
}

/** `CLI_TOO_OLD` if the program is known to lack a feature, otherwise null. */
export const tooOldFor = (
  { path, version }: Pick<CliProgram, 'path' | 'version'>,
  feature: keyof typeof SINCE,
): OperatorError | null => {
  const since = SINCE[feature]
  if (version === null || !isBefore(version, since)) return null
  return refusal('CLI_TOO_OLD', `${path} is version ${version}, and "${feature}" needs ${since}`, [
    'install a newer cloudhsm-cli package from AWS, or set LOCKSTEP_CLOUDHSM_CLI to one that is installed elsewhere',
  ])
}

const isBefore = (version: string, other: string): boolean => {
  const padded = (text: string) => text.replace(/\d+/g, (number) => number.padStart(4, '0'))
  return padded(version) < padded(other)
}
