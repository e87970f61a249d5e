import { existsSync } from 'node:fs'
import type { UtilityConfig } from '../../domain/config-files.js'
import { usageError } from '../../domain/errors.js'
import type { UtilityName } from '../../domain/utility/utility.js'
import { DEFAULT_CLI_CONFIG } from './cloudhsm-cli/cli-path.js'

const LOCATIONS = {
  'cloudhsm-cli': {
    program: 'LOCKSTEP_CLOUDHSM_CLI',
    variable: 'LOCKSTEP_CLOUDHSM_CLI_CONFIG',
    usual: DEFAULT_CLI_CONFIG,
  },
  cmu: { program: 'LOCKSTEP_CMU', variable: 'LOCKSTEP_CMU_CONFIG', usual: '/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg' },
} as const

/** The utility's path, if the environment sets one. */
export const configuredProgram = (utility: UtilityName, env = process.env): string | undefined =>
  env[LOCATIONS[utility].program] || undefined

export const configPath = (utility: UtilityName, env = process.env): string =>
  env[LOCATIONS[utility].variable] || LOCATIONS[utility].usual

/**
 * This host's client config. Sessions take certificates and other settings from it, but their HSMs from AWS.
 * @returns null if the host has none and no variable names one
 * @throws {OperatorError} `CONFIG_UNREADABLE`, `CONFIG_MALFORMED`, `CONFIG_OF_OTHER_UTILITY` (exit 2)
 */
export const installedConfig = async (utility: UtilityName): Promise<UtilityConfig | null> => {
  const { variable, usual } = LOCATIONS[utility]
  const path = configPath(utility)
  if (path === usual && !existsSync(path)) return null
  const { readConfig } = await import('../config-file.js')
  const config = await readConfig(path)
  if (config.utility === utility) return config
  throw usageError('CONFIG_OF_OTHER_UTILITY', `${path} is a client config of ${config.utility}, not of ${utility}`, [
    `set ${variable} to the client config of ${utility}`,
  ])
}
