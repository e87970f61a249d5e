import { emptySlots, includesLogins, loginsOf } from '../../regions/slots.js'
import { generationById, isKnown } from '../../state/history.js'
import type { Goal } from './decide.js'
import type { Run } from './run.js'

/**
 * Returns the goals that bring a failed stage back to the passwords that its applications have, or null
 * if it can't be undone. That is all or nothing, since its Regions may get their password from one place.
 */
export function goalsOfUndo(run: Run): Goal[] | null {
  // A write without an answer may still arrive, and after a signal the operator wants the run to end.
  if (run.leases.expectsLateWrite || run.family.operator.signal.aborted) return null
  const goals = run.goals.map((goal) => reverse(run, goal))
  return goals.every((goal) => goal !== null) ? goals : null
}

function reverse({ family, history, writer }: Run, goal: Goal): Goal | null {
  const { changing, serving } = goal.region.state.document
  const generation = generationById(history, serving)
  if (!changing?.stopped || generation === undefined || serving === goal.generation.id) return null

  const logins = loginsOf(family.settings, generation)
  const wasStopped = goal.before.changing?.stopped ?? false
  // An undo must neither replace a password that a person has set, nor start applications that never worked.
  const canReturn = wasStopped
    ? goal.served.every((login) => isKnown(history, login))
    : goal.worked && includesLogins(goal.served, logins)
  if (!canReturn || emptySlots(family.settings, logins).length > 0) return null
  return {
    ...goal,
    generation,
    logins,
    serving,
    // An earlier run that stopped the Region may have written anywhere.
    needsOnlyLogin: (target, login) => !wasStopped && !writer.hasSent(target, login),
  }
}
