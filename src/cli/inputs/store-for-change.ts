import { type KnownCluster, refOf } from '../../clusters/cluster.js'
import { identitiesIn, scopeForClusters } from '../../clusters/discovery/scope.js'
import type { UserKey } from '../../common/hsm-user.js'
import { keepApart } from '../../store/keep-apart.js'
import type { Store } from '../../store/store.js'
import { parseStoreForm } from '../../store/store-form.js'
import { requireFlags, type SomeFlagValues } from '../options/flags.js'
import { currentAws } from './aws.js'
import { discoveryScope, namedClusters } from './clusters.js'

/**
 * The opened store, for a command that writes it or uses its passwords on HSMs.
 * @param recorded the clusters of an existing rotation, which is continued with their profiles
 * @throws {OperatorError} as `keepApart`
 */
export const storeForChange = async (
  store: Store,
  flags: SomeFlagValues<'STORE' | 'AWS' | 'source' | 'destination'>,
  users: readonly UserKey[],
  recorded: readonly KnownCluster[] = [],
): Promise<Store> => {
  requireFlags(flags, 'store')
  const form = parseStoreForm(flags.store)
  const named = flags.source === undefined ? recorded.map(refOf) : namedClusters(flags)
  const scope = scopeForClusters(await discoveryScope(flags), named)
  const profiles = new Set([...identitiesIn(scope), ...recorded].map(({ profile }) => profile))
  const identities = [...profiles].map((profile) => ({ profile, endpointUrl: scope.endpointUrl }))
  return keepApart(store, {
    aws: currentAws(),
    identities,
    users,
    secret: form.kind === 'secretsmanager' ? form.id : null,
  })
}
