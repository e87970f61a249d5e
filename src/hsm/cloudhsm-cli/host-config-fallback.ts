import { LockstepError, Message } from '../../core/errors/errors.js'
import { formatCluster, hasAddress } from '../../core/model/cluster.js'
import { mayReplace } from '../../core/os/files.js'
import { LockstepCommand } from '../../core/steps/command.js'
import type { Target } from '../api/target.js'
import type { HostConfig } from '../client-config/host-config.js'

/**
 * Returns the warning that this host's client config will have to be rewritten, and whether that
 * needs root.
 * @param path what `HsmClient.requiredHostConfig` has returned
 */
export function describeRequiredHostConfig(path: string): Message {
  return new Message(
    `CloudHSM CLI doesn't take --config, so it reads only ${path}`,
    'You must rewrite that file after a cold start, and may have to when AWS replaces HSMs. lockstep then stops, and prints the command.',
    mayReplace(path) ? 'This account may write the file.' : 'Writing the file needs root.',
  )
}

/**
 * Checks that the host's client config lists each target's cluster with exactly the addresses that
 * AWS lists. This is needed if CloudHSM CLI doesn't take `--config`, and so reads only that file.
 * Other clusters in the file don't matter, because every command names its cluster.
 *
 * We can't add options to that file. To list the keys of a cluster with a single HSM, it must
 * already have `disable_key_availability_check`.
 * @throws {LockstepError} `CLIENT_CONFIG_UNUSABLE`
 */
export function requireMatchingHostConfig(
  { path, entries }: HostConfig,
  targets: readonly Target[],
): void {
  for (const target of targets) {
    const entry = entries.find(({ clusterId }) => clusterId === target.clusterId)
    if (entry && listsExactly(entry.hostnames, target)) continue
    throw new LockstepError(
      'CLIENT_CONFIG_UNUSABLE',
      new Message(
        `the host's client config doesn't match ${formatCluster(target)}`,
        `CloudHSM CLI rejected or ignored --config, so it only reads ${path}. That file must list this cluster's ID and exactly its HSMs.`,
      ),
      {
        instruction:
          'If the updated file lists several clusters, your other scripts that run CloudHSM CLI must pass --cluster-id. To update the file:',
        command: new LockstepCommand('config generate', { utility: 'cloudhsm-cli', out: path }),
      },
    )
  }
}

/**
 * Tells whether `hostnames` has every HSM of a target, and at most one more for each ignored HSM.
 */
function listsExactly(hostnames: readonly string[], { hsms, ignored }: Target): boolean {
  const hasAll = hsms.every((hsm) => hostnames.some((hostname) => hasAddress(hsm, hostname)))
  const extraHostnames = hostnames.filter(
    (hostname) => !hsms.some((hsm) => hasAddress(hsm, hostname)),
  )
  // The addresses of ignored HSMs aren't known here, so they are only counted.
  return hasAll && extraHostnames.length <= ignored.length
}
