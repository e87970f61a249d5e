import type { HsmNotice, HsmProblem } from '../../common/problems/hsm.js'
import type { Notices, Rows } from './row.js'

export const HSM_ROWS: Rows<HsmProblem> = {}

export const HSM_NOTICES: Notices<HsmNotice> = {}
