import { showCluster } from '../../clusters/cluster.js'
import type {
  CloneDoubt,
  CloneFact,
  ClustersNotice,
  ClustersProblem,
  UnseenOrigin,
} from '../../common/problems/clusters.js'
import { counted, cutShort } from '../../common/text.js'
import type { Advice } from '../error-report.js'
import { formatFailure, wordsOfFailure } from './aws-failures.js'
import { ifAnyLost } from './dr-advice.js'
import { formatCloneFact, formatDoubt } from './lineage.js'
import { formatProblems, problemAdvice } from './regions.js'
import type { Words } from './row.js'
import { type Notices, type Rows, refused, warning } from './row.js'

const explainLineage = (facts: readonly CloneFact[], doubts: readonly CloneDoubt[]): Advice[] => [
  `Why: ${[...facts.map(formatCloneFact), ...doubts.map(formatDoubt)].join('; ')}.`,
  { text: 'See which clusters are clones', command: 'lockstep clusters list' },
]

export const CLUSTERS_ROWS: Rows<ClustersProblem> = {
  NO_CREDENTIALS: refused('There are no usable AWS credentials', ({ problems }) => [
    'no usable AWS credentials',
    ...new Set(problems.map(({ failure }) => wordsOfFailure(failure)[0])),
    ...problemAdvice(problems),
    { text: 'Test your credentials', command: 'aws sts get-caller-identity' },
  ]),
  DISCOVERY_FAILED: refused('No Region listed its clusters', {
    'all-regions': ({ problems }) => {
      const advice = problemAdvice(problems)
      return [
        "can't list the clusters of any Region",
        ...formatProblems(problems, 3).slice(0, 3),
        ...advice,
        advice.length === 0 &&
          'Check that this host can reach AWS, and your proxy and endpoint settings.',
      ]
    },
    // This becomes the `detail` of `REGION_NOT_RESPONDING` in a journal.
    'one-region': ({ failure }) => [formatFailure(failure)],
  }),
  CLUSTER_NOT_FOUND: refused("AWS answered, but doesn't list the cluster", {
    'not-discovered': ({ ref, region, searched, problems, similarRef }, situation) => {
      const isItsRegionSearched = region !== null && searched.includes(region)
      const isCertain = problems.length === 0 && (region === null || isItsRegionSearched)
      return [
        isCertain
          ? `AWS doesn't list ${ref} for these credentials`
          : `can't check whether ${ref} exists`,
        !isItsRegionSearched && `Searched ${cutShort(searched)}.`,
        ...formatProblems(problems),
        ...problemAdvice(problems),
        ...ifAnyLost(problems, situation),
        similarRef !== null && `Did you mean ${similarRef}?`,
        { text: 'See your clusters', command: 'lockstep clusters list' },
      ]
    },
  }),
  AMBIGUOUS_CLUSTER: refused('Several Regions have a cluster with this ID', ({ ref, matches }) => [
    `${ref} exists in several Regions`,
    `Name it with its Region: ${matches.join(' or ')}.`,
  ]),
  NOT_A_CLONE: refused(
    'Two clusters have different certificates or modes',
    ({ clusterIds, facts, doubts }) => [
      `${clusterIds.join(' and ')} aren't clones`,
      ...explainLineage(facts, doubts),
    ],
  ),
  CLONE_NOT_VERIFIED: refused(
    "AWS doesn't show that two clusters are clones",
    ({ clusterIds, facts, doubts }) => [
      `can't verify that ${clusterIds.join(' and ')} are clones`,
      ...explainLineage(facts, doubts),
    ],
  ),
  DUPLICATE_ADDRESS: refused(
    'HSMs of different clusters have the same address',
    ({ address, hsms }) => [
      `${counted(hsms.length, 'HSM')} have the same address, ${address}`,
      ...hsms.map((hsm) => `${hsm.hsmId} is in ${showCluster(hsm)}.`),
      'This host can reach only one of them. Work on each cluster from a host in its own network.',
    ],
  ),
  HSM_TYPE_NOT_SUPPORTED: refused('CMU supports only `hsm1.medium`', ({ cluster, hsmType }) => [
    `cloudhsm_mgmt_util doesn't support ${hsmType} HSMs`,
    {
      text: `${showCluster(cluster)} has that type. Use CloudHSM CLI`,
      flags: { utility: 'cloudhsm-cli' },
    },
  ]),
}

const wordsOfOrigin = (unseen: UnseenOrigin): Words => {
  const cluster = showCluster(unseen.cluster)
  if (unseen.reason === 'unknown') {
    const problems = unseen.problem ? [unseen.problem] : []
    const why =
      formatProblems(problems)[0] ??
      "AWS didn't list its backup, which may have expired, or be another account's."
    return [
      `can't tell which cluster ${cluster} was cloned from\n${why}`,
      ...problemAdvice(problems),
    ]
  }
  const origin = showCluster(unseen.origin)
  const headline = `${cluster} is a clone of ${origin}`
  const effect = 'If that cluster still exists, it keeps its passwords when you change these.'
  if (unseen.reason === 'other-region') {
    return [
      `${headline}\nlockstep has no list of the clusters in that Region. ${effect}`,
      `To include it, add the destination ${origin}.`,
    ]
  }
  const account = unseen.account === null ? 'another account' : `account ${unseen.account}`
  return [
    `${headline}\nIt's in ${account}, which wasn't searched. ${effect}`,
    `To include it, add the destination PROFILE:${origin}, with a profile of that account.`,
    'For a job, list both accounts in an --accounts file: see docs/aws-access.md.',
  ]
}

export const CLUSTERS_NOTICES: Notices<ClustersNotice> = {
  CLUSTER_COLD: ({ cluster }) => `${showCluster(cluster)} is cold, and isn't included.`,
  CLONES_NOT_CHECKED: ({ problems }) =>
    warning(`Can't check for more clones: ${formatProblems(problems).join('; ')}`),
  ORIGIN_NOT_SEEN: (unseen) => warning(...wordsOfOrigin(unseen)),
  ADDRESS_SHARED: ({ address, cluster, other }) =>
    warning(
      `two clusters have an HSM at ${address}\nlockstep can't tell which one answers there.`,
      `Check that this host's route leads to ${showCluster(cluster)}, and not to ${showCluster(other)}.`,
    ),
  SEARCH_NARROWED: ({ regions }) => warning(`Searched only ${regions.join(', ')} for more clones.`),
  CLONES_UNVERIFIED: ({ clusters, doubts }) =>
    `Can't verify that ${clusters.map(showCluster).join(' and ')} are clones: ${doubts.map(formatDoubt).join('; ')}`,
  CANNOT_REPLICATE_TO_HSM1: ({ cluster, hsmType, newerType }) =>
    warning(
      `${showCluster(cluster)} is ${hsmType}. AWS can't replicate users to it from ${newerType}.`,
    ),
  MIGRATION_CAN_BE_ROLLED_BACK: ({ cluster, until }) =>
    warning(
      `${showCluster(cluster)} was migrated to another HSM type. You can roll that back until ${until}, which restores the old password.`,
    ),
}
