import { userBehind } from '../adapters/system-user.js'
import type { HsmConsole } from '../domain/hsm-console.js'
import type { Provenance } from '../domain/rotation/provenance.js'
import { type Described, describeInvocation } from '../use-cases/describe-invocation.js'
import type { Signing } from '../use-cases/rotation/ceremonies/signing.js'
import type { Wiring } from '../wiring.js'
import type { ClusterOfficer } from './officers.js'
import type { SomeFlagValues } from './options/flags.js'

/** Who does the work and who approves it, and where. */
export interface WhoWorks extends Pick<Described, 'clusters' | 'scope'> {
  readonly officers?: readonly ClusterOfficer[]
  readonly signing?: Signing
}

/**
 * Begins to find out who is behind an invocation.
 * @param hsms what the work is done with
 * @returns as `describeInvocation`
 */
export const findProvenance = async (
  { reason, ticket }: SomeFlagValues<'RECORD'>,
  { officers = [], signing, ...where }: WhoWorks,
  hsms: HsmConsole,
  wiring: Wiring,
): Promise<() => Promise<Provenance>> => {
  const approvers = where.clusters.flatMap(({ clusterId }) => signing?.approversOn(clusterId) ?? [])
  const names = [...new Set(approvers.map(({ name }) => name))]
  const about: Described = {
    ...where,
    officers: named(officers),
    ...(names.length === 0 ? {} : { approvers: names }),
    ...(reason === undefined ? {} : { reason }),
    ...(ticket === undefined ? {} : { ticket }),
    behind: userBehind(),
    utilityVersion: () => hsms.version(),
  }
  return describeInvocation(about, await wiring.awsIdentity())
}

/** Each officer once, with the clusters on which it works. */
const named = (officers: readonly ClusterOfficer[]): Provenance['officers'] =>
  [...new Set(officers.map(({ user }) => user.name))].map((name) => ({
    name,
    clusterIds: officers.flatMap(({ user, cluster }) => (user.name === name ? [cluster.clusterId] : [])),
  }))
