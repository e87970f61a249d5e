import { LockstepError } from '../errors/errors.js'
import { type HsmId, isHsmId, isRegionName, REGION_FORM, type RegionName } from '../ids.js'

/** What a run leaves alone: the Regions and HSMs of `--skip`, and the Regions that are lost. */
export class Skip {
  /** The value for a run that leaves nothing out. */
  static readonly NOTHING = new Skip([], [])

  /**
   * Parses one value of `--skip`.
   * @throws {LockstepError} `USAGE`. The message doesn't quote the text, which may be a misplaced
   * password.
   */
  static parse(text: string): Skip {
    if (isRegionName(text)) return new Skip([text], [])
    if (isHsmId(text)) return new Skip([], [text])
    throw new LockstepError('USAGE', `expected ${REGION_FORM}, or an HSM's ID`)
  }

  /** Combines the values of a repeated `--skip`. */
  static combine(parts: readonly Skip[] = []): Skip {
    return new Skip(
      parts.flatMap(({ explicitRegions }) => explicitRegions),
      parts.flatMap(({ hsms }) => hsms),
      parts.flatMap(({ lost }) => lost),
    )
  }

  /** All Regions that are left alone, for either reason. */
  readonly regions: readonly RegionName[]

  /**
   * Creates a `Skip` from its parts.
   * @param explicitRegions the Regions that the command was told to leave alone
   * @param lost the Regions that the family has failed over from
   */
  constructor(
    readonly explicitRegions: readonly RegionName[],
    readonly hsms: readonly HsmId[],
    readonly lost: readonly RegionName[] = [],
  ) {
    this.regions = [...new Set([...lost, ...explicitRegions])]
  }

  /**
   * The Regions and then the HSMs, for the `--skip` of a printed command. Lost Regions need none.
   */
  get flagValues(): string[] {
    return [...this.withoutRegions(this.lost).regions, ...this.hsms]
  }

  /** Returns a copy that also leaves these Regions alone. */
  withRegions(regions: readonly RegionName[]): Skip {
    return new Skip([...this.explicitRegions, ...regions], this.hsms, this.lost)
  }

  /** Returns a copy in which exactly these Regions are lost. */
  withLost(lost: readonly RegionName[]): Skip {
    return new Skip(this.explicitRegions, this.hsms, lost)
  }

  /** Returns a copy that no longer leaves these Regions alone. */
  withoutRegions(regions: readonly RegionName[]): Skip {
    const isKept = (region: RegionName) => !regions.includes(region)
    return new Skip(this.explicitRegions.filter(isKept), this.hsms, this.lost.filter(isKept))
  }
}
