// Decides which clusters a command works on: those of a family, or those found from `--cluster`.

import type { Aws } from '../aws/aws.js'
import { LockstepCommand } from '../core/errors/command.js'
import { catchExpected, LockstepError, Message, settleAll } from '../core/errors/errors.js'
import type { ClusterId, RegionName } from '../core/ids.js'
import type { Io } from '../core/io/io.js'
import { requireClones } from '../core/model/clones.js'
import {
  type Cluster,
  type ClusterRef,
  formatCluster,
  hsmIdsOf,
  isCold,
} from '../core/model/cluster.js'
import { Skip } from '../core/model/skip.js'
import { pluralize } from '../core/text/format.js'
import type { FamilyContext } from '../family/context/family.js'
import type { ClusterSettings } from '../family/settings/settings.js'
import { includedRegions, requireHsmsLeft, requireKnownHsms } from '../family/settings/skip.js'
import {
  type Discovery,
  formatRegionFailures,
  type RegionFailure,
  requireCluster,
  searchProfiles,
} from './discover.js'

/** The flags that name clusters without lockstep.yaml, and the services needed to find them. */
export interface ClusterSelector {
  readonly aws: Aws
  readonly io: Io
  /**
   * With one `--cluster`, use it and its clones. With several, use exactly those. With none, use
   * the only group found.
   */
  readonly refs: readonly ClusterRef[]
  readonly profiles?: readonly string[] | undefined
  /** Limits the search to these Regions and the Regions of `refs`. */
  readonly regions?: readonly RegionName[] | undefined
  /** Without `refs`, these clusters and their clones are chosen only if there are no others. */
  readonly known?: readonly ClusterSettings[] | undefined
}

/** The clones that a command works on. */
export interface ChosenClusters {
  /** The clusters with HSMs, source first. Skipped HSMs are still listed. */
  readonly clusters: readonly [Cluster, ...Cluster[]]
  /** The clusters without HSMs. */
  readonly cold: readonly Cluster[]
  /** The clusters that are cold, or in a skipped Region. */
  readonly omitted: readonly ClusterId[]
  /**
   * Every cluster that AWS listed, including unrelated clusters, whose HSMs may have the same IP
   * addresses as the clones' HSMs.
   */
  readonly listed: readonly Cluster[]
  /** Where the search for clones has failed. Each failure was reported as a warning. */
  readonly failures: readonly RegionFailure[]
}

interface Found {
  readonly clones: readonly Cluster[]
  readonly listed: readonly Cluster[]
  readonly failures?: readonly RegionFailure[]
}

/**
 * Finds the clusters of a family, or those that `--cluster` names. Reports a warning if the search
 * may have missed clones.
 * @param skip lockstep makes no AWS calls to its Regions
 * @throws {LockstepError} `USAGE`, `CLUSTER_NOT_FOUND`, `CLUSTER_UNUSABLE`, `NOT_A_CLONE`, or one
 *   of the `AWS_` codes
 */
export async function chooseClusters(
  from: FamilyContext | ClusterSelector,
  skip = Skip.NOTHING,
): Promise<ChosenClusters> {
  const isFamily = 'settings' in from
  const found = isFamily ? await listFamily(from, skip) : await findNamed(from, skip)
  const { clones, listed, failures = [] } = found
  requireClones(clones)
  requireKnownHsms(skip, hsmIdsOf(clones))
  requireHsmsLeft(clones, skip)

  const [source, ...others] = clones.filter((cluster) => !isCold(cluster))
  if (source === undefined) {
    throw new LockstepError('CLUSTER_UNUSABLE', 'all of the clusters are skipped or have no HSMs', {
      instruction: 'See your clusters:',
      command: new LockstepCommand('clusters list'),
    })
  }
  const cold = clones.filter(isCold)
  const named = isFamily ? from.settings.members : from.refs
  const skipped = named.filter(({ region }) => region && skip.regions.includes(region))
  const omitted = [...cold, ...skipped].map(({ clusterId }) => clusterId)
  return { clusters: [source, ...others], cold, omitted, listed, failures }
}

async function listFamily(family: FamilyContext, skip: Skip): Promise<Found> {
  const { members } = family.settings
  const regions = includedRegions(family.settings, skip)
  const listed = (await settleAll(regions.map((region) => listRegion(family, region)))).flat()
  const clones = members.flatMap((member) =>
    listed.filter(({ clusterId }) => clusterId === member.clusterId),
  )
  return { clones, listed: family.seenClusters() }
}

async function listRegion(family: FamilyContext, region: RegionName): Promise<readonly Cluster[]> {
  const clusters = await catchExpected(family.listClusters(region))
  if (!(clusters instanceof LockstepError)) return clusters
  if (clusters.code !== 'AWS_UNREACHABLE') throw clusters
  throw clusters.withRemedy(
    `To go on without that Region, add --skip ${region}, or for a sync, name the other clusters with --cluster.`,
  )
}

async function findNamed(named: ClusterSelector, skip: Skip): Promise<Found> {
  const refs = named.refs.filter(({ region }) => !region || !skip.regions.includes(region))
  if (refs.length === 0 && named.refs.length > 0) return { clones: [], listed: [] }
  const isExact = named.refs.length > 1
  const regions = isExact && refs.every(({ region }) => region !== undefined) ? [] : named.regions
  const discovery = await searchProfiles(named.aws, {
    profiles: named.profiles,
    refs,
    regions,
    without: skip.regions,
  })
  const found = [...new Set(refs.map((ref) => requireCluster(discovery, ref)))]
  if (isExact) return { clones: found, listed: discovery.clusters }

  for (const failure of formatRegionFailures(discovery.failures)) {
    named.io.report({
      type: 'warning',
      message: failure.withPrefix('The search may have missed some clones: '),
    })
  }
  const source = found[0] ?? requireOnlySource(discovery, named.known)
  const group = discovery.groups.find(({ clusters }) => clusters.includes(source))
  const clones = [...new Set([source, ...(group?.clusters ?? [])])]
  for (const { clusterId, message } of discovery.unseenOrigins) {
    if (clones.some((clone) => clone.clusterId === clusterId)) {
      named.io.report({ type: 'warning', message })
    }
  }
  return { clones, listed: discovery.clusters, failures: discovery.failures }
}

/**
 * Picks the source when no `--cluster` is given: the first cluster with HSMs in the only group of
 * clones. A cluster without clones is considered only if no cluster with HSMs has a clone.
 * @throws {LockstepError} `CLUSTER_NOT_FOUND` if there is no candidate, `USAGE` if there are
 *   several
 */
function requireOnlySource(
  { groups, searched }: Discovery,
  known: readonly ClusterSettings[] = [],
): Cluster {
  const running = groups.filter(({ clusters }) => clusters.some(hasHsms))
  const others = running.filter(
    ({ clusters }) =>
      !clusters.some((one) => known.some(({ clusterId }) => clusterId === one.clusterId)),
  )
  const offered = others.length > 0 ? others : running
  const cloned = offered.filter(({ clusters }) => clusters.length > 1)
  const sources = (cloned.length > 0 ? cloned : offered).flatMap(
    ({ clusters }) => clusters.find(hasHsms) ?? [],
  )
  const [source] = sources
  if (source === undefined) {
    throw new LockstepError(
      'CLUSTER_NOT_FOUND',
      `found no cluster with HSMs in ${pluralize(searched.length, 'Region')}`,
      'To search another AWS account, add --profile NAME.',
    )
  }
  if (sources.length === 1) return source
  const choices = sources.map(
    (cluster) =>
      `For ${cluster.nameTag ?? 'one of the groups'}, add --cluster ${formatCluster(cluster)}`,
  )
  const headline = `found ${sources.length} unrelated groups of clusters`
  throw new LockstepError('USAGE', new Message(headline, ...choices))
}

function hasHsms({ hsms }: Cluster): boolean {
  return hsms.length > 0
}
