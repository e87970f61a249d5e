import { hostname } from 'node:os'
import type { ClusterId, RotationId } from '../common/ids.js'
import { namesListenedOn } from '../host/abstract-socket.js'
import type { LockHolder } from './cluster-lock.js'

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
