import { distance } from 'fastest-levenshtein'
import type { Aws } from '../aws/aws.js'
import { mayBeDisabledRegion } from '../aws/errors.js'
import { CLOUDHSM_REGIONS } from '../aws/regions.js'
import { LockstepError } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { type Cluster, type ClusterRef, formatCluster } from '../core/model/cluster.js'
import { formatList } from '../core/text/format.js'
import { type Discovery, searchProfiles } from './discover.js'

/** How many characters a mistyped Region may differ in, as `us-west-1` does from `us-east-1`. */
const MAX_TYPOS = 2

/** The parts of a `ClusterSelector` that say how to sign in. */
interface Search {
  readonly aws: Aws
  readonly profiles?: readonly string[] | undefined
  readonly refs: readonly ClusterRef[]
}

/**
 * Checks that each skipped Region may have a clone, as `requireKnownRegions` does for a family.
 * Otherwise a typo would change the Region that a person means to spare. This lists the skipped
 * Regions' clusters, and accepts a Region that doesn't answer.
 * @param discovery the search that has found `clones` outside the skipped Regions
 * @throws {LockstepError} `USAGE`
 */
export async function requireClonesToSkip(
  { aws, profiles, refs }: Search,
  skipped: readonly RegionName[],
  clones: readonly Cluster[],
  discovery: Discovery,
): Promise<void> {
  const toCheck = skipped.filter((region) => !refs.some((ref) => ref.region === region))
  if (toCheck.length === 0) return
  const toChange = [...new Set(clones.map(({ region }) => region))]
  const { groups, failures, unseenOrigins } = await searchProfiles(aws, {
    profiles,
    refs: refs.filter((ref) => !skipped.some((region) => region === ref.region)),
    regions: [...toChange, ...toCheck],
  })
  const group = groups.find(({ clusters }) =>
    clusters.some(({ clusterId }) => clusterId === clones[0]?.clusterId),
  )
  if (group === undefined) return
  const regionsWithClones = [
    ...group.clusters.map(({ region }) => region),
    ...unseenOrigins.map(({ originRegion }) => originRegion),
  ]
  // Naming several clusters turns the search off, which then can't have met a denial.
  const mayDenyUnusedRegions =
    refs.length > 1 || discovery.failures.some(({ error }) => error.code === 'AWS_DENIED')

  for (const region of toCheck.filter((name) => !regionsWithClones.includes(name))) {
    const error = failures.find((failure) => failure.region === region)?.error
    if (!error || mayBeDisabledRegion(error.cause) || !CLOUDHSM_REGIONS.includes(region))
      throw new LockstepError(
        'USAGE',
        `can't skip ${region}, in which lockstep finds no clone`,
        `Correct --skip. The clones that it has found are in ${formatList(toChange)}.`,
      )
    // If a policy denies the unused Regions, only the name can show a typo. Nobody means to skip
    // the only Region that is left.
    const meant = toChange.find((name) => distance(name, region) <= MAX_TYPOS)
    if (error.code === 'AWS_DENIED' && mayDenyUnusedRegions && meant && toChange.length > 1) {
      const clusterFlags = clones.map((clone) => `--cluster ${formatCluster(clone)}`).join(' ')
      throw new LockstepError(
        'USAGE',
        `can't skip ${region}, which is denied, and may be a typo for ${meant}`,
        `Correct --skip. If it's right, keep it, and name every cluster: ${clusterFlags} --cluster ${region}/CLUSTER-ID`,
      )
    }
  }
}
