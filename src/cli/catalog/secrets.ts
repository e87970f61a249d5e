import type { SecretsNotice, SecretsProblem } from '../../common/problems/secrets.js'
import type { Notices, Rows } from './row.js'

export const SECRETS_ROWS: Rows<SecretsProblem> = {}

export const SECRETS_NOTICES: Notices<SecretsNotice> = {}
