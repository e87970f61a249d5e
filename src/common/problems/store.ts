/** The problems of the store. */
export type StoreProblem = never

/** The notices of the store. */
export type StoreNotice = never
