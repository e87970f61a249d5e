import type { SecretsNotice, SecretsProblem } from '../../common/problems/secrets.js'
import { wordsOfFailure } from './aws.js'
import { type Notices, type Rows, refused } from './row.js'

export const SECRETS_ROWS: Rows<SecretsProblem> = {
  SECRETS_MANAGER: refused("A secret can't be requested", ({ flag, id, failure }) => {
    const [message, ...advice] = wordsOfFailure(failure)
    return [`can't read ${flag}: the secret ${id} can't be requested\n${message}`, ...advice]
  }),
}

export const SECRETS_NOTICES: Notices<SecretsNotice> = {}
