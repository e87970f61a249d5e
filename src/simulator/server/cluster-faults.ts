import { SimulatorError } from '../core/errors.js'
import type { FaultOf } from '../faults/catalog.js'
import { type FaultOptions, numberOption, usersOption } from '../faults/options.js'
import type { FleetCluster } from '../fleet/fleet.js'
import { copyContents, type HsmContents, type SimulatedBackup } from './backups.js'
import { HSM_FAULTS } from './hsm-faults.js'
import type { HsmServer } from './hsm-server.js'
import type { Simulator } from './simulator.js'

/**
 * Turns a fault on or off for one cluster.
 * @returns the affected HSMs
 */
type Toggle = (
  simulator: Simulator,
  cluster: FleetCluster,
  options: FaultOptions,
  on: boolean,
) => Promise<readonly HsmServer[]>

/** The HSMs and backups that faults have created, so that `--off` finds them. */
const addedServers = new WeakSet<HsmServer>()
const joiningServers = new WeakSet<HsmServer>()
const createdBackups = new WeakSet<SimulatedBackup>()

/** What each fault of a cluster does. */
export const CLUSTER_FAULTS: Record<FaultOf<'cluster'>, Toggle> = {
  'cluster-state': async ({ clusterStates }, cluster, { state = 'ACTIVE' }, on) => {
    clusterStates.set(cluster, on ? state : cluster.state)
    return []
  },
  'limited-write': async (simulator, cluster, { state = 'MODIFY_IN_PROGRESS' }, on) => {
    simulator.clusterStates.set(cluster, on ? state : cluster.state)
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
    const { backupStore } = simulator
    if (!on) {
      backupStore.all = backupStore.all.filter(
        (backup) => backup.cluster !== cluster || !createdBackups.has(backup),
      )
      return []
    }
    const createdAt = (Date.now() + (numberOption(options, 'ms') ?? 0)) / 1000
    const backup = backupStore.create(cluster, currentContents(simulator, cluster), createdAt)
    createdBackups.add(backup)
    if (options['copy-to'] !== undefined)
      createdBackups.add(backupStore.copy(backup, options['copy-to']))
    return []
  },
  added: async (simulator, cluster, options, on) => {
    if (on) {
      const users = usersOption(options) ?? simulator.fleet.switches.addedHsmUsers
      const server = simulator.addHsm(cluster, currentContents(simulator, cluster))
      if (users === 'original') server.hsm.replaceUsers(server.hsm.originalUsers)
      await server.activate()
      addedServers.add(server)
      return [server]
    }
    const servers = simulator.serversOf(cluster).filter((server) => addedServers.has(server))
    await Promise.all(servers.map((server) => simulator.removeHsm(server)))
    return servers
  },
  joining: async (simulator, cluster, _options, on) => {
    if (on) {
      const server = simulator.addHsm(cluster, currentContents(simulator, cluster))
      joiningServers.add(server)
      return [server]
    }
    const servers = simulator.serversOf(cluster).filter((server) => joiningServers.delete(server))
    await Promise.all(servers.map((server) => server.activate()))
    return servers
  },
}

/** Returns the users and keys of the cluster's first HSM or, if it has none, of its backup. */
function currentContents(simulator: Simulator, cluster: FleetCluster): HsmContents {
  const [first] = simulator.serversOf(cluster)
  if (first) return copyContents(first.hsm)
  const backup = simulator.backupStore.findToRestore(cluster)
  if (backup) return backup.contents
  throw new SimulatorError('CLUSTER_EMPTY', `${cluster.clusterId} has neither an HSM nor a backup`)
}
