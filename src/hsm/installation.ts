import { existsSync } from 'node:fs'
import { type ClientConfig, readConfig } from '../client-config/config-file.js'
import type { UtilityName } from '../clusters/choose-utility.js'
import { LockstepError } from '../common/errors.js'

/**
 * AWS's packages put their files here. The variables win over lockstep.yaml, because `lockstep-sim
 * env` sets them, and a rehearsal must never start the real utility.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-modes`, `activate-cluster`.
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

/** Returns where a utility is. `setting` is the `utility-path` of lockstep.yaml. */
export function programPath(utility: UtilityName, setting?: string): string {
  const { programVariable, program } = LOCATIONS[utility]
  return process.env[programVariable] || setting || program
}

/** Returns where the host's client config is. `setting` is the `client-config` of lockstep.yaml. */
export function configPath(utility: UtilityName, setting?: string): string {
  const { configVariable, config } = LOCATIONS[utility]
  return process.env[configVariable] || setting || config
}

/**
 * Reads the host's client config. Sessions take their certificates from it, but their HSMs from
 * AWS.
 * @returns null if the host has none, and none was named
 * @throws {LockstepError} `FILE_UNUSABLE`, `CLIENT_CONFIG_UNUSABLE`
 */
export async function installedConfig<Utility extends UtilityName>(
  utility: Utility,
  setting?: string,
): Promise<Extract<ClientConfig, { utility: Utility }> | null> {
  const path = configPath(utility, setting)
  if (path === LOCATIONS[utility].config && !existsSync(path)) return null
  const config = await readConfig(path)
  if (config.utility === utility) return config as Extract<ClientConfig, { utility: Utility }>
  throw new LockstepError(
    'CLIENT_CONFIG_UNUSABLE',
    `${path} is a client config of ${config.utility}, not of ${utility}`,
    {
      hints: [
        `Check client-config and utility in lockstep.yaml, and ${LOCATIONS[utility].configVariable}.`,
      ],
    },
  )
}
