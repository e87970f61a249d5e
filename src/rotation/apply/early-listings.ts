import { prefetch } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import { ExpiringMap } from '../../core/io/expiring-map.js'
import type { Cluster } from '../../core/model/cluster.js'
import type { FamilyContext } from '../../family/context/family.js'

/** How old a listing may be when a stage relies on it. Another Region's writes may take minutes. */
const MAX_AGE_MS = 5_000

/**
 * Lists a Region's clusters during the login that verifies its last write, since the stage must look
 * for new HSMs before it publishes. Every write is followed by a login, and every login discards the
 * Region's listing. So a listing that is left has begun after all writes there.
 */
export class EarlyListings {
  readonly #byRegion: ExpiringMap<RegionName, Promise<readonly Cluster[]>>

  constructor(private readonly family: FamilyContext) {
    this.#byRegion = new ExpiringMap(family.clock, MAX_AGE_MS)
  }

  /**
   * Discards a Region's listing as a verifying login begins there, and asks AWS for a new one if
   * that login is expected to be the last on its cluster.
   */
  renewAtLogin(region: RegionName, isLast: boolean): void {
    if (isLast) this.#byRegion.set(region, prefetch(this.family.listClusters(region)))
    else this.#byRegion.take(region)
  }

  /** Returns a Region's listing, if it has a recent one. Each is returned only once. */
  take(region: RegionName): Promise<readonly Cluster[]> | undefined {
    return this.#byRegion.take(region)
  }
}
