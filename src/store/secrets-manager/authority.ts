import type { Clock } from '../../common/clock.js'
import { LockstepError } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import type { AwsFailure } from '../../common/problems/aws-failure.js'
import type { StoreName } from '../../common/problems/store.js'
import { failureIn } from '../../common/recorded-problems.js'
import type { Where } from '../../hsm/target.js'
import { copiesAmong, counterOf, isDetached, isRival, type Sighting } from '../sightings.js'
import { REUSE_MS } from '../store.js'
import type { AwsSecret } from './aws-secret.js'
import type { RegionalSecret } from './regional-secret.js'

/**
 * Whether a secret is still the primary. One that comes back, or was only cut off, has missed what
 * was written to a promoted replica, and would undo it on the HSMs. Each method throws
 * `STORE_OUTDATED` if it sees a copy that doesn't follow it, and has no lower note.
 */
export class Authority {
  /** The last question to each Region, and when it began, in milliseconds since 1970. */
  readonly #asked = new Map<string, { readonly at: number; readonly answer: Promise<Sighting> }>()
  /** The Regions that have had a copy, as far as this process has seen. */
  readonly #hadCopy = new Set<string>()

  constructor(
    readonly primary: AwsSecret,
    private readonly copies: RegionalSecret,
    private readonly clock: Clock,
    private readonly storeName: () => StoreName,
  ) {
    for (const { region } of copiesAmong(copies.glanced)) this.#hadCopy.add(region)
  }

  /** The Regions whose copy didn't follow the primary when the store was opened. */
  get detached(): readonly string[] {
    return copiesAmong(this.copies.glanced)
      .filter((copy) => isDetached(copy, this.#region))
      .map(({ region }) => region)
  }

  /** The store's setting may name a replica. */
  get #region(): string {
    return this.primary.primaryRegion ?? this.primary.region
  }

  /** It's for a command that writes the store. */
  async refuseRivals(): Promise<void> {
    await this.#refuseAmong([...this.#hadCopy])
  }

  /**
   * It's for every read, since the settings may name no other Region.
   * @param former the Regions that had a replica when lockstep last wrote
   */
  async refuseFormerReplicas(former: readonly string[]): Promise<void> {
    const { replicas } = this.primary
    for (const region of [...former, ...replicas]) this.#hadCopy.add(region)
    await this.#refuseAmong(former.filter((region) => !replicas.includes(region)))
  }

  /** Implements `Store.requireAuthority`. */
  async requireIn(where: Where): Promise<void> {
    const { region } = where
    const silent = (failure: AwsFailure | undefined) =>
      new LockstepError({ code: 'COPY_NOT_RESPONDING', where: { ...where, hsmIds: [] }, failure })
    if (region === this.primary.region) {
      if (this.primary.outage !== null) throw silent(this.primary.outage)
    } else if (this.#hadCopy.has(region)) {
      const seen = await this.#ask(region, REUSE_MS)
      if (seen.kind === 'silent') throw silent(failureIn(seen.problem))
      await this.#refuse(seen)
    }
  }

  /** Any earlier answer is enough, and a Region that didn't answer isn't known to be a rival. */
  async #refuseAmong(regions: readonly string[]): Promise<void> {
    const refuseIn = async (region: string) => {
      const glanced = this.copies.glanced.find((seen) => seen.region === region)
      await this.#refuse(glanced ?? (await this.#ask(region, Number.POSITIVE_INFINITY)))
    }
    await Promise.all(regions.filter((region) => region !== this.primary.region).map(refuseIn))
  }

  #ask(region: string, maxAgeMs: number): Promise<Sighting> {
    const at = this.clock.now().getTime()
    const last = this.#asked.get(region)
    if (last !== undefined && Math.abs(at - last.at) < maxAgeMs) return last.answer
    const answer = this.copies.lookAt(region as RegionName, this.primary)
    this.#asked.set(region, { at, answer })
    return answer
  }

  async #refuse(seen: Sighting): Promise<void> {
    if (seen.kind !== 'copy' || !isDetached(seen, this.#region)) return
    const { primary } = this
    const own = await primary.readState(await primary.recentHolders())
    if (!isRival(seen, this.#region, counterOf({ note: own?.note ?? null }))) return
    throw new LockstepError({
      code: 'STORE_OUTDATED',
      secret: primary.ref,
      promoted: seen.follows ?? seen.region,
      storeName: this.storeName(),
    })
  }
}
