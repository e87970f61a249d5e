import { probeHsm } from '../client-config/addresses.js'
import type { Cluster } from '../clusters/cluster.js'
import { HsmFailure } from './hsm-client.js'
import { type Target, whereOf } from './target.js'

/**
 * Tries each HSM's port, and returns a failure for the first target that can't be reached, if any.
 */
export async function findUnreachable(
  targets: readonly Target[],
  port: number,
  listed: readonly Cluster[],
): Promise<HsmFailure | null> {
  const probes = await Promise.all(
    targets.flatMap((target) =>
      target.hsms.map(async (hsm) => ({ target, hsm, ...(await probeHsm(hsm, { port })) })),
    ),
  )
  const failed = probes.filter(({ failures }) => failures.length > 0)
  const first = failed[0]?.target
  if (first === undefined) return null
  const own = failed.filter(({ target }) => target === first)
  const hasRoute = probes.some(
    ({ target, failures }) => target.clusterId === first.clusterId && failures.length === 0,
  )
  const cluster = listed.find(({ clusterId }) => clusterId === first.clusterId)
  return new HsmFailure(
    'unreachable',
    own.map(({ hsm, failures }) => `${hsm.hsmId} at ${failures.join(', and at ')}.`).join('\n'),
    whereOf({ ...first, hsms: own.map(({ hsm }) => hsm) }),
    [
      hasRoute
        ? 'Another HSM in this cluster is reachable, so this HSM may have failed. AWS replaces failed HSMs automatically.'
        : networkHint(port, cluster?.securityGroup),
    ],
  )
}

/** Says what a host needs to reach the HSMs of a cluster. */
function networkHint(port: number, securityGroup = "the cluster's security group"): string {
  return `Check the routes to and from this host, and that ${securityGroup} allows TCP ${port}. A host in another Region or VPC also needs peering or a transit gateway.`
}
