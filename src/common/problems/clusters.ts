/** The problems of finding and choosing clusters. */
export type ClustersProblem = never

/** The notices of finding and choosing clusters. */
export type ClustersNotice = never
