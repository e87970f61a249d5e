import type { FaultOf } from '../faults/catalog.js'
import { type FaultOptions, numberOption, usersOption } from '../faults/options.js'
import type { FleetCluster } from '../fleet/fleet.js'
import { HSM_FAULTS } from './hsm-faults.js'
import type { HsmServer } from './hsm-server.js'
import type { Simulator } from './simulator.js'

/** Turns a fault on or off for one cluster. @returns the affected HSMs */
type Toggle = (
  simulator: Simulator,
  cluster: FleetCluster,
  options: FaultOptions,
  on: boolean,
) => Promise<readonly HsmServer[]>

/** The HSMs that these two faults created, for `--off`. */
const added = new WeakSet<HsmServer>()
const joining = new WeakSet<HsmServer>()

export const CLUSTER_FAULTS: Record<FaultOf<'cluster'>, Toggle> = {
  'cluster-state': async ({ clusterStates }, cluster, { state = 'ACTIVE' }, on) => {
    clusterStates.set(cluster, on ? state : cluster.state)
    return []
  },
  'limited-write': async (simulator, cluster, _options, on) => {
    simulator.clusterStates.set(cluster, on ? 'MODIFY_IN_PROGRESS' : cluster.state)
    const servers = simulator.serversOf(cluster)
    for (const { hsm } of servers) hsm.conditions.limitedWrite = on
    return servers
  },
  partial: async (simulator, cluster, options, on) => {
    const all = simulator.serversOf(cluster)
    const servers = on ? all.slice(0, numberOption(options, 'count') ?? 0) : all
    for (const server of servers) HSM_FAULTS.refuse(server, options, on)
    return servers
  },
  'backed-up': async (simulator, cluster, options, on) => {
    if (on)
      simulator.createBackup(cluster, (numberOption(options, 'ms') ?? 0) / 1000, options['copy-to'])
    else simulator.deleteCreatedBackups(cluster)
    return []
  },
  added: async (simulator, cluster, options, on) => {
    if (on) {
      const server = await simulator.addHsm(
        cluster,
        usersOption(options) ?? simulator.fleet.switches.addedHsmUsers,
      )
      added.add(server)
      return [server]
    }
    const servers = simulator.serversOf(cluster).filter((server) => added.has(server))
    for (const server of servers) simulator.servers.splice(simulator.servers.indexOf(server), 1)
    await Promise.all(servers.map((server) => server.stop()))
    return servers
  },
  joining: async (simulator, cluster, _options, on) => {
    if (on) {
      // It accepts no connections yet, so it misses every change until --off.
      const server = await simulator.addHsm(cluster, 'sibling', 'CREATE_IN_PROGRESS')
      joining.add(server)
      return [server]
    }
    const servers = simulator.serversOf(cluster).filter((server) => joining.delete(server))
    for (const server of servers) server.state = 'ACTIVE'
    await Promise.all(servers.map((server) => server.start()))
    return servers
  },
}
