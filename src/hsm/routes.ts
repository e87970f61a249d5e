import { chooseAddresses, hostnameOf } from '../client-config/addresses.js'
import { checkIssuer } from '../client-config/certificates.js'
import { type ClientConfig, inheritFrom, PORTS } from '../client-config/config-file.js'
import type { KnownClusters } from '../client-config/inheritance.js'
import { othersAt, showCluster } from '../clusters/cluster.js'
import { type ClientOptions, HsmFailure } from './hsm-client.js'
import { type Target, whereOf } from './target.js'

/**
 * Returns the targets of a session with the addresses to connect to. Networks can overlap, and a
 * utility doesn't say which cluster it has reached, so it refuses an address of two clusters.
 * @throws {HsmFailure} `shared-address`
 */
export function routeTargets(
  targets: readonly Target[],
  config: ClientConfig | null,
  options: ClientOptions,
): Promise<Target[]> {
  const known = knownClusters(options)
  const { listed } = known
  return Promise.all(
    targets.map(async (target) => {
      const { clusterId, hostnames, caFile } = inheritFrom(config, target, known)
      const hsms = await chooseAddresses(target.hsms, {
        port: PORTS[options.utility],
        hostnames,
        listed,
      })
      // An entry without an ID may be the other cluster's. CMU's file has no place for one.
      const isOwnEntry = clusterId === target.clusterId || options.utility === 'cmu'
      for (const address of hsms.map(hostnameOf)) {
        if (isOwnEntry && hostnames.includes(address)) continue
        // The utility itself refuses a cluster of another CA.
        const other = othersAt(address, target.clusterId, listed).find(
          (cluster) => checkIssuer(caFile, cluster) !== false,
        )
        if (other === undefined) continue
        throw new HsmFailure(
          'shared-address',
          `${showCluster(other)} also has an HSM at ${address}.`,
          whereOf(target),
          [
            'Replace one of the two HSMs, so that it gets another address.',
            `Or, if this host's route leads to ${target.clusterId}, list the address for that cluster in the host's client config.`,
          ],
        )
      }
      return { ...target, hsms }
    }),
  )
}

/** Returns what the client's caller knows of clusters at this moment. */
export function knownClusters({ family = [], listed }: ClientOptions): KnownClusters {
  return { family, listed: listed() }
}
