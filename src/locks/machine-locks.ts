import { mkdir } from 'node:fs/promises'
import type { Server } from 'node:net'
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { isSimulator } from '../aws/endpoint.js'
import { EXIT, OperatorError, refusal } from '../common/errors.js'
import type { ClusterId, RotationId } from '../common/ids.js'
import { listenOn, namesListenedOn } from '../host/abstract-socket.js'
import { announce, announcedIn } from '../host/socket-file.js'
import { systemUser } from '../host/system-user.js'
import { type ClusterLocks, type LockFinder, type LockHolder, lockedBy } from './cluster-lock.js'

/** A lock has no label for a moment after it's taken, and before it's released. */
const UNLABELED_MS = 1_000
const POLL_MS = 20

/**
 * One lock for each cluster, for all accounts and state folders of this host. It ends with its process, so it's
 * never taken over or left behind. A second socket, the label, says who holds it.
 * @param endpoint a simulator's clusters may have the IDs of real ones
 * @param folder also gets the labels, for containers that share it
 */
export const machineLocks = (endpoint?: string, folder?: string): ClusterLocks & LockFinder => ({
  async acquire(clusterIds, rotationId) {
    const service = isSimulator(endpoint) ? new URL(endpoint).host : 'aws'
    const since = new Date().toISOString()
    const holder = { rotationId, user: systemUser(), host: hostname(), pid: process.pid, since }
    const sockets: ({ close(): void } | null)[] = []
    const release = async () => {
      for (const socket of sockets.splice(0).reverse()) socket?.close()
    }
    try {
      for (const clusterId of [...new Set(clusterIds)].sort()) {
        const name = `lockstep/${clusterId}/${service}`
        sockets.push(await take(clusterId, name))
        sockets.push(await listenOn(labelOf(name, holder)))
        if (folder !== undefined) sockets.push(await takeInFolder(folder, name, labelOf(name, holder)))
      }
    } catch (error) {
      await release()
      throw error
    }
    return { assertHeld: async () => undefined, release }
  },

  async find(rotationId) {
    const inFolder = folder === undefined ? [] : await announcedIn(folder)
    return labelsIn([...(await namesListenedOn()), ...inFolder])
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
    const label = labelsIn(await namesListenedOn()).find((label) => label.name === name)
    if (label !== undefined) throw lockedBy(clusterId, label.holder)
  }
  throw new OperatorError('LOCKED', `${clusterId} is in use by an unknown program`, {
    exitCode: EXIT.locked,
    next: [{ text: 'The lock ends with its process. To find the process', command: `sudo ss -xlp | grep ${name}` }],
  })
}

/** Publishes the label before it looks for others, so that two containers never both get the lock. */
const takeInFolder = async (folder: string, name: string, label: string) => {
  await mkdir(folder, { recursive: true, mode: 0o700 }).catch(() => undefined)
  const shown = await announce(folder, label)
  const others = labelsIn((await announcedIn(folder)).filter((text) => text !== label))
  const other = others.find((candidate) => candidate.name === name)
  if (other === undefined) return shown
  shown.close()
  throw lockedBy(other.clusterId, other.holder, ['That process is in another container with the same state folder.'])
}

/** Says who holds a lock. Every account on this host can read it. */
export interface Label {
  /** The lock's name. */
  readonly name: string
  readonly clusterId: ClusterId
  readonly holder: LockHolder
}

const LONGEST_NAME = 107

/** The name of a label's socket. The user comes last, because a long name is cut off. */
const labelOf = (name: string, { pid, since, rotationId, user }: LockHolder): string =>
  [name, pid, Date.parse(since).toString(36), rotationId ?? '', user.replace(/[^\w.@-]/g, '_')]
    .join('/')
    .slice(0, LONGEST_NAME)

const LABEL = /^(lockstep\/([\w-]+)\/[^/]+)\/(\d+)\/([0-9a-z]{8})\/(r-[\w-]+)?\/([\w.@-]+)$/

/** The labels among these names of sockets, sorted by cluster. */
export const labelsIn = (names: readonly string[]): readonly Label[] =>
  [...new Set(names)].toSorted().flatMap((text): Label[] => {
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
