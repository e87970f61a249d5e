import { NO_LOCATIONS } from '../../src/aws/location.js'
import type { KnownCluster } from '../../src/clusters/cluster.js'
import type { Host } from '../../src/family/host.js'
import { clusterIdsIn } from '../../src/family/members.js'
import type { Context, RotationServices } from '../../src/family/services/services.js'
import type { Settings } from '../../src/family/settings.js'
import type { Store } from '../../src/store/store.js'
import { secretOf } from './passwords.js'
import { portsOf, storeOf } from './ports.js'
import type { Process } from './process.js'

/**
 * What the library's actions get in the world. The password NAME is `env:NAME`, and all users of a
 * command get the same generated one: `new`, then `new2`, and so on.
 *
 * Reads of the store and of journals have no faults until the engine begins. An action that meets a
 * fault before that only throws it, and has changed nothing. A check has faults from its start.
 */
export const contextOf = (process: Process, settings: Settings): Context => {
  const { world, machine } = process
  const ports = portsOf(process)
  let hasBegun = process.commandLine.startsWith('check')
  let generated: string | undefined
  let recorded: readonly KnownCluster[] = []
  const reach = { inventory: ports.inventory, identities: [], locations: NO_LOCATIONS }

  const services: RotationServices = {
    clock: ports.clock,
    process: ports.process,
    uuid: ports.uuid,
    onSilence: ports.onSilence,
    lost: new Set(),
    isAnswering: async (region) =>
      world.clusters.some((one) => one.region === region && one.listed),
    hasLockTable: async () => Boolean(settings.lock),
    get journals() {
      return hasBegun ? ports.journals : machine.journals
    },
    secrets: { resolve: async (form) => secretOf(form.kind === 'env' ? form.name : '') },
    generatePassword: () => {
      if (process.commandLine.startsWith('admin')) return secretOf(world.generatePassword())
      generated ??= world.generatePassword()
      return secretOf(generated)
    },
    openStore: async ({ of, onlyReads }) => {
      if (of === undefined || world.adminStore === null)
        return withReadsOf(() => (hasBegun ? ports.store : world.store), ports.store)
      // Like Secrets Manager with `{user}`, it can't list its users.
      const store = { ...storeOf(process, world.adminStore), users: async () => [] }
      const refuse = () => Promise.reject(new Error("the admins' store was opened for reading"))
      // A recovery opens a file once, and any file can be written.
      return onlyReads && !process.commandLine.startsWith('fail')
        ? { ...store, put: refuse, putState: refuse, discard: refuse }
        : store
    },
    storeForChange: async (store) => store,
    findClusters: async (skip) => {
      const clusters = clusterIdsIn(settings).map((clusterId) => {
        const { region, listed, hsms } = world.cluster(clusterId)
        const hsmIds = listed ? hsms.map(({ id }) => id) : []
        return { clusterId, region, profile: null, account: '111122223333', hsmIds }
      })
      return { ...reach, clusters, skip, utility: world.utility, finishSearch: async () => [] }
    },
    survey: async () => {
      const known = clusterIdsIn(settings)
        .map((clusterId) => {
          const { region } = world.cluster(clusterId)
          return { clusterId, region, profile: null, account: null, hsmIds: [] }
        })
        .filter(({ region }) => !services.lost.has(region))
      const listings = await ports.inventory.list(known)
      const clusters = known.map(({ clusterId, region }) => {
        return {
          clusterId,
          region,
          listing: listings.get(clusterId) ?? { kind: 'not-found' as const },
        }
      })
      return { utility: world.utility, clusters, backups: [], findings: [] }
    },
    adopt: async ({ clusters }) => {
      recorded = clusters
    },
    reachClusters: async () => ({ ...reach, clusters: recorded }),
    openClient: async () => ports.client,
    openLocks: async () => ({ locks: ports.locks, failedLogins: ports.failedLogins }),
    requireLastingState: () => undefined,
    isRunning: async (rotationId) => machine.lockHolder?.rotationId === rotationId,
    readSigners: async () => ports.openApprovals,
    hooks: () => ports.hooks,
  }
  const confirm: Host['confirm'] = ({ about }) =>
    process.call(
      'confirm',
      { detail: about },
      () => world.answer !== false,
      () => false,
    )
  const host: Host = {
    signal: ports.signal,
    ...(world.answer !== null && { confirm }),
    emit: (event) => {
      if (event.type === 'begun') hasBegun = true
      if (event.type === 'early-check') {
        process.earlyCheck = event.check
        world.observer?.checkedEarly?.(process, event.check)
      }
      if (event.type === 'progress') ports.onEvent(event.entry, event.state)
    },
  }
  return { settings, host, services, notify: (notice) => void process.notices.push(notice) }
}

const withReadsOf = (reader: () => Store, store: Store): Store => ({
  ...store,
  read: (user) => reader().read(user),
  find: (user, id) => reader().find(user, id),
  readState: (user) => reader().readState(user),
  findState: (user, id) => reader().findState(user, id),
})
