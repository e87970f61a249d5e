import type { Secrets } from '../aws/secrets.js'
import { SimulatorError, suggestNames } from '../core/errors.js'
import { FAULTS, type FaultOf, type FaultReport, type FaultRequest } from '../faults/catalog.js'
import { addressOfHost, parseHost } from '../faults/hosts.js'
import { numberOption, parseFaultUser } from '../faults/options.js'
import type { FleetCluster } from '../fleet/fleet.js'
import { CLUSTER_FAULTS } from './cluster-faults.js'
import { HSM_FAULTS } from './hsm-faults.js'
import type { HsmServer } from './hsm-server.js'
import type { Simulator } from './simulator.js'

/**
 * Turns a fault on or off, and resolves once that is in effect.
 * @throws {SimulatorError} for an invalid option, or an unknown HSM, cluster, Region or user
 */
export async function applyFault(
  simulator: Simulator,
  request: FaultRequest,
): Promise<FaultReport> {
  const { kind, off } = request
  const apply = {
    hsm: applyToHsms,
    cluster: applyToClusters,
    region: applyToRegions,
    aws: applyToAws,
    secrets: applyToSecrets,
  }[FAULTS[kind].target]
  const affected = await apply(simulator, request)
  return { kind, off, hsms: affected.map(({ hsmId }) => hsmId) }
}

// Each of these functions returns the affected HSMs.

async function applyToHsms(simulator: Simulator, request: FaultRequest) {
  const { kind, off, options } = request
  const servers = selectHsms(simulator, request)
  if (!off && options.user !== undefined) {
    const user = parseFaultUser(options.user)
    if (!servers.some(({ hsm }) => hsm.find(user))) {
      throw new SimulatorError('USER_NOT_FOUND', `none of the HSMs has the user ${options.user}`)
    }
  }
  await Promise.all(
    servers.map((server) => HSM_FAULTS[kind as FaultOf<'hsm'>](server, options, !off)),
  )
  return servers
}

async function applyToClusters(simulator: Simulator, request: FaultRequest) {
  const toggle = CLUSTER_FAULTS[request.kind as FaultOf<'cluster'>]
  const clusters = selectClusters(simulator, request)
  return (
    await Promise.all(
      clusters.map((cluster) => toggle(simulator, cluster, request.options, !request.off)),
    )
  ).flat()
}

async function applyToRegions(simulator: Simulator, request: FaultRequest) {
  const { off, options } = request
  const caller = options.host === undefined ? null : addressOfHost(parseHost(options.host))
  const kind = options.fast ? 'reset' : 'silent'
  const servers = selectHsms(simulator, request)
  for (const region of new Set(regionsOf(selectClusters(simulator, request)))) {
    const wasRefusing = simulator.outages.find(region, null) === 'reset'
    simulator.outages.set(region, caller, off ? null : kind)
    const outageForAllHosts = simulator.outages.find(region, null)
    simulator.secrets.setLost(region, outageForAllHosts !== null)
    for (const server of servers.filter(({ cluster }) => cluster.region === region)) {
      // A port can't refuse only one host.
      if (outageForAllHosts === 'reset') await server.stop()
      else if (wasRefusing) await server.start()
      else server.resetCutConnections()
    }
  }
  return servers
}

async function applyToAws(
  { awsFaults, allClusters }: Simulator,
  { off, options, regions, ...request }: FaultRequest,
) {
  const kind = request.kind as FaultOf<'aws'>
  checkNames('Region', regions, regionsOf(allClusters))
  const times = numberOption(options, 'times')
  const ms = numberOption(options, 'ms', 0) ?? 0
  for (const region of regions.length === 0 ? [null] : regions) {
    if (off) awsFaults.remove(kind, region)
    else awsFaults.add({ kind, region, action: options.action ?? null, times, ms })
  }
  return []
}

async function applyToSecrets({ secrets, allClusters }: Simulator, request: FaultRequest) {
  const { regions } = request
  checkNames('Region', regions, regionsOf(allClusters))
  for (const region of regions.length === 0 ? [null] : regions)
    applyToSecretsIn(region, secrets, request)
  return []
}

function applyToSecretsIn(region: string | null, secrets: Secrets, request: FaultRequest): void {
  const { kind, off, options } = request
  const ms = numberOption(options, 'ms', 0) ?? 0
  if (kind === 'stale-reads') {
    secrets.setReadLag(region, off ? 0 : ms)
  } else if (secrets.setReplicaStatus(region, off ? 'InSync' : 'Failed') === 0 && !off) {
    throw noReplicaError(region)
  }
}

function noReplicaError(region: string | null): SimulatorError {
  return new SimulatorError(
    'REPLICA_NOT_FOUND',
    `no secret has a replica in ${region ?? 'any Region'}`,
    ['Add one with aws secretsmanager replicate-secret-to-regions.'],
  )
}

function isEverywhere({ hsms, clusters, regions }: FaultRequest): boolean {
  return hsms.length + clusters.length + regions.length === 0
}

function selectHsms(simulator: Simulator, request: FaultRequest): readonly HsmServer[] {
  checkNames('HSM', request.hsms, simulator.servers.flatMap(idsOf))
  const clusters = selectClusters(simulator, request)
  return simulator.servers.filter(
    (server) =>
      clusters.includes(server.cluster) || idsOf(server).some((id) => request.hsms.includes(id)),
  )
}

function selectClusters(
  { allClusters }: Simulator,
  request: FaultRequest,
): readonly FleetCluster[] {
  const { clusters, regions } = request
  const clusterIds = allClusters.map(({ clusterId }) => clusterId)
  checkNames('cluster', clusters, clusterIds)
  checkNames('Region', regions, regionsOf(allClusters))
  if (isEverywhere(request)) return allClusters
  return allClusters.filter(
    ({ clusterId, region }) => clusters.includes(clusterId) || regions.includes(region),
  )
}

function idsOf({ hsmId, originalId }: HsmServer): string[] {
  return [hsmId, originalId]
}

function regionsOf(clusters: readonly FleetCluster[]): string[] {
  return clusters.map(({ region }) => region)
}

function checkNames(
  noun: 'HSM' | 'cluster' | 'Region',
  names: readonly string[],
  known: readonly string[],
): void {
  const name = names.find((name) => !known.includes(name))
  if (name === undefined) return
  const suggestions = suggestNames(name, [...new Set(known)])
  throw new SimulatorError(
    `${noun.toUpperCase()}_NOT_FOUND`,
    `no ${noun} ${name} in this fleet`,
    suggestions,
  )
}
