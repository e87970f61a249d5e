/**
 * AWS's programs that reach the HSMs: cloudhsm_mgmt_util (Client SDK 3) and CloudHSM CLI (Client
 * SDK 5).
 */
export const UTILITIES = ['cmu', 'cloudhsm-cli'] as const

/** A utility's name, as written in lockstep.yaml and `--utility`. */
export type UtilityName = (typeof UTILITIES)[number]
