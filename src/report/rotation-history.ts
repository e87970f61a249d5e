import { sameName, type UserKey } from '../domain/hsm-user.js'
import type { ClusterId } from '../domain/ids.js'
import type { RotationState } from '../rotation/state.js'

/** What the rotations of a family have in common. Two families can have the same clusters and different users. */
export interface Subject {
  readonly clusterIds: readonly ClusterId[]
  /** Empty for any user. */
  readonly users: readonly UserKey[]
}

/** The rotations that wrote a pending record for any of these users on any of these clusters. */
export const rotationsOf = (rotations: readonly RotationState[], { clusterIds, users }: Subject) =>
  rotations.filter(
    ({ begun, record }) =>
      begun &&
      record.clusters.some(({ clusterId }) => clusterIds.includes(clusterId)) &&
      (users.length === 0 || record.users.some((user) => users.some((wanted) => sameName(user, wanted)))),
  )

export const isCompleted = ({ finished }: RotationState): boolean => finished?.outcome === 'completed'

/** A rotation to the store's current password makes no password younger. */
export const madeNewPassword = (state: RotationState): boolean => isCompleted(state) && !state.record.repeat

export const hasSkipped = ({ record }: RotationState, clusterId: ClusterId): boolean =>
  record.skipped.some((skipped) => skipped.clusterId === clusterId)
