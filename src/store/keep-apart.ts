import { type AwsAccess, parseResource } from '../aws/access.js'
import type { AwsContext } from '../aws/context.js'
import { findProvider, type Provider } from '../aws/provider.js'
import { LockstepError } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import { override } from '../common/override.js'
import type { Store, Version } from './store.js'

// A rehearsal may use the real cluster IDs and the real lockstep.yaml, so nothing else tells the
// two apart.

/** What a command is about to use a store for. */
export interface Purpose {
  readonly aws: AwsContext
  /** Each identity through which it may find a cluster. */
  readonly identities: readonly AwsAccess[]
  /** What follows `secretsmanager:`. Null for another kind of store. */
  readonly secret: string | null
  readonly users: readonly UserKey[]
}

/**
 * Keeps practice on the simulator apart from production. Every command that writes a store, or sets
 * or tries its passwords, must use the store that this returns. It marks each version that it
 * writes. A file or command store refuses to return one of the other provider.
 * @throws {LockstepError} `STORE_OF_AWS`, `STORE_OF_SIMULATOR`, `ENDPOINTS_MIXED`,
 *   `ENDPOINT_UNKNOWN`
 */
export const keepApart = async (
  store: Store,
  { aws, identities, secret, users }: Purpose,
): Promise<Store> => {
  const ofClusters = await Promise.all(identities.map((identity) => findProvider(identity)))
  const provider = onlyProvider(ofClusters, 'CloudHSM')
  if (secret === null) {
    const guarded = marking(store, provider, (version) => {
      if (version?.provider === undefined || version.provider === provider) return
      const code = version.provider === 'aws' ? 'STORE_OF_AWS' : 'STORE_OF_SIMULATOR'
      throw new LockstepError({ code, store: store.description })
    })
    // One document has all users, and is rewritten as a whole.
    await Promise.all([...users, ...(await store.users())].map((user) => guarded.read(user)))
    return guarded
  }
  // Where a secret is says more than a mark: one that lockstep has never written has none, and
  // others can forge one.
  const ofSecret = await findProvider(await aws.accessTo(parseResource(secret)), 'secrets_manager')
  if (onlyProvider([ofSecret], 'Secrets Manager') === provider) return marking(store, provider)
  throw new LockstepError({ code: 'ENDPOINTS_MIXED', reason: 'secret', ofClusters: provider })
}

/** An endpoint without an answer may be that of a lost Region, so the others decide. */
const onlyProvider = (answers: readonly (Provider | null)[], service: string): Provider => {
  const [provider, other] = new Set(answers.filter((answer) => answer !== null))
  if (provider === undefined) {
    throw new LockstepError({ code: 'ENDPOINT_UNKNOWN', service })
  }
  if (other === undefined) return provider
  throw new LockstepError({ code: 'ENDPOINTS_MIXED', reason: 'profiles' })
}

/** Marks each version that is written, and lets `check` see each that is read. */
const marking = (
  store: Store,
  provider: Provider,
  check: (version: Version | null) => void = () => {},
): Store => {
  const overrides: Pick<Store, 'read' | 'find' | 'put'> = {
    async read(user) {
      const labels = await store.read(user)
      for (const version of [labels.pending, labels.current, labels.previous]) check(version)
      return labels
    },
    async find(user, versionId) {
      const version = await store.find(user, versionId)
      check(version)
      return version
    },
    put: (user, label, version, replaces) =>
      store.put(user, label, { ...version, provider }, replaces),
  }
  return override(store, overrides)
}
