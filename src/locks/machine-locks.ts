import type { Server } from 'node:net'
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { isSimulator } from '../aws/endpoint.js'
import { EXIT, OperatorError, refusal } from '../common/errors.js'
import type { ClusterId, RotationId } from '../common/ids.js'
import { listenOn, namesListenedOn } from '../host/abstract-socket.js'
import { systemUser } from '../host/system-user.js'
import { type ClusterLocks, type LockFinder, type LockHolder, lockedBy } from './cluster-lock.js'

/** A lock has no label for a moment after it's taken, and before it's released. */
const UNLABELED_MS = 1_000
const POLL_MS = 20

/**
 * One lock for each cluster, for all accounts and state folders of this machine. It ends with its process, so it's
 * never taken over or left behind. A second socket, the label, says who holds it.
 * @param endpointUrl a simulator's clusters may have the IDs of real ones
 */
export const machineLocks = (endpointUrl?: string): ClusterLocks & LockFinder => ({
  async acquire(clusterIds, rotationId) {
    const service = isSimulator(endpointUrl) ? new URL(endpointUrl).host : 'aws'
    const since = new Date().toISOString()
    const holder = { rotationId, user: systemUser(), host: hostname(), pid: process.pid, since }
    const sockets: (Server | null)[] = []
    const release = async () => {
      for (const socket of sockets.splice(0).reverse()) socket?.close()
    }
    try {
      for (const clusterId of [...new Set(clusterIds)].sort()) {
        const name = `lockstep/${clusterId}/${service}`
        sockets.push(await take(clusterId, name))
        sockets.push(await listenOn(labelOf(name, holder)))
      }
    } catch (error) {
      await release()
      throw error
    }
    return { assertHeld: async () => undefined, release }
  },

  async find(rotationId) {
    return (await labels())
      .filter(({ holder }) => rotationId === undefined || holder.rotationId === rotationId)
      .map(({ clusterId, holder }) => ({ clusterId, holder, process: 'runs', remove: null }))
  },
})

const take = async (clusterId: ClusterId, name: string): Promise<Server> => {
  for (const since = performance.now(); performance.now() - since < UNLABELED_MS; await sleep(POLL_MS)) {
    const lock = await listenOn(name).catch((error: Error) => {
      throw refusal('LOCK_UNAVAILABLE', `can't lock ${clusterId}: ${error.message}`, [
        'Run lockstep on Linux, as a user that may listen on abstract Unix sockets.',
      ])
    })
    if (lock !== null) return lock
    const label = (await labels()).find((label) => label.name === name)
    if (label !== undefined) throw lockedBy(clusterId, label.holder)
  }
  throw new OperatorError('LOCKED', `${clusterId} is in use by an unknown program`, {
    exitCode: EXIT.locked,
    next: ['The lock ends with its process. To find the process:', `sudo ss -xlp | grep ${name}`],
  })
}

/** Says who holds a lock. Every account on this machine can read it. */
export interface Label {
  /** The lock's name. */
  readonly name: string
  readonly clusterId: ClusterId
  readonly holder: LockHolder
}

const LONGEST_NAME = 107

/** The name of a label's socket. The user comes last, because a long name is cut off. */
export const labelOf = (name: string, { pid, since, rotationId, user }: LockHolder): string =>
  [name, pid, Date.parse(since).toString(36), rotationId ?? '', user.replace(/[^\w.@-]/g, '_')]
    .join('/')
    .slice(0, LONGEST_NAME)

const LABEL = /^(lockstep\/([\w-]+)\/[^/]+)\/(\d+)\/([0-9a-z]{8})\/(r-[\w-]+)?\/([\w.@-]+)$/

/** The labels of all locks on this machine, sorted by cluster. */
export const labels = async (): Promise<readonly Label[]> =>
  (await namesListenedOn()).toSorted().flatMap((text): Label[] => {
    const [, name = '', clusterId = '', pid, since = '', rotationId = null, user = ''] = LABEL.exec(text) ?? []
    if (name === '') return []
    const holder = {
      rotationId: rotationId as RotationId | null,
      user,
      host: hostname(),
      pid: Number(pid),
      since: new Date(Number.parseInt(since, 36)).toISOString(),
    }
    return [{ name, clusterId: clusterId as ClusterId, holder }]
  })
