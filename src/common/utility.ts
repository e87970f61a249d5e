/**
 * AWS's programs that reach the HSMs: cloudhsm_mgmt_util (Client SDK 3) and CloudHSM CLI (Client
 * SDK 5).
 */
export const UTILITIES = ['cmu', 'cloudhsm-cli'] as const

/** lockstep.yaml and `--utility` name a utility in this way. */
export type UtilityName = (typeof UTILITIES)[number]
