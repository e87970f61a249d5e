import pLimit from 'p-limit'
import {
  catchExpected,
  LockstepError,
  settleAll,
  throwIfInterrupted,
} from '../../core/errors/errors.js'
import type { HsmId, RegionName } from '../../core/ids.js'
import { hsmIdsOf } from '../../core/model/cluster.js'
import { Skip } from '../../core/model/skip.js'
import { haveCommonCluster } from '../settings/settings.js'
import { requireKnownHsms, requireKnownRegions } from '../settings/skip.js'
import { AdminLoginCache } from './admin-passwords.js'
import type { FamilyContext } from './family.js'

/** What a command does for one family. `skip` has only that family's Regions and HSMs. */
type Work<Result> = (family: FamilyContext, skip: Skip) => Promise<Result>

/** The result of the work for one family, or the error that the work threw. */
export interface FamilyOutcome<Result> {
  readonly family: string
  readonly result: Result | LockstepError
}

/** A family with its part of `--skip`. */
interface Chosen {
  readonly family: FamilyContext
  readonly skip: Skip
}

const READS_AT_ONCE = 8
const CHANGES_AT_ONCE = 4

/**
 * The families that one command works on. An error in one family never stops the others. After a
 * signal, no further family is started.
 */
export class Families {
  /**
   * Opens families by name, and divides `--skip` among them.
   * @param open must pass `shared` on to `openFamily`
   * @throws {LockstepError} `USAGE` if no family has a Region or HSM of `skip`, or the first
   *   error if no family opens
   */
  static async open(
    names: readonly string[],
    open: (name: string, shared: { adminLoginCache: AdminLoginCache }) => Promise<FamilyContext>,
    skip = Skip.NOTHING,
  ): Promise<Families> {
    const shared = { adminLoginCache: new AdminLoginCache() }
    const opened: FamilyContext[] = []
    const invalid: FamilyOutcome<never>[] = []
    for (const family of names) {
      const result = await catchExpected(open(family, shared))
      if (result instanceof LockstepError) invalid.push({ family, result })
      else opened.push(result)
    }
    if (opened.length === 0) throw invalid[0]?.result

    const chosen = await settleAll(opened.map((family) => ownPartOf(skip, family)))
    requireKnownRegions(
      skip.regions,
      opened.map(({ settings }) => settings),
    )
    requireKnownHsms(
      skip,
      chosen.flatMap((one) => one.skip.hsms),
    )
    return new Families(names, chosen, invalid)
  }

  private constructor(
    readonly names: readonly string[],
    private readonly chosen: readonly Chosen[],
    /** The families whose settings have a mistake. */
    private readonly invalid: readonly FamilyOutcome<never>[],
  ) {}

  /** The families whose settings are valid. */
  get opened(): FamilyContext[] {
    return this.chosen.map(({ family }) => family)
  }

  /** @throws {LockstepError} `USAGE` if one of these Regions is in no family, or is skipped */
  requireIncluded(regions: readonly RegionName[]): void {
    const settings = this.opened.map((family) => family.settings)
    requireKnownRegions(regions, settings)
    const skipped = regions.find((one) =>
      this.chosen.some(({ skip }) => skip.regions.includes(one)),
    )
    if (skipped)
      throw new LockstepError('USAGE', `this command needs ${skipped}, so you can't skip it`)
  }

  /**
   * Runs work that needs no admin's login for each family, up to eight at a time. The results are
   * in the order of `names`.
   */
  readEach<Result>(work: Work<Result>): Promise<FamilyOutcome<Result>[]> {
    return this.#run(
      this.chosen.map((one) => [one]),
      READS_AT_ONCE,
      work,
    )
  }

  /**
   * Runs a change for each family, up to four at a time. Families that share a cluster take turns,
   * because they usually share its admin.
   */
  changeEach<Result>(work: Work<Result>): Promise<FamilyOutcome<Result>[]> {
    return this.#run(groupByClusters(this.chosen), CHANGES_AT_ONCE, work)
  }

  /** Runs the work for a command that has only one family. An error is thrown, not returned. */
  single<Result>(work: Work<Result>): Promise<Result> {
    return start(this.chosen[0] as Chosen, work)
  }

  /** Runs up to `atOnce` groups in parallel, and the families within each group one by one. */
  async #run<Result>(
    groups: readonly Chosen[][],
    atOnce: number,
    work: Work<Result>,
  ): Promise<FamilyOutcome<Result>[]> {
    const ends: FamilyOutcome<Result>[] = [...this.invalid]
    async function runGroup(group: readonly Chosen[]): Promise<void> {
      for (const one of group) {
        const result = await catchExpected(start(one, work))
        ends.push({ family: one.family.settings.name, result })
      }
    }
    const limit = pLimit(atOnce)
    await settleAll(groups.map((group) => limit(runGroup, group)))
    return ends.sort((a, b) => this.names.indexOf(a.family) - this.names.indexOf(b.family))
  }
}

async function start<Result>({ family, skip }: Chosen, work: Work<Result>): Promise<Result> {
  throwIfInterrupted(family.io.signal)
  return work(family, skip)
}

/** Groups the families that share a cluster, directly or through other families. */
function groupByClusters(all: readonly Chosen[]): Chosen[][] {
  let groups: Chosen[][] = []
  for (const one of all) {
    const joined = groups.filter((group) =>
      group.some((other) => haveCommonCluster(one.family.settings, other.family.settings)),
    )
    groups = [...groups.filter((group) => !joined.includes(group)), [...joined.flat(), one]]
  }
  return groups
}

/**
 * Narrows `skip` to a family's own Regions and HSMs. If a Region's clusters can't be listed, all
 * skipped HSMs are kept, because any of them could be in that Region.
 */
async function ownPartOf(skip: Skip, family: FamilyContext): Promise<Chosen> {
  const { regions } = family.settings
  const hsmIds: HsmId[] = []
  if (skip.hsms.length > 0) {
    const asked = regions.filter((region) => !skip.regions.includes(region))
    for (const listed of await Promise.all(
      asked.map((one) => catchExpected(family.listClusters(one))),
    ))
      hsmIds.push(...(listed instanceof LockstepError ? skip.hsms : hsmIdsOf(listed)))
  }
  const own = new Skip(
    skip.regions.filter((region) => regions.includes(region)),
    skip.hsms.filter((hsmId) => hsmIds.includes(hsmId)),
  )
  return { family, skip: own }
}
