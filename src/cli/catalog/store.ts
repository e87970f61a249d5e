import type { StoreNotice, StoreProblem } from '../../common/problems/store.js'
import type { Notices, Rows } from './row.js'

export const STORE_ROWS: Rows<StoreProblem> = {}

export const STORE_NOTICES: Notices<StoreNotice> = {}
