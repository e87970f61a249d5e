import { OperatorError } from '../../domain/errors.js'
import type { UtilityName } from '../../domain/utility/utility.js'
import type { InstalledUtility } from '../../use-cases/doctor/host.js'
import { type CliProgram, inspectProgram, requireSince } from './cloudhsm-cli/program.js'
import { utilityPath } from './cmu/utility-path.js'
import { configPath, configuredProgram } from './installed-config.js'
import { askProgram } from './process/ask-program.js'
import { cannotRun } from './process/cannot-run.js'
import { utilityEnvironment } from './process/environment.js'

/**
 * Runs a utility without any HSM, to see that this machine can.
 * @throws {OperatorError} `UTILITY_NOT_FOUND`, `UTILITY_NOT_EXECUTABLE`, `UTILITY_CANNOT_RUN`, `CLI_TOO_OLD`
 */
export const installedUtility = async (
  utility: UtilityName,
  env: NodeJS.ProcessEnv = process.env,
): Promise<InstalledUtility> => {
  if (utility === 'cmu') return installedCmu(configuredProgram(utility, env), env)
  const program = await inspectProgram(configuredProgram(utility, env), utilityEnvironment(env))
  requireSince(program, 'the choice of a cluster')
  return {
    path: program.path,
    version: program.version?.join('.') ?? null,
    fixedConfig: program.configOption === null ? configPath(utility, env) : null,
    cannotCopy: copyTrouble(program),
  }
}

/** It knows no option: the word is taken for a configuration that does not exist, and nothing is connected to. */
const installedCmu = async (configured: string | undefined, env: NodeJS.ProcessEnv): Promise<InstalledUtility> => {
  const path = await utilityPath(configured)
  const unable = cannotRun(path, await askProgram(path, ['--help'], utilityEnvironment(env)))
  if (unable !== null) throw unable
  return { path, version: null, fixedConfig: null, cannotCopy: null }
}

const copyTrouble = (program: CliProgram): OperatorError | null => {
  try {
    requireSince(program, 'user replicate')
    return null
  } catch (error) {
    if (error instanceof OperatorError) return error
    throw error
  }
}
