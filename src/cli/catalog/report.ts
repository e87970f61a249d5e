import type { ReportNotice, ReportProblem } from '../../common/problems/report.js'
import type { Notices, Rows } from './row.js'

export const REPORT_ROWS: Rows<ReportProblem> = {}

export const REPORT_NOTICES: Notices<ReportNotice> = {}
