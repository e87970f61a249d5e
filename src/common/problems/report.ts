/** The problems of reports. */
export type ReportProblem = never

/** The notices of reports. */
export type ReportNotice = never
