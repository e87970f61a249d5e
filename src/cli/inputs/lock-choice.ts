import type { UtilityName } from '../../clusters/utility.js'
import { responseTimeoutMs } from '../../hsm/open-client.js'
import { parseLockForm } from '../../locks/lock-form.js'
import type { SomeFlagValues } from '../options/flags.js'
import { parseResponseTimeout } from '../options/values.js'
import type { LockChoice } from './locks.js'

/**
 * This machine's locks, and the table of `--lock`. An empty `--lock` overrides the family's.
 * @throws {OperatorError} `LOCK_MALFORMED` (exit 2)
 */
export const lockChoice = (
  flags: SomeFlagValues<'lock' | 'response-timeout' | 'endpoint-url'>,
  utility: UtilityName,
  notice: (text: string) => void,
): LockChoice => ({
  endpointUrl: flags['endpoint-url'] || undefined,
  shared: flags.lock
    ? {
        form: parseLockForm(flags.lock),
        commandMs: parseResponseTimeout(flags['response-timeout']) ?? responseTimeoutMs(utility),
        notice,
      }
    : undefined,
})
