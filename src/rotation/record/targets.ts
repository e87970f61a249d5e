import type { UtilityName } from '../../clusters/choose-utility.js'
import {
  addressOf,
  isDeleted,
  type KnownCluster,
  type Listing,
  secondAddress,
} from '../../clusters/cluster.js'
import { groupBy } from '../../common/group-by.js'
import type { HsmId } from '../../common/ids.js'
import type { AwsFailure } from '../../common/problems/aws-failure.js'
import type { Stage } from '../../common/stages.js'
import { type Target, targetsOf } from '../../hsm/target.js'

export const ROLLOUTS = ['one-region-at-a-time', 'all-at-once'] as const
export type Rollout = (typeof ROLLOUTS)[number]

/** Targets that are changed in parallel. */
export interface Group {
  readonly stage: Exclude<Stage, 'finalize'>
  readonly targets: readonly PlannedTarget[]
}

export interface PlannedTarget extends Target {
  /** With CMU: the target of an earlier group from which `syncUser` replicates the users. */
  readonly origin?: Target
}

/** Why AWS's list keeps lockstep from using a cluster, or some of its HSMs. */
type Unusable = { readonly hsmIds: readonly HsmId[] } & (
  | { readonly code: 'REGION_NOT_RESPONDING'; readonly detail: ''; readonly failure: AwsFailure }
  | { readonly code: 'CLUSTER_NOT_FOUND' }
  | { readonly code: 'CLUSTER_NOT_ACTIVE' | 'HSM_NOT_ACTIVE'; readonly state: string }
)

/** A cluster is DEGRADED if one of its HSMs is; the others can be used. */
const USABLE_CLUSTER_STATES = ['ACTIVE', 'DEGRADED']

/**
 * Turns what AWS says about a cluster into targets.
 * @param inUse HSMs that the run already works with. They stay targets whatever their state, and
 *   must answer.
 * @returns `targets` is null if they aren't known
 */
export const readListing = (
  utility: UtilityName,
  { clusterId, region }: KnownCluster,
  listing: Listing,
  { skipped, inUse }: { skipped: readonly (HsmId | null)[]; inUse: readonly HsmId[] },
): { targets: readonly Target[] | null; unusable: readonly Unusable[] } => {
  const wholeCluster = (unusable: Unusable) => ({ targets: null, unusable: [unusable] })
  if (listing.kind === 'not-found') return wholeCluster({ code: 'CLUSTER_NOT_FOUND', hsmIds: [] })
  if (listing.kind === 'no-answer') {
    return wholeCluster({
      code: 'REGION_NOT_RESPONDING',
      hsmIds: [],
      detail: '',
      failure: listing.failure,
    })
  }
  if (!USABLE_CLUSTER_STATES.includes(listing.state) && !isDeleted(listing)) {
    return wholeCluster({ code: 'CLUSTER_NOT_ACTIVE', hsmIds: [], state: listing.state })
  }

  // Its next HSM comes from a backup, which may have the old password.
  if (listing.hsms.length === 0 && !isDeleted(listing)) {
    return {
      targets: [],
      unusable: [{ code: 'CLUSTER_NOT_ACTIVE', hsmIds: [], state: 'without HSMs' }],
    }
  }

  const unusable: Unusable[] = []
  const hsms = listing.hsms.flatMap((hsm) => {
    const { hsmId, state } = hsm
    if (skipped.includes(hsmId)) return []
    const eniIp = addressOf(hsm)
    if (eniIp !== null && (state === 'ACTIVE' || inUse.includes(hsmId)))
      return [{ hsmId, eniIp, ...secondAddress(hsm) }]
    unusable.push({
      code: 'HSM_NOT_ACTIVE',
      hsmIds: [hsmId],
      state: state === 'ACTIVE' ? 'without an address' : state,
    })
    return []
  })
  const ignored = listing.hsms
    .map(({ hsmId }) => hsmId)
    .filter((id) => !hsms.some(({ hsmId }) => hsmId === id))
    .concat(listing.leavingHsmIds ?? [])
  return { targets: targetsOf(utility, { clusterId, region, hsms, ignored }), unusable }
}

/**
 * Orders the work: the first target, then a canary in another cluster, then the others.
 * @param targets the source cluster's first
 * @param isLate whether a target didn't answer when the run began. Those come last.
 * @param begun clusters that go together with the first target, because an earlier run may have
 *   changed them
 */
export const groupsOf = (
  utility: UtilityName,
  targets: readonly Target[],
  rollout: Rollout,
  isLate: (target: Target) => boolean,
  begun: readonly string[] = [],
): readonly Group[] => {
  const late = targets.filter(isLate)
  const [source, ...others] = targets.filter((target) => !isLate(target))
  // With CMU, a cluster's HSMs are in several groups, and the record doesn't say which of them were
  // reached.
  const again = utility === 'cmu' ? [] : others.filter(({ clusterId }) => begun.includes(clusterId))
  const inOtherCluster = others.find(({ clusterId }) => clusterId !== source?.clusterId)
  const canary = again.length > 0 ? undefined : (inOtherCluster ?? others[0])
  const rest = others.filter((target) => target !== canary && !again.includes(target))
  const waves =
    rollout === 'all-at-once' ? [rest] : [...groupBy(rest, ({ region }) => region).values()]

  return inOrder(utility, [
    { stage: 'source', targets: source === undefined ? [] : [source, ...again] },
    { stage: 'canary', targets: canary === undefined ? [] : [canary] },
    ...[...waves, late].map((wave) => ({ stage: 'rollout' as const, targets: wave })),
  ])
}

/**
 * Orders a repair, whose password needs no canary. The targets with a defect come after the others:
 * so their applications stop as briefly as possible, and `syncUser` has verified HSMs to read from.
 */
export const repairGroupsOf = (
  utility: UtilityName,
  targets: readonly Target[],
  isLate: (target: Target) => boolean,
  hasDefect: (target: Target) => boolean,
): readonly Group[] => {
  const responsive = targets.filter((target) => !isLate(target))
  const sound = responsive.filter((target) => !hasDefect(target))
  const waves = [sound, responsive.filter(hasDefect), targets.filter(isLate)]
  return inOrder(
    utility,
    waves.map((wave) => ({ stage: 'rollout', targets: wave })),
  )
}

/** Drops empty groups. With CMU, it gives each target an origin in an earlier group. */
const inOrder = (utility: UtilityName, planned: readonly Group[]): readonly Group[] => {
  const targets = planned.flatMap((group) => group.targets)
  const groups: Group[] = []
  for (const { stage, targets: members } of planned) {
    // Each HSM does one thing at a time, so the replications of a group come from as many HSMs as
    // possible.
    const origins = utility === 'cmu' ? groups.flatMap((group) => group.targets).reverse() : []
    const withOrigin = (target: Target, index: number): PlannedTarget => {
      const origin = targets.find(({ id }) => id === origins[index % origins.length]?.id)
      return origin === undefined ? target : { ...target, origin }
    }
    if (members.length > 0) groups.push({ stage, targets: members.map(withOrigin) })
  }
  return groups
}
