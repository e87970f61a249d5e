const ROLLS_BACK =
  "A rollback to the former HSM type restores older users and passwords. Check the family when it's over."
const NOT_SET_UP =
  "It was never activated, and waiting won't change that. A clone is created from a backup: check the cluster's ID."
const IS_GONE = "It won't come back. Remove it from the family's clusters."

/**
 * Source: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration`, `initialize-cluster`. Of
 * `PENDING_ROLLBACK`, only the name is published.
 */
const MEANINGS = new Map([
  ['CREATE_IN_PROGRESS', 'AWS is creating it. It will have no HSMs until you add one.'],
  ['UNINITIALIZED', NOT_SET_UP],
  ['INITIALIZE_IN_PROGRESS', NOT_SET_UP],
  ['INITIALIZED', NOT_SET_UP],
  ['UPDATE_IN_PROGRESS', 'AWS is updating it.'],
  ['MODIFY_IN_PROGRESS', "During a migration to another HSM type, users can't be changed."],
  ['PENDING_ROLLBACK', ROLLS_BACK],
  ['ROLLBACK_IN_PROGRESS', ROLLS_BACK],
  ['DEGRADED', 'AWS replaces an HSM that has failed.'],
  ['DELETE_IN_PROGRESS', IS_GONE],
  ['DELETED', IS_GONE],
])

/** Says what a state of a cluster, other than ACTIVE, means for the operator. */
export const explainState = (state: string): string =>
  MEANINGS.get(state) ??
  'lockstep doesn\'t know that state. See the StateMessage in "aws cloudhsmv2 describe-clusters".'

/** Whether a cluster in this state may become ACTIVE without the operator. */
export const mayPass = (state: string): boolean =>
  ![NOT_SET_UP, IS_GONE].includes(explainState(state))
