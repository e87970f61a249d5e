import type { ApprovalsNotice, ApprovalsProblem } from '../../common/problems/approvals.js'
import type { Notices, Rows } from './row.js'

export const APPROVALS_ROWS: Rows<ApprovalsProblem> = {}

export const APPROVALS_NOTICES: Notices<ApprovalsNotice> = {}
