import { OperatorError } from '../domain/errors.js'
import { sameName, type UserKey } from '../domain/hsm-user.js'
import type { ClusterId } from '../domain/ids.js'
import type { Journals } from '../rotation/journal/journal.js'
import type { RotationState } from '../rotation/state.js'
import { readState } from '../rotation/status.js'

/** This machine's rotations, oldest first, without those whose journal can't be read. */
export const readRotations = async (journals: Journals, warn: (text: string) => void): Promise<RotationState[]> => {
  const rotations: RotationState[] = []
  for (const rotationId of await journals.list()) {
    try {
      const state = await readState(journals, rotationId)
      if (state !== null) rotations.push(state)
    } catch (error) {
      if (!(error instanceof OperatorError)) throw error
      warn(`Warning: ignoring ${rotationId}: ${error.message}`)
    }
  }
  return rotations
}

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
