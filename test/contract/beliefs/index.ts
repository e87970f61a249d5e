import { CLONE_BELIEFS } from './clones.js'
import { HSM_BELIEFS } from './hsms.js'
import { KEY_BELIEFS } from './keys.js'
import { PROGRAM_BELIEFS } from './program.js'
import { QUORUM_BELIEFS } from './quorum.js'
import { USER_BELIEFS } from './users.js'

export { REPLICA_BELIEFS } from './replicas.js'

/** They are in the order of a run: keys before an HSM is added, and failed logins after that. */
export const CLI_BELIEFS = [
  ...PROGRAM_BELIEFS,
  ...KEY_BELIEFS,
  ...HSM_BELIEFS,
  ...USER_BELIEFS,
  ...QUORUM_BELIEFS,
  ...CLONE_BELIEFS,
]
