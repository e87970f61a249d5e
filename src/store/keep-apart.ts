import { type AwsAccess, parseResource } from '../aws/access.js'
import type { AwsContext } from '../aws/context.js'
import { findProvider, type Provider } from '../aws/provider.js'
import { refusal } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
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

const NAMES: Readonly<Record<Provider, string>> = { aws: 'AWS', simulator: 'the simulator' }
const CHECK_ENDPOINTS =
  "Check --endpoint-url, the AWS_ENDPOINT_URL variables, and each profile's endpoint_url."

/**
 * Keeps practice on the simulator apart from production. Every command that writes a store, or sets
 * or tries its passwords, must use the store that this returns. It marks each version that it
 * writes. A file or command store refuses to return one of the other provider.
 * @throws {OperatorError} `STORE_OF_AWS`, `STORE_OF_SIMULATOR`, `ENDPOINTS_MIXED`,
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
      if (version?.provider !== undefined && version.provider !== provider)
        throw mixed(store, version.provider)
    })
    // One document has all users, and is rewritten as a whole.
    await Promise.all([...users, ...(await store.users())].map((user) => guarded.read(user)))
    return guarded
  }
  // Where a secret is says more than a mark: one that lockstep has never written has none, and
  // others can forge one.
  const ofSecret = await findProvider(await aws.accessTo(parseResource(secret)), 'secrets_manager')
  if (onlyProvider([ofSecret], 'Secrets Manager') === provider) return marking(store, provider)
  throw refusal(
    'ENDPOINTS_MIXED',
    `the clusters belong to ${NAMES[provider]}, but the store's secret doesn't`,
    ['Send CloudHSM and Secrets Manager to the same place.', CHECK_ENDPOINTS],
  )
}

/** An endpoint without an answer may be that of a lost Region, so the others decide. */
const onlyProvider = (answers: readonly (Provider | null)[], service: string): Provider => {
  const [provider, other] = new Set(answers.filter((answer) => answer !== null))
  if (provider === undefined) {
    throw refusal('ENDPOINT_UNKNOWN', `the endpoint of ${service} doesn't answer`, [
      "lockstep can't tell whether it's the simulator. If it is, start it and run lockstep-sim env again.",
      CHECK_ENDPOINTS,
    ])
  }
  if (other === undefined) return provider
  throw refusal('ENDPOINTS_MIXED', 'some profiles lead to the simulator, and others to AWS', [
    'Use the profiles that the rotation began with, and only those of one kind.',
    CHECK_ENDPOINTS,
  ])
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
  return new Proxy(store, {
    get(_, name) {
      const member = Reflect.get(Object.hasOwn(overrides, name) ? overrides : store, name)
      // Private fields can't be reached through a proxy.
      return typeof member === 'function' ? member.bind(store) : member
    },
  })
}

const mixed = ({ description }: Store, owner: Provider) => {
  if (owner === 'aws') {
    return refusal(
      'STORE_OF_AWS',
      'the store has real passwords, and this command uses the simulator',
      [
        `The store is ${description}.`,
        "To practice, use another folder, with a lockstep.yaml and a store of its own. A real family's hooks and receivers would really run.",
        `To work on AWS, open a new shell. ${CHECK_ENDPOINTS}`,
      ],
    )
  }
  return refusal(
    'STORE_OF_SIMULATOR',
    'the store has practice passwords, and this command uses AWS',
    [
      `The store is ${description}.`,
      'To work on AWS, name another one with --store, or move this one away.',
      'To practice, point this shell at the simulator with lockstep-sim env.',
    ],
  )
}
