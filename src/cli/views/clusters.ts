import type { CloneVerdict } from '../../clusters/clone-verdict.js'
import {
  activeHsms,
  addressOf,
  type Cluster,
  isDeleted,
  originalFirst,
  showCluster,
} from '../../clusters/cluster.js'
import type { Discovery } from '../../clusters/discovery/discovery.js'
import { isGap, unansweredIn } from '../../clusters/discovery/region-problems.js'
import type { CloneEvidence } from '../../clusters/lineage/group.js'
import { migrationWarnings } from '../../clusters/migration.js'
import type { ListedBackup } from '../../clusters/old-backups.js'
import { groupBy } from '../../common/group-by.js'
import { counted, cutShort } from '../../common/text.js'
import { formatWarning } from '../catalog/catalog.js'
import { formatCloneFact, formatDoubt } from '../catalog/lineage.js'
import { formatProblems, problemAdvice } from '../catalog/regions.js'
import { renderNext, resolveAdvice } from '../error-report.js'
import { columns, marks, paint } from '../terminal/style.js'
import { renderTable } from '../terminal/table.js'
import { formatDeleteCommand } from './clusters-json.js'

/** `clusters list`: each group of clones, then the clusters without clones. */
export const renderClusters = (discovery: Discovery, verbose: boolean): string[] => {
  const limit = unansweredIn(discovery).length > 0 ? ' in the Regions that answered' : ''
  if (discovery.clusters.length === 0) return [`No clusters found${limit}`]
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
  return [
    ...groups
      .filter(({ members }) => members.length > 1)
      .flatMap(({ members, evidence }) =>
        section(`${members.length} clones of each other`, members, evidence),
      ),
    ...(single.length === 0 ? [] : section(`No clone found${limit}`, single)),
    ...migrationWarnings(discovery.clusters, new Date()).map((notice) => formatWarning(notice)),
  ]
}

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
        addressOf(hsm) ?? '',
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
    ...[...otherTypes].map((type) => `partly ${type}`),
    verbose && mode,
    profile && `profile ${profile}`,
    roleArn && `account ${roleArn.split(':')[4]}`,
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
  return `Searched ${searched}.${optIn.length > 0 ? ` Not enabled for these credentials: ${cutShort(optIn)}.` : ''}`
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

/** `clusters verify`. */
export const renderVerdict = (
  clusters: readonly Cluster[],
  answer: CloneVerdict,
  others: readonly Cluster[],
) => {
  const { verdict, doubts } = answer
  const { ok, failed } = marks()
  const subject = `${clusters.length} clusters`
  const headings = {
    clone: `${ok} These ${subject} are clones`,
    'probably-clone': `${ok} These ${subject} are probably clones`,
    unknown: `${failed} Can't verify that these ${subject} are clones`,
    'not-a-clone': `${failed} These ${subject} aren't ${clusters.length > 2 ? 'all ' : ''}clones`,
  }
  return [
    headings[verdict],
    ...clusterRows(clusters),
    paint('heading', 'Why'),
    ...[...reasonsFor(answer, clusters.length), ...doubts.map(formatDoubt)].map(
      (reason) => `  ${reason}`,
    ),
    ...others.map((clone) => `${showCluster(clone)} is also a clone.`),
  ]
}

/** The facts against, each for its first pair. Without any, the facts that make them clones. */
const reasonsFor = ({ verdict, evidence }: CloneVerdict, clusterCount: number): string[] => {
  const against = evidence.filter(
    ({ fact }) => fact.reason === 'different-certificates' || fact.reason === 'different-modes',
  )
  if (against.length > 0) {
    const alike = [...groupBy(against, ({ fact }) => formatCloneFact(fact)).values()]
    return alike.flatMap(([first]) => formatEvidence([first], clusterCount))
  }
  const areClones = verdict === 'clone' || verdict === 'probably-clone'
  return areClones ? formatEvidence(evidence, clusterCount) : []
}

/** `--json` has all of them. */
const MAX_DELETE_COMMANDS = 10

/** `clusters backups`: the backups that may have the old password, and what to do about them. */
export const renderBackups = (
  rotationId: string,
  backups: readonly ListedBackup[],
  discovery: Discovery,
): string[] => {
  const outdated = backups.filter(({ password }) => password !== 'new')
  const all = counted(backups.length, 'backup')
  if (outdated.length === 0) {
    const heading = discovery.problems.some(isGap)
      ? `Can't check all backups for a password from before ${rotationId}`
      : `Found no backup with a password from before ${rotationId}`
    return [`${heading} (${all} checked)`, renderSearched(discovery)]
  }

  const rows = outdated.map(({ region, backupId, createdAt, state, password }) => [
    region,
    backupId,
    createdAt?.slice(0, 16).replace('T', ' ') ?? 'unknown',
    `${paint(password, password)}${state === 'READY' ? '' : `, ${state}`}`,
  ])
  const commands = outdated.filter(({ isSpare }) => isSpare).map(formatDeleteCommand)
  const more = commands.length - MAX_DELETE_COMMANDS
  return [
    `${outdated.length} of ${all} may have a password from before ${rotationId}`,
    renderTable(['REGION', 'BACKUP', 'CREATED (UTC)', 'PASSWORD'], rows),
    renderSearched(discovery),
    'A restored backup brings back its passwords. If you restore one, rotate again.',
    commands.length === 0
      ? 'Keep them until their Region has a backup with the new password.'
      : 'Delete those whose Region has a backup with the new password:',
    ...commands.slice(0, MAX_DELETE_COMMANDS).map((command) => `  ${command}`),
    ...(more > 0 ? [`Add --json for ${counted(more, 'more command')}.`] : []),
  ]
}
