import type { FamilyNotice, FamilyProblem } from '../../common/problems/family.js'
import type { Notices, Rows } from './row.js'

export const FAMILY_ROWS: Rows<FamilyProblem> = {}

export const FAMILY_NOTICES: Notices<FamilyNotice> = {}
