import { LockstepError } from '../../core/errors/errors.js'
import type { HsmId, RegionName } from '../../core/ids.js'
import { type Cluster, formatCluster } from '../../core/model/cluster.js'
import type { Skip } from '../../core/model/skip.js'
import { LockstepCommand } from '../../core/steps/command.js'
import { formatList } from '../../core/text/format.js'
import type { FamilySettings } from './settings.js'

/**
 * Returns the family's Regions without those that are skipped or lost.
 * @throws {LockstepError} `USAGE` if no Region is left, or if a skipped Region isn't in the family
 */
export function includedRegions(settings: FamilySettings, skip: Skip): RegionName[] {
  requireKnownRegions(skip.regions, [settings])
  const included = settings.regions.filter((region) => !skip.regions.includes(region))
  if (included.length === 0)
    throw new LockstepError('USAGE', `every Region of ${settings.name} is lost or skipped`)
  return included
}

/**
 * Checks that each Region in a flag such as `--skip` belongs to one of these families.
 * @throws {LockstepError} `USAGE`
 */
export function requireKnownRegions(
  requestedRegions: readonly RegionName[],
  families: readonly FamilySettings[],
): void {
  const knownRegions = new Set(families.flatMap(({ regions }) => regions))
  const unknown = requestedRegions.find((region) => !knownRegions.has(region))
  if (unknown === undefined) return
  const names = families.map(({ name }) => name)
  throw new LockstepError(
    'USAGE',
    `${unknown} isn't a Region of ${formatList(names, 'or')}`,
    `The Regions are ${formatList([...knownRegions])}.`,
  )
}

/**
 * Checks that each HSM in `--skip` is one of `knownHsmIds`.
 * @throws {LockstepError} `USAGE`
 */
export function requireKnownHsms(skip: Skip, knownHsmIds: readonly HsmId[]): void {
  const unknown = skip.hsms.find((hsmId) => !knownHsmIds.includes(hsmId))
  if (unknown === undefined) return
  throw new LockstepError(
    'USAGE',
    `can't skip ${unknown}, which none of the remaining clusters has`,
    {
      instruction:
        "You needn't skip the HSMs of a Region that is lost or skipped. To see the HSMs:",
      command: new LockstepCommand('clusters list', { verbose: true }),
    },
  )
}

/** Returns the first cluster that has HSMs, all of which `--skip` names. */
export function findSkippedCluster(clusters: readonly Cluster[], skip: Skip): Cluster | undefined {
  return clusters.find(
    ({ hsms }) => hsms.length > 0 && hsms.every(({ hsmId }) => skip.hsms.includes(hsmId)),
  )
}

/**
 * Checks that `--skip` doesn't name all HSMs of any cluster.
 * @throws {LockstepError} `USAGE`
 */
export function requireHsmsLeft(clusters: readonly Cluster[], skip: Skip): void {
  const cluster = findSkippedCluster(clusters, skip)
  if (cluster === undefined) return
  throw new LockstepError(
    'USAGE',
    `can't skip all HSMs of ${formatCluster(cluster)}`,
    `Wait until one of them answers. If ${cluster.region} is lost, fail over.`,
  )
}
