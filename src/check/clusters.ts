import { chooseUtility, type UtilityChoice, type UtilityName } from '../clusters/choose-utility.js'
import { checkClones, otherClones } from '../clusters/clone-verdict.js'
import {
  type Cluster,
  type ClusterRef,
  isEmpty,
  type Listing,
  requireDistinctAddresses,
  toListing,
} from '../clusters/cluster.js'
import { type Discovery, findCluster, lookForCluster } from '../clusters/discovery/discovery.js'
import { gapNotices, isGap, unansweredIn } from '../clusters/discovery/region-problems.js'
import { originNotices } from '../clusters/discovery/unseen-origins.js'
import { backedUpIn, type ClusterBackup } from '../clusters/lineage/backup.js'
import { migrationWarnings } from '../clusters/migration.js'
import { LockstepError } from '../common/errors.js'
import type { ClusterId, RegionName } from '../common/ids.js'
import type { Notice } from '../common/problems/problem.js'
import type { TargetProblem } from '../common/problems/rotation.js'
import type { Target } from '../hsm/target.js'
import { readListing } from '../rotation/record/targets.js'
import { error, type Finding, findingOf, unknown, warning } from './findings.js'

/** One of a family's clusters, as AWS lists it. */
export interface ListedCluster
  extends Partial<Pick<Cluster, 'profile' | 'roleArn' | 'zones' | 'networkType'>> {
  readonly clusterId: ClusterId
  readonly region: RegionName
  readonly listing: Listing
  /** The time of the backup that it was created from, if AWS lists that: UTC, ISO 8601. */
  readonly restoredFrom?: string | null
  /** If it has no HSMs, its next one comes from the newest of these. */
  readonly backups?: Survey['backups']
  /** Those that AWS is about to delete. They can still be restored. */
  readonly deletedBackups?: Survey['backups']
}

/** What AWS says about a family. */
export interface Survey {
  readonly utility: UtilityName
  /** The source comes first. */
  readonly clusters: readonly ListedCluster[]
  /** The usable backups of these clusters, and their copies in other Regions. */
  readonly backups: readonly Pick<
    ClusterBackup,
    'backupId' | 'clusterId' | 'sourceCluster' | 'region' | 'createdAt'
  >[]
  /** It's set if other Regions weren't searched for clones. */
  readonly searchedOnly?: readonly RegionName[] | undefined
  /** They are about the clones and the search, not about the state of a cluster. */
  readonly findings: readonly Finding[]
}

/**
 * Finds a family in what AWS has listed.
 * @param discovery with every backup
 * @throws {LockstepError} `CLUSTER_NOT_FOUND` for a cluster whose Region isn't known either;
 *   `AMBIGUOUS_CLUSTER`, `DUPLICATE_ADDRESS`, `HSM_TYPE_NOT_SUPPORTED`
 */
export const surveyOf = (
  discovery: Discovery,
  refs: readonly ClusterRef[],
  choice: UtilityChoice,
  now: Date,
): Survey => {
  const clusters = refs.map((ref) => listedIn(discovery, ref))
  const found = refs.map((ref) => lookForCluster(discovery, ref)).filter((one) => one !== undefined)
  requireDistinctAddresses(found)
  const [source, ...clones] = found
  const warn = (notice: Notice) => warning(null, { code: 'NOTICE', notice })
  return {
    utility: source === undefined ? 'cloudhsm-cli' : chooseUtility(choice, found).utility,
    clusters,
    searchedOnly: discovery.searchedOnly,
    backups: (discovery.everyBackup ?? []).filter(
      (backup) => backup.state === 'READY' && isBackupOf(backup, found),
    ),
    findings: [
      ...clones.flatMap((clone) => lineageFindings(discovery, source as Cluster, clone)),
      ...otherClones(discovery, refs).map((clone) =>
        error(clone.region, {
          code: 'CLONE_NOT_LISTED',
          clusterId: clone.clusterId,
          ...(isEmpty(clone) && { isEmpty: true }),
        }),
      ),
      // No change ends the warning about an expired backup, so a monitor would have it for good.
      ...originNotices(discovery, refs)
        .filter(({ reason }) => reason !== 'unknown')
        .map(warn),
      ...gapNotices({ problems: problemsElsewhere(discovery, clusters) }).map(warn),
      ...backupFindings(discovery, clusters),
      ...migrationWarnings(found, now).map(warn),
    ],
  }
}

const listedIn = (discovery: Discovery, ref: ClusterRef): ListedCluster => {
  const { clusterId, region } = ref
  if (region === undefined || lookForCluster(discovery, ref) !== undefined) {
    const cluster = findCluster(discovery, ref)
    const { profile, roleArn, zones = [] } = cluster
    const backups = (discovery.everyBackup ?? []).filter(
      (backup) => backup.region === cluster.region && isBackupOf(backup, [cluster]),
    )
    return {
      clusterId,
      region: cluster.region,
      profile,
      ...(roleArn && { roleArn }),
      zones,
      ...(cluster.networkType && { networkType: cluster.networkType }),
      listing: toListing(cluster),
      restoredFrom:
        discovery.everyBackup?.find(({ backupId }) => backupId === cluster.sourceBackupId)
          ?.createdAt ?? null,
      backups: backups.filter((backup) => backup.state === 'READY'),
      deletedBackups: backups.filter((backup) => backup.state === 'PENDING_DELETION'),
    }
  }
  const [gap] = unansweredIn(discovery, region)
  const listing: Listing = gap ? { kind: 'no-answer', failure: gap.failure } : { kind: 'not-found' }
  return { clusterId, region, listing }
}

const isBackupOf = (backup: ClusterBackup, clusters: readonly Cluster[]): boolean =>
  clusters.some(
    ({ clusterId, sourceBackupId }) =>
      clusterId === backedUpIn(backup) || sourceBackupId === backup.backupId,
  )

const lineageFindings = (discovery: Discovery, source: Cluster, clone: Cluster): Finding[] => {
  try {
    const notices = checkClones(discovery, [source, clone], 'warn')
    return notices.map((notice) => unknown(clone.region, { code: 'NOTICE', notice }))
  } catch (thrown) {
    if (!(thrown instanceof LockstepError)) throw thrown
    return [findingOf(thrown.problem, clone.region)]
  }
}

const problemsElsewhere = ({ problems }: Discovery, clusters: readonly ListedCluster[]) =>
  problems.filter(({ region }) => !clusters.some((cluster) => cluster.region === region))

const backupFindings = ({ problems }: Discovery, clusters: readonly ListedCluster[]): Finding[] =>
  clusters.flatMap(({ region }) =>
    problems
      .filter((problem) => problem.region === region && problem.operation === 'DescribeBackups')
      .filter(isGap)
      .map((problem) => unknown(region, { code: 'BACKUPS_NOT_LISTED', problem })),
  )

/** AWS is changing such a cluster. No rotation may use it, but applications still log in. */
const CHANGING_STATES = [
  'MODIFY_IN_PROGRESS',
  'PENDING_ROLLBACK',
  'ROLLBACK_IN_PROGRESS',
  'UPDATE_IN_PROGRESS',
]

/** The HSMs of a cluster that a utility can connect to, and why it can't use the others. */
export const targetsIn = (
  { clusterId, region, listing }: ListedCluster,
  utility: UtilityName,
): { readonly targets: readonly Target[]; readonly problems: readonly TargetProblem[] } => {
  const known = { clusterId, region, profile: null, account: null, hsmIds: [] }
  const isChanging = listing.kind === 'listed' && CHANGING_STATES.includes(listing.state)
  const usable = isChanging ? { ...listing, state: 'ACTIVE' } : listing
  const { targets, unusable } = readListing(utility, known, usable, { skipped: [], inUse: [] })
  const problems = unusable.map(
    ({ hsmIds, ...facts }): TargetProblem => ({ ...facts, where: { region, clusterId, hsmIds } }),
  )
  // A rotation ignores a deleted cluster, and uses the rest of a degraded one.
  const isUnexplained = isChanging || problems.length === 0
  if (isUnexplained && listing.kind === 'listed' && listing.state !== 'ACTIVE') {
    const where = { region, clusterId, hsmIds: [] }
    problems.push({ code: 'CLUSTER_NOT_ACTIVE', where, state: listing.state })
  }
  return { targets: targets ?? [], problems }
}

/** How many HSMs AWS lists in a cluster. It's null if AWS didn't list the cluster. */
export const countHsms = ({ listing }: ListedCluster): number | null =>
  listing.kind === 'listed' ? listing.hsms.length : null

/** The clusters that the settings list as cold, and AWS without HSMs. */
export const coldClustersIn = (
  survey: Survey | null,
  mayBeCold: readonly ClusterId[],
): readonly ListedCluster[] =>
  (survey?.clusters ?? []).filter(
    ({ clusterId, listing }) =>
      mayBeCold.includes(clusterId) && listing.kind === 'listed' && isEmpty(listing),
  )
