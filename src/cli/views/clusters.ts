import { accountOf } from '../../aws/access.js'
import { activeHsms, type Cluster, isDeleted, originalFirst } from '../../clusters/cluster.js'
import type { Discovery } from '../../clusters/discovery/discovery.js'
import { isGap, unansweredIn } from '../../clusters/discovery/region-problems.js'
import { originNotices } from '../../clusters/discovery/unseen-origins.js'
import type { CloneEvidence } from '../../clusters/lineage/group.js'
import { migrationWarnings } from '../../clusters/migration.js'
import { groupBy } from '../../common/group-by.js'
import { counted, cutShort } from '../../common/text.js'
import { formatNotice, formatWarning } from '../catalog/catalog.js'
import { formatCloneFact, formatDoubt } from '../catalog/lineage.js'
import { formatProblems, problemAdvice } from '../catalog/regions.js'
import { renderNext, resolveAdvice } from '../error-report.js'
import { columns, paint } from '../terminal/style.js'

/** `clusters list`: each group of clones, then the clusters without clones. */
export const renderClusters = (discovery: Discovery, verbose: boolean): string[] => {
  const limit = unansweredIn(discovery).length > 0 ? 'in the Regions that answered' : 'from here'
  if (discovery.clusters.length === 0) return [`No clusters seen ${limit}`]
  const groups = discovery.families.map(({ clusterIds, evidence }) => ({
    members: discovery.clusters
      .filter(({ clusterId }) => clusterIds.includes(clusterId))
      .sort(originalFirst),
    evidence,
  }))
  const section = (
    heading: string,
    members: readonly Cluster[],
    evidence: readonly CloneEvidence[] = [],
  ) => [
    paint('heading', heading),
    ...clusterRows(members, verbose),
    ...(verbose ? formatEvidence(evidence, members.length).map((text) => `  Why: ${text}`) : []),
  ]
  const single = groups.flatMap(({ members }) => (members.length === 1 ? members : []))
  const hasOrigin = ({ clusterId }: Cluster) =>
    discovery.unseenOrigins?.some(({ cluster }) => cluster.clusterId === clusterId)
  const cloned = single.filter(hasOrigin)
  const alone = single.filter((cluster) => !hasOrigin(cluster))
  return [
    ...groups
      .filter(({ members }) => members.length > 1)
      .flatMap(({ members, evidence }) =>
        section(`${members.length} clones of each other`, members, evidence),
      ),
    ...(cloned.length === 0
      ? []
      : section("Cloned from a cluster that isn't seen from here", cloned)),
    ...(alone.length === 0 ? [] : section(`No clone seen ${limit}`, alone)),
    ...renderOrigins(discovery),
    ...migrationWarnings(discovery.clusters, new Date()).map((notice) => formatWarning(notice)),
  ]
}

/** The warnings about clones that the search couldn't have listed. */
export const renderOrigins = (discovery: Discovery): string[] =>
  originNotices(discovery, discovery.clusters).map((notice) => formatNotice(notice))

/** One line for each cluster. `verbose` adds one for each HSM. */
export const clusterRows = (clusters: readonly Cluster[], verbose = false): readonly string[] => {
  const rows = columns(
    clusters.map((cluster) => {
      const { region, clusterId, hsms, hsmType } = cluster
      return [
        region,
        clusterId,
        counted(hsms.length, 'HSM'),
        hsmType,
        remarksOn(cluster, verbose).join(', '),
      ]
    }),
  )
  const hsmRows = (cluster: Cluster) =>
    columns(
      cluster.hsms.map((hsm) => [
        `  ${hsm.hsmId}`,
        [hsm.eniIp, hsm.eniIpV6].filter((address) => address !== null).join(' '),
        hsm.availabilityZone ?? '',
        hsm.state,
      ]),
    )
  return verbose
    ? clusters.flatMap((cluster, index) => [rows[index] ?? '', ...hsmRows(cluster)])
    : rows
}

const remarksOn = (cluster: Cluster, verbose: boolean): string[] => {
  const { state, hsms, hsmType, mode, profile, roleArn } = cluster
  const inactive = hsms.length - activeHsms(cluster).length
  const otherTypes = new Set(
    hsms.flatMap((hsm) => (hsm.hsmType && hsm.hsmType !== hsmType ? [hsm.hsmType] : [])),
  )
  return [
    state !== 'ACTIVE' && paint(isDeleted(cluster) ? 'detail' : 'warning', state),
    inactive > 0 && paint('warning', `${inactive} not ACTIVE`),
    cluster.leavingHsmIds && `${cluster.leavingHsmIds.length} more being deleted`,
    ...[...otherTypes].map((type) => `partly ${type}`),
    verbose && mode,
    profile && `profile ${profile}`,
    roleArn && `account ${accountOf(roleArn)}`,
  ].filter((remark) => typeof remark === 'string')
}

/** Each fact once. It names its clusters unless it applies to every pair. */
const formatEvidence = (evidence: readonly CloneEvidence[], clusterCount: number): string[] =>
  [...groupBy(evidence, ({ fact }) => formatCloneFact(fact))].map(([detail, pairs]) => {
    const ids = [...new Set(pairs.flatMap(({ clusterIds }) => clusterIds))]
    const isClear =
      ids.length === clusterCount || ids.every((clusterId) => detail.includes(clusterId))
    return isClear ? detail : `${ids.join(', ')}: ${detail}`
  })

/** Which Regions were searched, so that the others aren't taken for empty. */
export const renderSearched = ({ asked, searchedOnly, problems }: Discovery): string => {
  const regionsOf = (places: readonly { region: string }[]) => [
    ...new Set(places.map(({ region }) => region)),
  ]
  const searched = searchedOnly
    ? `only ${searchedOnly.join(', ')}`
    : counted(regionsOf(asked).length, 'Region')
  const optIn = regionsOf(problems.filter((problem) => !isGap(problem)))
  return `Searched ${searched}. Other accounts weren't searched.${optIn.length > 0 ? ` Not enabled for these credentials: ${cutShort(optIn)}.` : ''}`
}

/** For stderr: what AWS didn't answer, and what to do about it. */
export const renderProblems = ({ problems, conflicts }: Discovery): string[] => {
  const gaps = problems.filter(isGap)
  return [
    ...conflicts.map(
      (conflict) =>
        `${paint('warning', 'Warning:')} ${formatDoubt({ reason: 'conflict', ...conflict })}`,
    ),
    ...formatProblems(gaps).map((text) => `${paint('warning', 'Incomplete:')} ${text}`),
    ...resolveAdvice(problemAdvice(gaps)).map((step) => renderNext([step]).join('\n')),
  ]
}
