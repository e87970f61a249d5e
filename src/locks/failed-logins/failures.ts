import type { HsmUserRef } from '../../common/hsm-user.js'
import type { Target } from '../../hsm/target.js'

/** The logins of one user on one target since the last successful login or password change. */
export interface Failures {
  readonly refused: number
  /** Sent without a clear answer. They may have failed. */
  readonly unanswered: number
  /** When the last one was refused: UTC, ISO 8601. */
  readonly refusedAt: string | null
  /** The `label` of that login, if it had one. */
  readonly label?: string | undefined
}

export const NO_FAILURES: Failures = { refused: 0, unanswered: 0, refusedAt: null }

/**
 * Remembers failures for all who share the state folder or the lock table. User names ignore case.
 * Both methods throw `OperatorError` if they can't do their work: a forgotten failure may be the one that locks.
 */
export interface FailedLogins {
  read(user: HsmUserRef, target: Pick<Target, 'id' | 'clusterId'>): Promise<Failures>
  /** Returns when the result is on disk. Writes nothing if `change` changes nothing; may call it more than once. */
  update(
    user: HsmUserRef,
    target: Pick<Target, 'id' | 'clusterId'>,
    change: (failures: Failures) => Failures,
  ): Promise<void>
}
