import { usesSimulator } from '../../aws/provider.js'
import { readClusterRef } from '../../clusters/cluster.js'
import type { SomeFlagValues } from '../options/flags.js'

/**
 * Whether the flags lead to the simulator. It never throws: the first call to AWS reports a bad
 * endpoint.
 */
export const isRehearsal = (flags: SomeFlagValues<'source' | 'AWS'>): Promise<boolean> => {
  const profile = readClusterRef(flags.source ?? '')?.profile ?? flags.profile?.[0] ?? null
  return usesSimulator({ profile, endpointUrl: flags['endpoint-url'] }).catch(() => false)
}
