/** The stages of a rotation, in their order. A run can pause before each. */
export const STAGES = ['source', 'canary', 'rollout', 'finalize'] as const

export type Stage = (typeof STAGES)[number]
