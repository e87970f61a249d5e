// What follows from each kind of decision in a state's history, for as long as it's the last one.

import type { DecisionKind, RegionState, UnfinishedChangeKind } from './document.js'

/** The only three words with which screens tell a user's passwords apart. */
export type PasswordName = 'new' | 'current' | 'previous'

interface DecisionRules {
  /** What its password is called until every Region has it. */
  readonly passwordName: PasswordName
  /**
   * The `changing.kind` that a Region's state has while this decision is being carried out there.
   */
  readonly carriedOutBy: UnfinishedChangeKind
  /** Whether applications count as having its password before any Region has been changed. */
  readonly isInEffectAtOnce: boolean
  /**
   * Whether `rotate rollback` returns to its `previous`. If not, it looks at the decision before.
   */
  readonly canBeRolledBack: boolean
  /** Why scheduled jobs leave the family to a person afterward, or null if they go on. */
  readonly whyJobsStop: string | null
  /** Whether `bake-time` applies when its generation is set, even by a resume or a repair. */
  readonly bakes: boolean
  /**
   * With `alternate`, whether a key that can't be shared keeps applications from switching users.
   */
  readonly needsSameKeys: boolean
}

/** The rules that apply while a decision of each kind is the last one in the history. */
export const DECISION_RULES: Record<DecisionKind, DecisionRules> = {
  adopt: {
    passwordName: 'current',
    carriedOutBy: 'repair',
    isInEffectAtOnce: true,
    canBeRolledBack: false,
    whyJobsStop: null,
    bakes: true,
    needsSameKeys: false,
  },
  rotate: {
    passwordName: 'new',
    carriedOutBy: 'rotate',
    isInEffectAtOnce: false,
    canBeRolledBack: true,
    whyJobsStop: null,
    bakes: true,
    needsSameKeys: true,
  },
  rollback: {
    passwordName: 'previous',
    carriedOutBy: 'rollback',
    isInEffectAtOnce: false,
    canBeRolledBack: false,
    // Otherwise the next job would repeat the rotation that a person has just undone.
    whyJobsStop: 'the last rotation was rolled back',
    // A rollback is urgent.
    bakes: false,
    // A key that was created since the rotation must not block a rollback.
    needsSameKeys: false,
  },
}

/** Returns the rules of a history's last decision. An empty history counts as an adoption. */
export function rulesOfLastDecision({ decisions }: Pick<RegionState, 'decisions'>): DecisionRules {
  return DECISION_RULES[decisions.at(-1)?.kind ?? 'adopt']
}
