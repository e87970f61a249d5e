/** The problems of lockstep.yaml and its families. */
export type FamilyProblem = never

/** The notices of lockstep.yaml and its families. */
export type FamilyNotice = never
