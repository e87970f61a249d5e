import { usageError } from '../domain/errors.js'
import { userKey } from '../domain/hsm-user.js'
import { parseUserRef } from '../domain/hsm-user-text.js'
import type { ClusterId, RotationId } from '../domain/ids.js'
import type { Settings } from '../domain/settings.js'
import { newestRotation, type Sought, unfinishedRotations } from '../use-cases/rotation/find-rotation.js'
import type { Wiring } from '../wiring.js'
import { parseClusterRef, parseRotationId } from './options/values.js'

/**
 * The rotation that a command works on: the named one, the family's newest, the only open one, or else the newest.
 * @throws {OperatorError} `SEVERAL_ROTATIONS`, `ROTATION_MALFORMED` (exit 2), `NO_ROTATION` (exit 3)
 */
export const whichRotation = async (
  named: string | undefined,
  family: Settings | null,
  wiring: Wiring,
): Promise<RotationId> => {
  if (named !== undefined) return parseRotationId(named)
  const shelf = await wiring.journals()
  if (family !== null) return newestRotation(shelf, soughtBy(family))
  const open = await unfinishedRotations(shelf)
  if (open.length <= 1) return open[0]?.rotationId ?? newestRotation(shelf)
  throw usageError(
    'SEVERAL_ROTATIONS',
    `${open.length} rotations are open: name a family or a rotation`,
    open.map(
      ({ rotationId, users, clusterIds }) => `--rotation ${rotationId}   ${[...users, ...clusterIds].join(', ')}`,
    ),
  )
}

/** The clusters of a family as they are written there, the source first. */
export const clusterTextsOf = ({ source, destination }: Settings): readonly string[] =>
  [source, destination].flat().filter((text) => typeof text === 'string')

/** The same by their IDs. */
export const clustersOf = (family: Settings): readonly ClusterId[] =>
  clusterTextsOf(family).map((text) => parseClusterRef(text).clusterId)

/** What rotations of a family are about: two families may have the same clusters, and different users. */
export const soughtBy = (family: Settings): Sought => ({
  clusterIds: clustersOf(family),
  users: [family['user'] ?? []].flat().map((text) => userKey(parseUserRef(String(text)))),
})
