import { readHostConfig } from '../client-config/host-config.js'
import { CliClient } from './cloudhsm-cli/client.js'
import { CmuClient } from './cmu/client.js'
import type { ClientOptions, HsmClient, UtilitySession } from './hsm-client.js'

/**
 * Returns a client for a utility of this host. It only reads the host's client config, and starts
 * nothing, so a missing program is reported by `open` and `version`.
 * @throws {LockstepError} `FILE_UNUSABLE`, `CLIENT_CONFIG_UNUSABLE`
 */
export async function openClient(options: ClientOptions): Promise<HsmClient<UtilitySession>> {
  const host = await readHostConfig(options.utility, options)
  return options.utility === 'cmu' ? new CmuClient(options, host) : new CliClient(options, host)
}
