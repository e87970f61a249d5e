/** The stages of a rotation, in their order. A run can pause before each. */
export const STAGES = ['source', 'canary', 'rollout', 'finalize'] as const

export type Stage = (typeof STAGES)[number]

/** A small family may have no canary or no rollout. Then the pause comes before the next step. */
export const isAfterPause = (stage: Stage, pauseBefore: Stage | null): boolean =>
  pauseBefore !== null && STAGES.indexOf(stage) >= STAGES.indexOf(pauseBefore)
