import { type AwsResource, accountOf, type Identity } from '../../aws/access.js'
import type { Source } from '../../aws/context.js'
import { readProfiles } from '../../aws/profiles.js'
import type { Cluster, ClusterRef, KnownCluster } from '../../clusters/cluster.js'
import { clusterSource } from '../../clusters/cluster-source.js'
import { findCluster } from '../../clusters/discovery/discovery.js'
import type { DiscoveryScope } from '../../clusters/discovery/ports.js'
import { identitiesIn, scopeForClusters } from '../../clusters/discovery/scope.js'
import { LockstepError, OperatorError, usageError } from '../../common/errors.js'
import { exitCodeOf, wordsFor } from '../catalog/catalog.js'
import type { SomeFlagValues } from '../options/flags.js'
import { parseClusterRef } from '../options/values.js'
import { currentAws } from './aws.js'
import { discoveryScope } from './clusters.js'

/**
 * The source's identity and Region, which secrets, the lock table and topics share. It calls AWS
 * only if the flags and the rotation's record leave a choice.
 * @param recorded the clusters of the rotation that the command is about, as far as they are known
 *   yet
 */
export const sourceOf = async (
  flags: SomeFlagValues<'AWS' | 'source'>,
  recorded: () => readonly KnownCluster[],
): Promise<Source> => {
  const scope = await discoveryScope(flags)
  const named = flags.source === undefined ? undefined : parseClusterRef(flags.source)
  const known = () =>
    recorded().find(({ clusterId }) => named === undefined || clusterId === named.clusterId)
  let listed: Promise<Cluster> | undefined
  const lookUp = (ref: ClusterRef) => {
    listed ??= findSource(scope, ref)
    return listed
  }

  const region = async () => {
    const [only] = scope.regions.length === 1 ? scope.regions : []
    return (
      named?.region ??
      known()?.region ??
      only ??
      (named === undefined ? null : (await lookUp(named)).region)
    )
  }

  const identity = async (resource: AwsResource): Promise<Identity> => {
    const candidates = await candidatesFor(scope, named, known())
    const [first] = candidates
    if (first !== undefined && candidates.length === 1) return first
    try {
      if (named === undefined)
        throw usageError('IDENTITY_UNKNOWN', `can't tell which profile or role to use`)
      const { profile, roleArn } = await lookUp(named)
      return (
        candidates.find((other) => other.profile === profile && other.roleArn === roleArn) ?? {
          profile,
        }
      )
    } catch (error) {
      if (!(error instanceof LockstepError) || error.code === 'INTERRUPTED') throw error
      // The source's Region may be lost.
      const inAccount = candidates.find(
        ({ roleArn }) => roleArn && accountOf(roleArn) === resource.account,
      )
      if (inAccount !== undefined) return inAccount
      const choose = `The source's identity is needed for ${resource.id}. To choose one, add ?profile=NAME to it.`
      const [message, ...advice] = wordsFor(error.problem)
      throw new OperatorError(error.code, message, {
        next: [...advice, choose],
        exitCode: exitCodeOf(error.problem),
      })
    }
  }
  return { endpointUrl: scope.endpointUrl, region, identity }
}

const candidatesFor = async (
  scope: DiscoveryScope,
  named?: ClusterRef,
  known?: KnownCluster,
): Promise<Identity[]> => {
  const hasFlags = scope.profiles.length > 0 || scope.targets.length > 0
  // Another host may not have the profile that the rotation began with.
  const isInherited = !hasFlags && known?.profile && known.profile in (await readProfiles())
  const profile = named?.profile ?? (isInherited ? known.profile : undefined)
  const all = identitiesIn(profile ? { ...scope, profiles: [...scope.profiles, profile] } : scope)
  const withProfile = prefer(all, (identity) => identity.profile === profile)
  const inAccount = prefer(
    withProfile,
    ({ roleArn }) => Boolean(roleArn) && accountOf(roleArn) === known?.account,
  )
  return prefer(inAccount, (identity) => identity.profile === known?.profile)
}

const prefer = <T>(all: T[], isBetter: (item: T) => boolean): T[] =>
  all.some(isBetter) ? all.filter(isBetter) : all

const findSource = async (scope: DiscoveryScope, ref: ClusterRef): Promise<Cluster> => {
  const inRegion = ref.region && {
    regions: [ref.region],
    targets: scope.targets.map((target) => ({ ...target, regions: [] })),
  }
  return findCluster(
    await clusterSource.discover(
      scopeForClusters({ ...scope, ...inRegion }, [ref]),
      currentAws().signIn,
    ),
    ref,
  )
}
