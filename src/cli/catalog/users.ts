import type { UsersNotice, UsersProblem } from '../../common/problems/users.js'
import type { Notices, Rows } from './row.js'

export const USERS_ROWS: Rows<UsersProblem> = {}

export const USERS_NOTICES: Notices<UsersNotice> = {}
