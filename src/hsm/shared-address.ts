import { isIPv4 } from 'node:net'
import { hostnameOf, probeHsm } from '../client-config/addresses.js'
import { type ClientConfig, inheritFrom } from '../client-config/config-file.js'
import { checkIssuer, type Member, type Surroundings } from '../client-config/inheritance.js'
import { activeHsms, inRegion, othersAt } from '../clusters/cluster.js'
import type { SharedAddress } from '../common/problems/host.js'

/**
 * Finds an address of a session at which another cluster may be answering. Networks can overlap,
 * and a utility doesn't say which cluster it has reached.
 * @returns null if there is none, or if something shows that the route leads to this cluster
 */
export const findSharedAddress = async (
  { clusterId, hsms }: Member,
  config: ClientConfig | null,
  surroundings: Surroundings,
  port: number,
): Promise<SharedAddress | null> => {
  const { listed, doubted = [] } = surroundings
  const cluster = listed.find((one) => one.clusterId === clusterId)
  const shared = hsms
    .map(hostnameOf)
    .flatMap((address) => othersAt(address, clusterId, listed).map((other) => ({ address, other })))
  // This time, the other cluster's Region may be late, or left out of the search.
  const inDoubt = doubted.includes(clusterId) ? hsms.map(hostnameOf).find(isIPv4) : undefined
  if (cluster === undefined || (shared.length === 0 && inDoubt === undefined)) return null

  const addresses = activeHsms(cluster).map(({ eniIp }) => eniIp)
  const entry = inheritFrom(config, cluster, surroundings)
  // An entry without an ID may be the other cluster's. CMU's file has no place for one.
  const isNamed = entry.clusterId === clusterId || config?.utility === 'cmu'
  if (isNamed && addresses.some((address) => entry.hostnames.includes(address))) return null
  if (shared.length === 0 && inDoubt !== undefined) return { address: inDoubt, other: null }

  // The utility itself refuses a cluster of another CA.
  const found = shared.find(({ other }) => checkIssuer(entry.caFile, other) !== false)
  if (found === undefined) return null

  const unique = addresses.filter((address) => othersAt(address, clusterId, listed).length === 0)
  const probes = await Promise.all(unique.map((eniIp) => probeHsm({ eniIp }, { port })))
  if (probes.some(({ failures }) => failures.length === 0)) return null
  return { address: found.address, other: inRegion(found.other) }
}
