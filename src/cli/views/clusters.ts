import { activeHsms, type Cluster, flagsForClones, isCold } from '../../core/model/cluster.js'
import { ExternalCommand, LockstepCommand } from '../../core/steps/command.js'
import type { Step } from '../../core/steps/step.js'
import { pluralize } from '../../core/text/format.js'
import { type Discovery, formatRegionFailures } from '../../discovery/discover.js'
import type { Block } from '../render/blocks.js'
import { Headline, paragraphs, Table, warnings } from '../render/blocks.js'
import { joinText, paint, type Text } from '../render/style.js'
import { renderSteps } from './step.js'

/**
 * Renders `clusters list`: each group of clones, then the clusters without clones, then warnings
 * and what couldn't be searched.
 * @param knownIds the clusters that are already in lockstep.yaml, for which `init` isn't suggested
 */
export function renderClusters(
  discovery: Discovery,
  verbose: boolean,
  knownIds: readonly string[] = [],
): Block[] {
  const { groups, unseenOrigins, searched, failures } = discovery
  const clones = groups.filter(({ clusters }) => clusters.length > 1)
  const withoutClones = groups.flatMap(({ clusters }) => (clusters.length === 1 ? clusters : []))
  const summary = `Found ${pluralize(discovery.clusters.length, 'cluster')} in a search of ${pluralize(searched.length, 'Region')}`
  return paragraphs(
    failures.length > 0
      ? new Headline('warning', `${summary}, but couldn't search everywhere`)
      : new Headline(groups.length > 0 ? 'ok' : 'warning', summary),
    ...clones.map(({ clusters, evidence }) => [
      'These are clones of each other:',
      clusterTable(clusters, verbose),
      ...(verbose ? evidence.map((fact) => `Evidence: ${fact}`) : []),
    ]),
    withoutClones.length > 0 && [
      'The search found no clones of these clusters:',
      clusterTable(withoutClones, verbose),
    ],
    verbose && hsmTable(discovery.clusters),
    verbose && `Searched ${searched.join(', ')}.`,
    warnings(...formatRegionFailures(failures), ...unseenOrigins.map(({ message }) => message)),
    renderSteps(...failures.map(({ error }) => error.remedy), stepAfterSearch(discovery, knownIds)),
  )
}

/**
 * Returns the JSON of `clusters list`. It omits certificates and times of creation, and groups have
 * only cluster IDs.
 */
export function clustersJson(discovery: Discovery): object {
  return {
    ...discovery,
    clusters: discovery.clusters.map(
      ({ certificate, createdAt, leavingAddresses, ...cluster }) => cluster,
    ),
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
    instruction:
      "To set up rotations, run this with an HSM user's name in place of USER. If your applications read its password from Secrets Manager, add --secret with that secret's name:",
    command: new LockstepCommand('init', { ...flagsForClones(largest.clusters), user: 'USER' }, [
      name,
    ]),
  }
}

/** Returns a row for each cluster. */
export function clusterTable(clusters: readonly Cluster[], verbose = false): Table {
  const rows = clusters.map((cluster) => {
    const { region, clusterId, hsms, hsmType } = cluster
    return [region, clusterId, String(hsms.length), hsmType, remarksOn(cluster, verbose)]
  })
  return new Table(['Region', 'Cluster', 'HSMs', 'Type', 'Notes'], rows)
}

function hsmTable(clusters: readonly Cluster[]): Table {
  const rows = clusters.flatMap(({ clusterId, hsms }) =>
    hsms.map(({ hsmId, eniIp, eniIpV6, availabilityZone, state }) => {
      return [clusterId, hsmId, [eniIp, eniIpV6].join(' ').trim(), availabilityZone ?? '', state]
    }),
  )
  return new Table(['Cluster', 'HSM', 'Address', 'Zone', 'State'], rows)
}

function remarksOn(cluster: Cluster, verbose: boolean): Text {
  const { state, hsms, mode, profile, nameTag } = cluster
  const inactiveCount = hsms.length - activeHsms(cluster).length
  const details = [
    nameTag,
    state !== 'ACTIVE' && paint('warning', state),
    isCold(cluster) && 'cold',
    inactiveCount > 0 && paint('warning', `${inactiveCount} not ACTIVE`),
    verbose && mode,
    profile && `profile ${profile}`,
  ]
  return joinText(
    details.flatMap((detail) => detail || []),
    ', ',
  )
}
