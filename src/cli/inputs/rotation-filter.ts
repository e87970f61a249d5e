import type { ClusterRef } from '../../clusters/cluster.js'
import { parseUserRef, userKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Schedule } from '../../rotation/due.js'
import type { RotationFilter } from '../../rotation/history/history.js'
import type { Scope } from '../../rotation/record/scope.js'
import { parseClusterRef, parseRotationId } from '../options/values.js'

/** Flags, or the settings of a family. */
type Values = Readonly<Record<string, unknown>>

/** The clusters as they're written, the source first. */
export const clusterTextsOf = ({ source, destination }: Values): readonly string[] =>
  [source, destination].flat().filter((text) => typeof text === 'string')

export const clusterRefsOf = (values: Values): readonly ClusterRef[] =>
  clusterTextsOf(values).map(parseClusterRef)

export const clustersOf = (values: Values): readonly ClusterId[] =>
  clusterRefsOf(values).map(({ clusterId }) => clusterId)

/** Two families may have the same clusters and different users. */
export const rotationFilterOf = (values: Values): RotationFilter => ({
  rotationId: typeof values['rotation'] === 'string' ? parseRotationId(values['rotation']) : null,
  clusterIds: clustersOf(values),
  users: [values['user'] ?? []].flat().map((text) => userKey(parseUserRef(String(text)))),
})

export const scheduleOf = (values: Values, everyMs: number | null): Schedule => {
  const { users, clusterIds } = rotationFilterOf(values)
  return { users, alternate: values['alternate'] === true, clusterIds, everyMs }
}

/**
 * What may change. Flags replace the settings of a family for a new rotation, but may also pick one
 * of the family's.
 * @param family its name and its own settings
 */
export const scopeOf = (
  flags: Values,
  family: { readonly name: string; readonly settings: Values } | null,
): Scope => {
  const both = [flags, family?.settings ?? {}]
  return {
    family: family?.name ?? null,
    users: both.flatMap((values) => rotationFilterOf(values).users),
    clusters: both.flatMap(clusterRefsOf),
    alternate: flags['alternate'] === true,
  }
}
