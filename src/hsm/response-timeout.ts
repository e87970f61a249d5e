import type { UtilityName } from '../clusters/utility.js'

/** CloudHSM CLI retries by itself. A published measurement shows an error only after 87 s. */
const DEFAULT_SECONDS: Readonly<Record<UtilityName, number>> = { 'cloudhsm-cli': 180, cmu: 30 }

/** How long to wait for the answer to a command. @param seconds the value of `--response-timeout` */
export const responseTimeoutMs = (utility: UtilityName, seconds = DEFAULT_SECONDS[utility]): number => seconds * 1000
