import type { UtilityName } from '../clusters/choose-utility.js'
import { activeHsms, type Cluster, showCluster } from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import type { FamilySettings, Member } from '../family/family.js'
import { type Target, targetsOf } from '../hsm/target.js'
import type { StoredState } from '../state/stored-state.js'
import type { Region } from './region.js'

/** A cluster of the family that has HSMs, with the state that speaks for it. */
export interface RunningCluster extends Member {
  readonly state: StoredState
  readonly targets: readonly [Target, ...Target[]]
  /** It's false if one of its HSMs is skipped. */
  readonly isWhole: boolean
}

/** Some targets of one cluster, which are set in turn. */
export interface StagePart {
  readonly cluster: RunningCluster
  readonly targets: readonly Target[]
}

/** The stages of a change. Each may be empty, and its parts are set at once. */
type Stages = Readonly<Record<'source' | 'canary' | 'rollout', readonly StagePart[]>>

/**
 * Returns a Region's clusters that have HSMs, without the HSMs that `--skip` names.
 * @throws {LockstepError} `CLUSTER_UNUSABLE` if a change could miss an HSM
 */
export function runningClusters(
  { members }: FamilySettings,
  { clusters, state }: Pick<Region, 'clusters' | 'state'>,
  utility: UtilityName,
  skip: readonly string[],
): RunningCluster[] {
  return members.flatMap((member): RunningCluster[] => {
    const { clusterId, region, role } = member
    const cluster = clusters.find((listed) => listed.clusterId === clusterId)
    if (cluster === undefined || (role === 'cold' && cluster.hsms.length === 0)) return []
    const skipped = cluster.hsms.map(({ hsmId }) => hsmId).filter((hsmId) => skip.includes(hsmId))
    requireActive(cluster, skipped)

    const hsms = activeHsms(cluster).filter(({ hsmId }) => !skipped.includes(hsmId))
    const ignored = [...skipped, ...(cluster.leavingHsmIds ?? [])]
    const [first, ...others] = targetsOf(utility, { clusterId, region, hsms, ignored })
    if (first === undefined) {
      throw new LockstepError(
        'CLUSTER_UNUSABLE',
        `${showCluster(cluster)} has no HSM to work with`,
        {
          hints: [
            skipped.length > 0
              ? `You can't skip a cluster's last HSM. Use --skip ${region} instead.`
              : 'If it is a cold standby, list it under "cold" in lockstep.yaml.',
          ],
        },
      )
    }
    return [{ ...member, state, targets: [first, ...others], isWhole: skipped.length === 0 }]
  })
}

/** The source is the first target. The canary is one of the next cluster, if there is such a cluster. */
export function stagesOf(clusters: readonly RunningCluster[]): Stages {
  const source = clusters[0]?.targets[0]
  const canary = clusters[1]?.targets[0] ?? clusters[0]?.targets[1]
  return {
    source: partsWith(clusters, (target) => target === source),
    canary: partsWith(clusters, (target) => target === canary),
    rollout: partsWith(clusters, (target) => target !== source && target !== canary),
  }
}

/** Picks targets, and groups them by their cluster. */
export function partsWith(
  clusters: readonly RunningCluster[],
  pick: (target: Target) => boolean,
): StagePart[] {
  return clusters
    .map((cluster) => ({ cluster, targets: cluster.targets.filter(pick) }))
    .filter(({ targets }) => targets.length > 0)
}

/** An HSM that is joining misses a change to users, and never catches up. */
function requireActive(cluster: Cluster, skipped: readonly string[]): void {
  const usable = [...activeHsms(cluster).map(({ hsmId }) => hsmId), ...skipped]
  const hsm = cluster.hsms.find(({ hsmId }) => !usable.includes(hsmId))
  if (hsm !== undefined) {
    throw new LockstepError(
      'CLUSTER_UNUSABLE',
      `${hsm.hsmId} (${cluster.region}) is ${hsm.state}`,
      {
        hints: [`Wait until it's ACTIVE, or leave it out with --skip ${hsm.hsmId}.`],
      },
    )
  }
  if (cluster.state === 'ACTIVE' || (cluster.state === 'DEGRADED' && skipped.length > 0)) return
  throw new LockstepError('CLUSTER_UNUSABLE', `${showCluster(cluster)} is ${cluster.state}`, {
    hints: [`Wait until it's ACTIVE, or leave its Region out with --skip ${cluster.region}.`],
  })
}
