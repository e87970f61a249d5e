import { existsSync } from 'node:fs'
import { type ClientConfig, readConfig } from '../client-config/config-file.js'
import type { UtilityName } from '../clusters/choose-utility.js'
import { LockstepError } from '../common/errors.js'

/**
 * Where AWS's packages put their files. Source: AWS CloudHSM User Guide, `cloudhsm_cli-modes`,
 * `activate-cluster`.
 */
export const LOCATIONS = {
  'cloudhsm-cli': {
    program: '/opt/cloudhsm/bin/cloudhsm-cli',
    programVariable: 'LOCKSTEP_CLOUDHSM_CLI',
    config: '/opt/cloudhsm/etc/cloudhsm-cli.cfg',
    configVariable: 'LOCKSTEP_CLOUDHSM_CLI_CONFIG',
  },
  cmu: {
    program: '/opt/cloudhsm/bin/cloudhsm_mgmt_util',
    programVariable: 'LOCKSTEP_CMU',
    config: '/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg',
    configVariable: 'LOCKSTEP_CMU_CONFIG',
  },
} as const

export const programPath = (utility: UtilityName, env = process.env): string =>
  env[LOCATIONS[utility].programVariable] || LOCATIONS[utility].program

export const configPath = (utility: UtilityName, env = process.env): string =>
  env[LOCATIONS[utility].configVariable] || LOCATIONS[utility].config

/**
 * This host's client config. Sessions take certificates and other settings from it, but their HSMs
 * from AWS.
 * @returns null if the host has none and no variable names one
 * @throws {LockstepError} `CONFIG_UNREADABLE`, `CONFIG_MALFORMED`, `CONFIG_OF_OTHER_UTILITY`
 */
export const installedConfig = async <Utility extends UtilityName>(
  utility: Utility,
  env = process.env,
) => {
  const path = configPath(utility, env)
  if (path === LOCATIONS[utility].config && !existsSync(path)) return null
  const config = await readConfig(path)
  if (config.utility === utility) return config as Extract<ClientConfig, { utility: Utility }>
  throw new LockstepError({
    code: 'CONFIG_OF_OTHER_UTILITY',
    reason: 'installed',
    path,
    found: config.utility,
    needed: utility,
    variable: LOCATIONS[utility].configVariable,
  })
}
