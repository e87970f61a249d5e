import { LockstepError, Message } from '../core/errors/errors.js'
import { type Cluster, hasAddress } from '../core/model/cluster.js'
import { formatList } from '../core/text/format.js'
import { isHostname, tryConnection } from '../hsm/client-config/addresses.js'
import { numberedServers } from '../hsm/client-config/cmu.js'
import type { ClientConfig, HostConfig } from '../hsm/client-config/host-config.js'
import { HSM_PORTS } from '../hsm/client-config/installation.js'

/**
 * Refuses to remove a server from CMU's config that a search hasn't found, but that still accepts
 * connections. So it isn't a deleted HSM, but one in a Region or an account that wasn't searched.
 * @param listed all clusters that the search has found
 * @throws {LockstepError} `CLUSTER_NOT_FOUND`
 */
export async function requireNoMissedServer(
  oldConfig: HostConfig,
  newConfig: ClientConfig,
  listed: readonly Cluster[],
): Promise<void> {
  if (newConfig.utility !== 'cmu') return
  const hsms = listed.flatMap((cluster) => cluster.hsms)
  const explained = [
    ...numberedServers(newConfig.document),
    ...listed.flatMap(({ leavingAddresses = [] }) => leavingAddresses),
  ]
  const unlisted = [...new Set(oldConfig.servers)].filter(
    (name) =>
      isHostname(name) && !explained.includes(name) && !hsms.some((hsm) => hasAddress(hsm, name)),
  )
  const faults = await Promise.all(unlisted.map((name) => tryConnection(name, HSM_PORTS.cmu)))
  const running = unlisted.filter((_, index) => faults[index] === null)
  if (running.length === 0) return
  throw new LockstepError(
    'CLUSTER_NOT_FOUND',
    new Message(
      `${oldConfig.path} has running HSMs that lockstep didn't find`,
      `The new config would lack ${formatList(running)}.`,
    ),
    "Sign in so that lockstep can list their Region, with a --profile for each account. If you use several --cluster, name their cluster too. If they don't belong in the file, delete those servers from it.",
  )
}
