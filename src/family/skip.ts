import { type Cluster, showCluster } from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import { isHsmId, looksLikePlace, type RegionName } from '../common/ids.js'
import { formatList } from '../common/text.js'
import type { FamilySettings } from './family.js'

/**
 * Returns the family's Regions without those that `--skip` names.
 * @throws {LockstepError} `USAGE` if none is left, or a word is neither one of them nor an HSM's ID
 */
export function includedRegions(
  { name, regions }: FamilySettings,
  skip: readonly string[],
): RegionName[] {
  const stray = skip.find((word) => !isHsmId(word) && !regions.includes(word as RegionName))
  if (stray !== undefined) {
    const shown = looksLikePlace(stray) ? stray : 'what you want to leave out'
    throw new LockstepError('USAGE', `${shown} isn't a Region or an HSM of ${name}`, {
      hints: [`Its Regions are ${formatList(regions)}.`],
    })
  }
  const included = regions.filter((region) => !skip.includes(region))
  if (included.length === 0) throw new LockstepError('USAGE', `no Region of ${name} is left`)
  return included
}

/**
 * Checks the HSMs that `--skip` names.
 * @param options.isComplete is false if a Region wasn't read, in which an unknown HSM may be
 * @throws {LockstepError} `USAGE` for an HSM that no cluster has, or for all HSMs of a cluster
 */
export function requireSkippableHsms(
  clusters: readonly Cluster[],
  skip: readonly string[],
  { isComplete }: { isComplete: boolean },
): void {
  for (const hsmId of skip.filter(isHsmId)) {
    const cluster = clusters.find(({ hsms }) => hsms.some((hsm) => hsm.hsmId === hsmId))
    if (cluster === undefined) {
      if (!isComplete) continue
      throw new LockstepError('USAGE', `can't skip ${hsmId}, which none of the clusters has`, {
        hints: ['To see the HSMs:', 'lockstep clusters list --verbose'],
      })
    }
    if (cluster.hsms.every((hsm) => skip.includes(hsm.hsmId))) {
      throw new LockstepError('USAGE', `can't skip all HSMs of ${showCluster(cluster)}`, {
        hints: [`Use --skip ${cluster.region} instead.`],
      })
    }
  }
}

/** Returns the flags with which a command to paste skips these Regions and HSMs. */
export function skipFlags(skip: readonly string[]): string[] {
  return skip.map((place) => `--skip ${place}`)
}
