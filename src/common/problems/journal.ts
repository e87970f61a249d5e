/** The problems of journals and the history of rotations. */
export type JournalProblem = never

/** The notices of journals and the history of rotations. */
export type JournalNotice = never
