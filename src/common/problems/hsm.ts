/** The problems of AWS's utilities. */
export type HsmProblem = never

/** The notices of AWS's utilities. */
export type HsmNotice = never
