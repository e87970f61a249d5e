import { messageOf } from '../../src/cli/catalog/catalog.js'
import { LockstepError } from '../../src/common/errors.js'
import type { Switches } from '../../src/simulator/switches.js'

/** One thing that the simulator does, and that we believe of the real thing. */
export interface Belief<Lab> {
  /** A sentence without its period. Results and `docs/utilities.md` know the belief by it. */
  readonly name: string
  /** With any other value of this switch, the belief must not hold. */
  readonly switch?: keyof Switches
  /** Those other values, if the switch is a number or a text. */
  readonly flips?: readonly (number | string)[]
  /** Returns whether it held. It throws if it doesn't get as far as the question. */
  readonly holds: (lab: Lab) => Promise<boolean>
}

/** A belief needs more than there is. The message goes into the result, so it has no names. */
export class Skipped extends Error {}

/** What one try of a belief showed. `unsettled` means that a step on the way failed. */
export interface Verdict {
  readonly outcome: 'held' | 'not held' | 'skipped' | 'unsettled'
  readonly reason?: string
}

/** Tries a belief. It never throws. */
export const tryBelief = async <Lab>(belief: Belief<Lab>, lab: Lab): Promise<Verdict> => {
  try {
    return { outcome: (await belief.holds(lab)) ? 'held' : 'not held' }
  } catch (error) {
    const outcome = error instanceof Skipped ? 'skipped' : 'unsettled'
    return { outcome, reason: formatError(error as Error) }
  }
}

/** Words any error, also one of lockstep's own. */
export const formatError = (error: Error): string =>
  error instanceof LockstepError ? messageOf(error.problem) : error.message
