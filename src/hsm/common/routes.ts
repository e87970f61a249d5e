// Chooses the addresses and certificates with which this host reaches HSMs, and explains why a
// connection failed.

import { LockstepError } from '../../core/errors/errors.js'
import { type Cluster, formatCluster, otherClustersAt } from '../../core/model/cluster.js'
import { capabilitiesOf } from '../api/capabilities.js'
import { type ClientOptions, HsmFailure, type HsmFailureKind } from '../api/hsm-client.js'
import { locationOf, type Target } from '../api/target.js'
import { chooseAddresses, findReachableAddress, hostnameOf } from '../client-config/addresses.js'
import { checkIssuer, findCertificateFault } from '../client-config/certificates.js'
import { findConfigEntry, type RoutedCluster } from '../client-config/entries.js'
import type { HostConfig } from '../client-config/host-config.js'
import { HSM_PORTS } from '../client-config/installation.js'

/** A target, with the addresses and certificates that this host uses to reach it. */
export type RoutedTarget = Target & RoutedCluster

/**
 * Finds each target's entry in the host's client config, and chooses an address for each HSM.
 * @throws {HsmFailure} `shared-address`
 */
export function routeTargets(
  targets: readonly Target[],
  host: HostConfig,
  options: ClientOptions,
): Promise<RoutedTarget[]> {
  const { utility, family = [] } = options
  const listedClusters = options.listedClusters()
  return Promise.all(
    targets.map(async (target) => {
      const entry = findConfigEntry(host.entries, target, { family, listedClusters })
      const { hostnames } = entry
      const hsms = await chooseAddresses(target.hsms, {
        port: HSM_PORTS[utility],
        hostnames,
        listedClusters,
      })
      const routed = { ...target, hsms, entry }
      requireUnambiguousAddresses(routed, options)
      return routed
    }),
  )
}

/**
 * Tries to connect to each HSM's port. Returns an `unreachable` failure for the first target with
 * an HSM that accepts no connection, or null if there is none.
 */
export async function findUnreachable(
  targets: readonly Target[],
  port: number,
  listedClusters: readonly Cluster[],
): Promise<HsmFailure | null> {
  const connections = await Promise.all(
    targets.flatMap((target) =>
      target.hsms.map(async (hsm) => ({
        target,
        hsm,
        ...(await findReachableAddress(hsm, { port })),
      })),
    ),
  )
  const failed = connections.filter(({ failures }) => failures.length > 0)
  const failedTarget = failed[0]?.target
  if (failedTarget === undefined) return null
  const failedOfTarget = failed.filter(({ target }) => target === failedTarget)
  const hasRoute = connections.some(
    ({ target, failures }) => target.clusterId === failedTarget.clusterId && failures.length === 0,
  )
  const cluster = listedClusters.find(({ clusterId }) => clusterId === failedTarget.clusterId)
  return new HsmFailure(
    'unreachable',
    failedOfTarget.map(({ hsm, failures }) => `${hsm.hsmId} at ${failures.join(', and at ')}.`),
    locationOf({ ...failedTarget, hsms: failedOfTarget.map(({ hsm }) => hsm) }),
    hasRoute
      ? 'Another HSM in this cluster is reachable, so this HSM may have failed. AWS replaces failed HSMs automatically.'
      : networkRemedy(port, cluster?.securityGroup),
  )
}

/** Returns the remedy that says what a host needs to reach the HSMs of a cluster. */
function networkRemedy(port: number, securityGroup = "the cluster's security group"): string {
  return `Check the routes to and from this host, and that ${securityGroup} allows TCP ${port}. A host in another Region or VPC also needs peering or a transit gateway.`
}

/**
 * Tells whether a start may have failed because of a bad certificate or an outdated address. The
 * utilities' messages for those are mostly unknown, so the output can't show whether it has.
 */
export function mayBeCausedByConfig(error: unknown): error is HsmFailure {
  const kinds: HsmFailureKind[] = [
    'not-responding',
    'disconnected',
    'turned-away',
    'not-understood',
  ]
  return error instanceof HsmFailure && kinds.includes(error.kind)
}

/**
 * Returns the error to throw for a session that didn't open. If a bad certificate on this host
 * explains the failure, the error names that file instead of an HSM. Certificates aren't checked
 * before the start, because a wrapper script may give the utility different files.
 */
export function explainFailedStart(
  error: unknown,
  targets: readonly RoutedTarget[],
  options: ClientOptions,
): unknown {
  if (!mayBeCausedByConfig(error)) return error
  for (const { clusterId, entry } of targets) {
    const cluster = options.listedClusters().find((candidate) => candidate.clusterId === clusterId)
    const fault = findCertificateFault(entry, cluster, Date.now())
    if (fault === null) continue
    const message = fault.text.withDetails(...error.text.details)
    return new LockstepError(fault.code, message, fault.remedy).appendRemedy(error.remedy)
  }
  return error
}

/**
 * Throws `shared-address` if an address of the target could lead to another cluster's HSM. Networks
 * can overlap, and a utility doesn't say which cluster it has reached. An address is trusted if the
 * host's client config lists it for this cluster.
 */
function requireUnambiguousAddresses(
  target: RoutedTarget,
  { utility, listedClusters }: ClientOptions,
): void {
  const { clusterId, hostnames, caFile } = target.entry
  // An entry without a cluster ID may belong to the other cluster. It's accepted anyway if the
  // utility's client config has no field for a cluster ID, as with CMU.
  const isOwnEntry = clusterId === target.clusterId || !capabilitiesOf(utility).configHasClusterIds
  // If the CA file didn't issue this cluster's own certificate, it may have only the root of a
  // chain. We then can't tell from it which other clusters the utility would accept.
  const ownCluster = listedClusters().find((cluster) => cluster.clusterId === target.clusterId)
  const mayBeRoot = checkIssuer(caFile, ownCluster) === false
  for (const address of target.hsms.map(hostnameOf)) {
    if (isOwnEntry && hostnames.includes(address)) continue
    // A cluster from another CA is no risk, because the utility refuses to connect to it.
    const otherCluster = otherClustersAt(address, target.clusterId, listedClusters()).find(
      (cluster) => mayBeRoot || checkIssuer(caFile, cluster) !== false,
    )
    if (otherCluster === undefined) continue
    throw new HsmFailure(
      'shared-address',
      [`${formatCluster(otherCluster)} also has an HSM at ${address}.`],
      locationOf(target),
      `Replace one of the two HSMs, so that it gets another address. Or, if this host's route leads to ${target.clusterId}, add the address to that cluster's entry in the host's client config.`,
    )
  }
}
