import type { HostNotice, HostProblem } from '../../common/problems/host.js'
import type { Notices, Rows } from './row.js'

export const HOST_ROWS: Rows<HostProblem> = {}

export const HOST_NOTICES: Notices<HostNotice> = {}
