/** The problems of the utilities' config files. */
export type ClientConfigProblem = never

/** The notices of the utilities' config files. */
export type ClientConfigNotice = never
