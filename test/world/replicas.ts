import type { UserKey } from '../../src/common/hsm-user.js'
import type { ReplicaRef } from '../../src/common/problems/store.js'
import type { Copy, Labels, ReadBack, Wanted } from '../../src/store/store.js'
import type { MemoryStore } from '../helpers/stores.js'

const PRIMARY = 'us-east-1'

/** What a replica had when it stopped following the primary. */
interface Stopped {
  readonly hasFailed: boolean
  readonly secrets: ReadonlyMap<UserKey, Labels>
}

/** A copy of the store in every Region. Each follows the primary at once, until it's stopped. */
export class Replicas {
  readonly #stopped = new Map<string, Stopped>()

  constructor(private readonly store: MemoryStore) {}

  /**
   * @param hasFailed whether AWS says so; otherwise the replica only lags
   * @returns a function that lets it catch up
   */
  stop(region: string, secrets: readonly UserKey[], hasFailed: boolean): () => void {
    const labels = secrets.map((secret) => [secret, this.labelsIn(region, secret)] as const)
    if (region !== PRIMARY) this.#stopped.set(region, { hasFailed, secrets: new Map(labels) })
    return () => this.#stopped.delete(region)
  }

  labelsIn(region: string, secret: UserKey): Labels {
    return this.#stopped.get(region)?.secrets.get(secret) ?? this.store.labels(secret)
  }

  readCopy(secret: UserKey, region: string): Copy {
    const { claim, current } = this.labelsIn(region, secret)
    const { user = secret, password = null } = claim ?? current ?? {}
    const login = { user: password && user, password, hasOutdatedKeys: false, ref: refOf(region) }
    if (region === PRIMARY) return { ...login, kind: 'primary', replication: null }
    // AWS may call a replica that lags in sync.
    const replication = this.#stopped.get(region)?.hasFailed ? 'failed' : 'in-sync'
    return { ...login, kind: 'replica', replication }
  }

  readBack(secret: UserKey, { version, label }: Wanted, regions: readonly string[]): ReadBack[] {
    const replicas = regions.filter((region) => region !== PRIMARY)
    return replicas.map((region) => {
      const { pending, current, previous, claim } = this.labelsIn(region, secret)
      const versions = { pending: [pending], current: [claim ?? current], any: [current, previous] }
      const hasPassword = versions[label].some(
        (one) => version.password && one?.password?.equals(version.password),
      )
      const hasFailed = this.#stopped.get(region)?.hasFailed === true
      return { ref: refOf(region), hasPassword, hasFailed, problem: null, mayChange: !hasFailed }
    })
  }
}

const refOf = (region: string): ReplicaRef => {
  const secret = { id: 'hsm', name: 'hsm', access: { profile: null, region: PRIMARY } }
  return { secret, region, kmsKeyId: null }
}
