import type { JournalNotice, JournalProblem } from '../../common/problems/journal.js'
import type { Notices, Rows } from './row.js'

export const JOURNAL_ROWS: Rows<JournalProblem> = {}

export const JOURNAL_NOTICES: Notices<JournalNotice> = {}
