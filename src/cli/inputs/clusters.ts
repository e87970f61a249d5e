import { isRoleArn } from '../../aws/access.js'
import { checkEndpoint } from '../../aws/endpoint.js'
import { parseRegion } from '../../aws/regions.js'
import type { ClusterRef, KnownCluster } from '../../clusters/cluster.js'
import { clusterSource } from '../../clusters/cluster-source.js'
import type { Discovery } from '../../clusters/discovery/discovery.js'
import type { DiscoveryScope } from '../../clusters/discovery/ports.js'
import { identitiesIn, scopeForClusters } from '../../clusters/discovery/scope.js'
import { usageError } from '../../common/errors.js'
import type { Scope } from '../../rotation/record/scope.js'
import { requireFlags, type SomeFlagValues } from '../options/flags.js'
import { parseClusterRef } from '../options/values.js'
import { currentAws } from './aws.js'

/** @throws {OperatorError} exit 2: `BAD_CLUSTER_REFERENCE`, `DUPLICATE_CLUSTER` */
export const parseClusterRefs = (texts: readonly string[]): readonly ClusterRef[] => {
  const refs = texts.map(parseClusterRef)
  const repeated = refs.find(
    (ref, index) => refs.findIndex(({ clusterId }) => clusterId === ref.clusterId) < index,
  )
  if (repeated === undefined) return refs
  throw usageError('DUPLICATE_CLUSTER', `${repeated.clusterId} is named twice`, [
    'Name each cluster once.',
  ])
}

/**
 * The source, then the destinations.
 * @throws {OperatorError} exit 2: `FLAG_MISSING`, and those of `parseClusterRefs`
 */
export const namedClusters = (
  flags: SomeFlagValues<'source' | 'destination'>,
): readonly ClusterRef[] => {
  requireFlags(flags, 'source')
  return parseClusterRefs([flags.source, ...(flags.destination ?? [])])
}

/**
 * Checks the AWS flags without calling AWS.
 * @throws {OperatorError} exit 2: `BAD_REGION`, `BAD_PROFILE`, `BAD_ROLE_ARN`, `BAD_ENDPOINT_URL`,
 *   `BAD_ACCOUNTS`, `ACCOUNTS_UNREADABLE`
 */
export const discoveryScope = async (flags: SomeFlagValues<'AWS'>): Promise<DiscoveryScope> => {
  const { region = [], profile = [], accounts, 'role-arn': roleArn } = flags
  const endpointUrl = checkEndpoint(flags['endpoint-url'])
  if (profile.some((name) => name.trim() === ''))
    throw usageError('BAD_PROFILE', '--profile is empty')
  if (roleArn !== undefined && !isRoleArn(roleArn)) {
    throw usageError('BAD_ROLE_ARN', `invalid --role-arn "${roleArn}"`, [
      'Use the ARN of a role, such as arn:aws:iam::111122223333:role/NAME.',
    ])
  }
  return {
    regions: [...new Set(region.map((text) => parseRegion(text, { setting: 'region' })))],
    profiles: [...new Set(profile)],
    // The YAML parser is slow to load.
    targets:
      accounts === undefined
        ? []
        : await (await import('../../aws/accounts-file.js')).readAccounts(accounts),
    ...(roleArn !== undefined && { roleArn }),
    ...(endpointUrl !== undefined && { endpointUrl }),
  }
}

/** Searches where the flags say, and where these clusters are. */
export const discover = async (
  flags: SomeFlagValues<'AWS'>,
  refs: readonly ClusterRef[] = [],
): Promise<Discovery> =>
  clusterSource.discover(scopeForClusters(await discoveryScope(flags), refs), currentAws().signIn)

/**
 * With a family, a record can't choose the AWS profile of a cluster.
 * @returns a function that leaves a recorded cluster its profile only if the settings have that
 *   profile too
 */
export const onlyOwnProfiles = async (
  flags: SomeFlagValues<'AWS'>,
  { family, clusters }: Scope,
) => {
  const own = identitiesIn(scopeForClusters(await discoveryScope(flags), clusters)).map(
    ({ profile }) => profile,
  )
  return (cluster: KnownCluster): KnownCluster =>
    family === null || own.includes(cluster.profile)
      ? cluster
      : { ...cluster, profile: own[0] ?? null }
}
