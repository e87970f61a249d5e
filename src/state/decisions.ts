// What follows from each kind of decision in a state's history, for as long as it's the last one.

import type { Changing, DecisionKind, RegionState } from './document.js'

interface DecisionRules {
  /** What a Region's `changing` calls the change that carries this decision out. */
  readonly carriedOutBy: Changing['kind']
  /** Whether it only names a password that is in use already, as far as lockstep is told. */
  readonly isInEffectAtOnce: boolean
  /** Whether `rotate rollback` returns to its `previous`. If not, it looks at the decision before. */
  readonly canBeRolledBack: boolean
  /** Whether scheduled jobs leave the family to a person afterward. */
  readonly blocksJobs: boolean
  /** With `alternate`, whether the next user must see every key before applications get it. */
  readonly needsSameKeys: boolean
}

export const DECISION_RULES: Record<DecisionKind, DecisionRules> = {
  adopt: {
    carriedOutBy: 'repair',
    isInEffectAtOnce: true,
    canBeRolledBack: false,
    blocksJobs: false,
    needsSameKeys: true,
  },
  rotate: {
    carriedOutBy: 'rotate',
    isInEffectAtOnce: false,
    canBeRolledBack: true,
    blocksJobs: false,
    needsSameKeys: true,
  },
  rollback: {
    carriedOutBy: 'rollback',
    isInEffectAtOnce: false,
    canBeRolledBack: false,
    // Otherwise the next job would repeat the rotation that a person has just undone.
    blocksJobs: true,
    // A key that was created since the rotation must not block the way back.
    needsSameKeys: false,
  },
}

/** Returns the rules of a history's last decision. An empty history counts as an adoption. */
export function rulesOfLastDecision({ decisions }: Pick<RegionState, 'decisions'>): DecisionRules {
  return DECISION_RULES[decisions.at(-1)?.kind ?? 'adopt']
}
