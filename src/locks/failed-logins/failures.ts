import * as z from 'zod'
import type { HsmUserRef } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { timeSchema } from '../../common/schemas.js'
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

/**
 * lockstep counts no further, so that the highest `lockoutLimit` allows one more login whatever
 * a count says. HSMs lock a user far earlier.
 */
export const MOST_FAILURES = 47

/** It's cut, so that a count that passes still does after one more login. */
const count = z
  .int()
  .min(0)
  .max(1_000)
  .transform((failures) => Math.min(failures, MOST_FAILURES))

/** What a file or the lock table may say about failures. Others can write both. */
export const failuresSchema = z.strictObject({
  refused: count,
  unanswered: count,
  refusedAt: timeSchema.nullable(),
  // A label may be a version ID that a writer of the store chose. An odd one is forgotten, so that
  // the counts stay.
  label: z
    .string()
    .regex(/^[\w :-]{1,128}$/)
    .optional()
    .catch(undefined),
}) satisfies z.ZodType<Failures>

export const NO_FAILURES: Failures = { refused: 0, unanswered: 0, refusedAt: null }

/** Where logins are counted. The cluster chooses the item of the lock table. */
export type CountedTarget = Pick<Target, 'id' | 'clusterId'>

/**
 * Remembers failures for all who share the state folder or the lock table. User names ignore case.
 * Both methods throw `LockstepError` if they can't do their work: a forgotten failure may be the
 * one that locks.
 */
export interface FailedLogins {
  /** A command with several gates gives them this, for the refusals that it has had itself. */
  readonly ownRefusals?: Set<string> | undefined
  read(user: HsmUserRef, target: CountedTarget): Promise<Failures>
  /**
   * Returns when the result is on disk. Writes nothing if `change` changes nothing; may call it
   * more than once.
   */
  update(
    user: HsmUserRef,
    target: CountedTarget,
    change: (failures: Failures) => Failures,
  ): Promise<void>
}

/**
 * The counts of a rehearsal. It may use real cluster IDs, and must neither raise nor clear their
 * counts.
 */
export const simulatorFailures = (all: FailedLogins): FailedLogins => {
  const apart = ({ id, clusterId }: CountedTarget) => ({
    id: `${id}.simulator` as ClusterId,
    clusterId,
  })
  return {
    read: (user, target) => all.read(user, apart(target)),
    update: (user, target, change) => all.update(user, apart(target), change),
  }
}
