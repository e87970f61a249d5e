import { randomInt } from 'node:crypto'
import type { ClusterId, RotationId } from '../../src/common/ids.js'
import { namesListenedOn } from '../../src/host/abstract-socket.js'
import { labelsIn } from '../../src/locks/machine-locks.js'

/**
 * A unique simulator endpoint at which nothing listens. Locks are shared by the whole host, and other test files lock
 * the same cluster IDs at the same time.
 */
export const uniqueEndpoint = (): string =>
  `http://127.${randomInt(16, 256)}.${randomInt(256)}.${randomInt(1, 255)}:${randomInt(1024, 65_536)}`

export const uniqueRotationId = (): RotationId =>
  `r-20260301-031500-${randomInt(36 ** 4)
    .toString(36)
    .padStart(4, '0')}` as RotationId

/** The clusters of this endpoint that are in use. */
export const clustersInUse = async (endpointUrl: string): Promise<readonly ClusterId[]> => {
  const { host } = new URL(endpointUrl)
  return labelsIn(await namesListenedOn()).flatMap(({ name, clusterId }) =>
    name.endsWith(`/${host}`) ? [clusterId] : [],
  )
}
