import { activeHsms, type Cluster } from '../../clusters/cluster.js'
import { problemAdvice } from '../../clusters/discovery/problem-advice.js'
import { type Discovery, type DiscoveryProblem, familyOf, isDenied, isGap } from '../../clusters/lineage/family.js'
import type { VerifiedClones } from '../../clusters/lineage/verify-clones.js'
import { migrationWarnings } from '../../clusters/utility.js'
import { groupBy } from '../../common/group-by.js'
import { printable } from '../../host/terminal/printable.js'
import { renderTable } from '../../host/terminal/table.js'
import { nextSteps, renderNext } from '../error-report.js'

/** What `clusters list` prints: one line per cluster, then why families are families. */
export const renderClusters = (discovery: Discovery, width?: number): string => {
  if (discovery.clusters.length === 0) return 'No clusters found.'
  const several = discovery.clusters.some(({ profile, roleArn }) => profile !== null || roleArn !== undefined)
  const head = ['FAMILY', 'CLUSTER', 'REGION', ...(several ? ['THROUGH'] : []), 'STATE', 'TYPE', 'MODE', 'ACTIVE HSMS']
  const rows = discovery.clusters
    .map((cluster) => [
      familyOf(discovery, cluster.clusterId)?.family ?? '',
      cluster.clusterId,
      cluster.region,
      ...(several ? [identityOf(cluster)] : []),
      cluster.state,
      typesOf(cluster),
      cluster.mode ?? '-',
      `${activeHsms(cluster).length} of ${cluster.hsms.length}`,
    ])
    .sort((a, b) => (`${a[0]} ${a[2]}` < `${b[0]} ${b[2]}` ? -1 : 1))
  const evidence = discovery.families.flatMap((family) =>
    family.evidence.map(
      (one) => `${family.family}: ${one.clusterIds.join(' = ')}: ${one.detail} (certainty ${one.certainty})`,
    ),
  )
  const notes = [...evidence, ...migrationWarnings(discovery.clusters, new Date())]
  const table = renderTable(head, rows, width, ['FAMILY'])
  return [table, ...(notes.length > 0 ? ['', ...notes.map(printable)] : [])].join('\n')
}

/** `hsm2m.medium`; during a migration also `hsm2m.medium, 1 hsm1.medium`. */
const typesOf = ({ hsmType, hsms }: Cluster): string => {
  const others = hsms.flatMap((hsm) => (hsm.hsmType === null || hsm.hsmType === hsmType ? [] : [hsm.hsmType]))
  const counted = [...new Set(others)].map((type) => `${others.filter((other) => other === type).length} ${type}`)
  return [hsmType, ...counted].join(', ')
}

/** Lines for stderr: Regions that did not answer, one line per reason, and records that contradict one another. */
export const renderProblems = (discovery: Discovery): string[] => [
  ...[...groupBy(discovery.problems, reasonOf).values()].map((alike) => {
    const [problem, regions] = [alike[0], alike.map(({ region }) => region)]
    const through = [problem.profile && `profile ${problem.profile}`, problem.roleArn].filter(Boolean).join(', ')
    const what = problem.operation === 'DescribeBackups' ? 'backup records not read' : problem.kind
    return printable(`${listed(regions)}${through && ` (${through})`}: ${what}: ${problem.error}`)
  }),
  ...discovery.conflicts.map(({ clusterIds, says, against }) =>
    printable(`${clusterIds.join(' and ')} are not taken for clones: ${says.detail}, yet ${against.detail}`),
  ),
]

/** What brings the missing Regions back, where something else than a permission does; empty otherwise. */
export const renderRemedies = ({ problems }: Discovery): string[] => {
  const advice = problemAdvice(problems.filter((problem) => isGap(problem) && !isDenied(problem)))
  return renderNext(nextSteps(advice)).map(printable)
}

/** What `clusters verify` prints. */
export const renderVerdict = ({ verdict, certainty, clusterIds, evidence, missing }: VerifiedClones): string =>
  [
    `${clusterIds.join(', ')}: ${verdict} (certainty ${certainty} of 4)`,
    ...evidence.map((one) => `  ${one.clusterIds.join(' and ')}: ${one.detail}`),
    ...(missing === null ? [] : [`  missing: ${missing}`]),
  ]
    .map(printable)
    .join('\n')

/** `prod, audit`, or `prod as 111122223333:role/HsmReader`. */
export const identityOf = ({ profile, otherProfiles = [], roleArn }: Cluster): string => {
  const profiles = [profile, ...otherProfiles].map((name) => name ?? 'default').join(', ')
  return roleArn === undefined ? profiles : `${profiles} as ${roleArn.split(':').slice(4).join(':')}`
}

const reasonOf = ({ profile, roleArn, kind, operation, error }: DiscoveryProblem): string =>
  JSON.stringify([profile, roleArn, kind, operation, error])

const listed = (regions: readonly string[]): string =>
  regions.length <= 4 ? regions.join(', ') : `${regions.slice(0, 3).join(', ')} and ${regions.length - 3} more Regions`
