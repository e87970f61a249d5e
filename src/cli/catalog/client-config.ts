import type {
  ClientConfigNotice,
  ClientConfigProblem,
} from '../../common/problems/client-config.js'
import type { Notices, Rows } from './row.js'

export const CLIENT_CONFIG_ROWS: Rows<ClientConfigProblem> = {}

export const CLIENT_CONFIG_NOTICES: Notices<ClientConfigNotice> = {}
