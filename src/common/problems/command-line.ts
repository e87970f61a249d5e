/** The problems of the command line. */
export type CommandLineProblem = never

/** The notices of the command line. */
export type CommandLineNotice = never
