import { ExternalCommand, LockstepCommand } from '../../advice/command.js'
import type { Step } from '../../advice/step.js'
import { stepLines } from '../../advice/step.js'
import {
  activeHsms,
  type Cluster,
  flagsForClones,
  formatCluster,
  isCold,
} from '../../clusters/cluster.js'
import { type Discovery, formatFailures } from '../../clusters/discover.js'
import { counted, formatMinute, shortenList } from '../../common/text.js'
import { indented, type Line, labeled, marked } from '../lines.js'
import { joinText, paint, type Text } from '../style.js'
import { columns, type Row } from '../table.js'
import { renderRemedies } from './step.js'

/**
 * Renders `clusters list`: each group of clones, then the clusters without clones, then warnings
 * and what couldn't be searched.
 * @param knownIds the clusters that are already in lockstep.yaml, for which `init` isn't suggested
 */
export function renderClusters(
  discovery: Discovery,
  verbose: boolean,
  knownIds: readonly string[] = [],
): Line[] {
  const { groups, unseenOrigins, searched, failures } = discovery
  const limit = failures.length > 0 ? 'in the Regions that answered' : 'from here'
  const lines: Line[] = []
  for (const { clusters, evidence } of groups.filter((group) => group.clusters.length > 1)) {
    lines.push(
      paint('heading', `${clusters.length} clones of each other`),
      ...clusterRows(clusters, verbose),
    )
    if (verbose) lines.push(...indented(evidence.map((fact) => `Why: ${fact}`)))
  }
  const single = groups.flatMap(({ clusters }) => (clusters.length === 1 ? clusters : []))
  if (single.length > 0)
    lines.push(paint('heading', `No clone seen ${limit}`), ...clusterRows(single, verbose))
  if (groups.length === 0) lines.push(`No clusters seen ${limit}`)

  const warnings = [
    ...unseenOrigins.map(({ message }) => message),
    ...discovery.clusters.flatMap(migrationWarnings),
  ]
  return [
    ...lines,
    '',
    ...warnings.map((warning) => marked('warning', warning)),
    ...formatFailures(failures).flatMap((failure) =>
      labeled(paint('warning', 'Incomplete:'), failure),
    ),
    ...renderRemedies(failures.map(({ error }) => error)),
    `Searched ${shortenList(searched)}. Other accounts weren't searched.`,
    ...stepLines(stepAfterSearch(discovery, knownIds)),
  ]
}

/** Returns the JSON of `clusters list`. It omits certificates, and groups have only cluster IDs. */
export function clustersJson(discovery: Discovery): object {
  return {
    ...discovery,
    clusters: discovery.clusters.map(({ certificate: _, ...cluster }) => cluster),
    groups: discovery.groups.map(({ clusters, evidence }) => ({
      clusterIds: clusters.map(({ clusterId }) => clusterId),
      evidence,
    })),
  }
}

/** Suggests `init` for the largest group of clones that isn't in lockstep.yaml yet. */
function stepAfterSearch({ groups }: Discovery, knownIds: readonly string[]): Step | null {
  if (groups.length === 0) {
    return {
      instruction: 'For another account, add --profile NAME. To see your default one:',
      command: ExternalCommand.of('aws sts get-caller-identity'),
    }
  }
  const largest = groups.find(({ clusters }) =>
    clusters.every(({ clusterId }) => !knownIds.includes(clusterId)),
  )
  if (largest === undefined) return null
  const name = largest.clusters[0]?.nameTag ?? 'main'
  return {
    instruction: 'To write a family to lockstep.yaml:',
    command: new LockstepCommand('init', flagsForClones(largest.clusters), [name]),
  }
}

/** Returns one line for each cluster. `verbose` adds one for each HSM. */
export function clusterRows(clusters: readonly Cluster[], verbose: boolean): Line[] {
  return columns(
    clusters.flatMap((cluster): (Row | Line)[] => {
      const { region, clusterId, hsms, hsmType } = cluster
      const row = [
        region,
        clusterId,
        counted(hsms.length, 'HSM'),
        hsmType,
        remarksOn(cluster, verbose),
      ]
      return verbose ? [row, ...hsmRows(cluster)] : [row]
    }),
  )
}

function hsmRows({ hsms }: Cluster): Line[] {
  return columns(
    hsms.map(({ hsmId, eniIp, eniIpV6, availabilityZone, state }) => {
      return [hsmId, [eniIp, eniIpV6].join(' ').trim(), availabilityZone ?? '', state]
    }),
  )
}

function remarksOn(cluster: Cluster, verbose: boolean): Text {
  const { state, hsms, hsmType, mode, profile, nameTag, leavingHsmIds } = cluster
  const inactive = hsms.length - activeHsms(cluster).length
  const otherType = hsms.find((hsm) => hsm.hsmType && hsm.hsmType !== hsmType)?.hsmType
  const details = [
    nameTag,
    state !== 'ACTIVE' && paint('warning', state),
    isCold(cluster) && 'cold',
    inactive > 0 && paint('warning', `${inactive} not ACTIVE`),
    leavingHsmIds && `${leavingHsmIds.length} more being deleted`,
    otherType && `partly ${otherType}`,
    verbose && mode,
    profile && `profile ${profile}`,
  ]
  return joinText(
    details.flatMap((detail) => detail || []),
    ', ',
  )
}

/**
 * Warns while a migration to another HSM type can still be rolled back, because that rollback
 * restores the previous passwords.
 * Source: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration`.
 */
function migrationWarnings(cluster: Cluster): string[] {
  const until = cluster.hsmTypeRollbackExpiration
  if (until === null || Date.parse(until) <= Date.now()) return []
  return [
    `${formatCluster(cluster)} was migrated to another HSM type. You can roll that back until ${formatMinute(until)}, which restores the previous passwords.`,
  ]
}
