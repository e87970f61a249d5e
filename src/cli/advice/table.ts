import type { Problem } from '../../common/problems/problem.js'
import { ALTERNATE_ROWS } from './alternate-rows.js'
import { RUN_ROWS } from './run-rows.js'
import type { Row, Rows } from './situation.js'
import { STORE_ROWS } from './store-rows.js'
import { TARGET_ROWS } from './target-rows.js'
import { ADMIN_ROWS, USER_ROWS } from './user-rows.js'

/**
 * The one table of advice. Screens, JSON, notifications, reports and `docs/scripts.md` all use it.
 */
export const ADVICE: Rows<Problem> = {
  ...TARGET_ROWS,
  ...ADMIN_ROWS,
  ...USER_ROWS,
  ...ALTERNATE_ROWS,
  ...STORE_ROWS,
  ...RUN_ROWS,
}

export const rowOf = (problem: Problem) => ADVICE[problem.code] as Row<Problem>
