import { LockstepError } from './errors.js'
import { type HsmId, isHsmId, isRegionName, type RegionName } from './ids.js'

/** What a run leaves alone: the Regions and HSMs of `--skip`, and the Regions of `--lost`. */
export class Skip {
  static readonly NOTHING = new Skip([], [])

  /**
   * Parses one value of `--skip`.
   * @throws {LockstepError} `USAGE`. The message doesn't quote the text, which may be a misplaced
   * password.
   */
  static parse(text: string): Skip {
    if (isRegionName(text)) return new Skip([text], [])
    if (isHsmId(text)) return new Skip([], [text])
    throw new LockstepError('USAGE', "expected a Region, such as eu-west-1, or an HSM's ID")
  }

  /** Combines the values of a repeated `--skip`. */
  static combine(parts: readonly Skip[] = []): Skip {
    return new Skip(
      parts.flatMap(({ regions }) => regions),
      parts.flatMap(({ hsms }) => hsms),
    )
  }

  constructor(
    readonly regions: readonly RegionName[],
    readonly hsms: readonly HsmId[],
  ) {}

  /** The Regions and then the HSMs, as `--skip` takes them. */
  get names(): string[] {
    return [...this.regions, ...this.hsms]
  }

  /** Returns a copy that also leaves these Regions alone. */
  withRegions(regions: readonly RegionName[]): Skip {
    return new Skip([...this.regions, ...regions], this.hsms)
  }

  /** Returns a copy that no longer leaves these Regions alone. */
  withoutRegions(regions: readonly RegionName[]): Skip {
    return new Skip(
      this.regions.filter((region) => !regions.includes(region)),
      this.hsms,
    )
  }
}
