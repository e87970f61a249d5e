import type { UtilityName } from '../core/model/utility.js'
import type { ClientOptions, HsmClient, UtilitySession } from './api/hsm-client.js'
import { readHostConfig } from './client-config/host-config.js'
import { CliClient } from './cloudhsm-cli/client.js'
import { CmuClient } from './cmu/client.js'

const DRIVERS = { cmu: CmuClient, 'cloudhsm-cli': CliClient } satisfies Record<UtilityName, unknown>

/**
 * Returns a client for a utility of this host. It only reads the host's client config, and starts
 * nothing, so a missing program is reported by `open` and `version`.
 * @throws {LockstepError} `FILE_UNUSABLE`, `CLIENT_CONFIG_UNUSABLE`
 */
export async function openClient(options: ClientOptions): Promise<HsmClient<UtilitySession>> {
  const host = await readHostConfig(options.utility, options)
  return new DRIVERS[options.utility](options, host)
}
