/** The problems of signing and approvals. */
export type ApprovalsProblem = never

/** The notices of signing and approvals. */
export type ApprovalsNotice = never
