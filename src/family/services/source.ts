import { type AwsResource, accountOf, type Identity } from '../../aws/access.js'
import type { Source } from '../../aws/context.js'
import { readProfiles } from '../../aws/profiles.js'
import type { CallLimits } from '../../clusters/cloudhsm-api/aws-cloudhsm-api.js'
import type { Cluster, ClusterRef, KnownCluster } from '../../clusters/cluster.js'
import { type Discovery, findCluster } from '../../clusters/discovery/discovery.js'
import type { DiscoveryScope } from '../../clusters/discovery/ports.js'
import { identitiesIn, scopeForClusters } from '../../clusters/discovery/scope.js'
import { isSurvivable, LockstepError } from '../../common/errors.js'
import { regionsIn } from '../members.js'
import type { Settings } from '../settings.js'
import type { Services } from './services.js'

/** For the source's Region, if there is a way to go on without its answer. */
const BRIEFLY = { placeMs: 3_000 }

/** What is known besides the settings. */
interface Known extends Pick<Services, 'readScope'> {
  discoverIn(scope: DiscoveryScope, limits: Partial<CallLimits>): Promise<Discovery>
  /** The clusters of the rotation that the action is about, as far as they are known yet. */
  recorded(): readonly KnownCluster[]
}

/**
 * The source's identity and Region, which secrets, the lock table and topics share. It calls AWS
 * only if the settings and the rotation's record leave a choice.
 */
export const sourceOf = (settings: Settings, known: Known): Source => {
  const { source: named, regions = [] } = settings
  const recorded = () =>
    known.recorded().find(({ clusterId }) => named === undefined || clusterId === named.clusterId)
  let listed: Promise<Cluster> | undefined
  const lookUp = (ref: ClusterRef) => {
    listed ??= findSource(known, ref, {})
    return listed
  }
  let glanced: Promise<Cluster> | undefined
  const glanceAt = (ref: ClusterRef) => {
    glanced ??= listed ?? findSource(known, ref, BRIEFLY)
    return glanced
  }

  const region = async () => {
    const only = new Set(regions).size === 1 ? regions[0] : undefined
    const found = named?.region ?? recorded()?.region ?? only
    if (found !== undefined) return found
    return named === undefined ? null : (await lookUp(named)).region
  }

  const identity = async (resource: AwsResource): Promise<Identity> => {
    const candidates = await findCandidates(await known.readScope(), named, recorded())
    const [first] = candidates
    if (first !== undefined && candidates.length === 1) return first
    if (named === undefined) return inAccountOf(resource, candidates, null)
    try {
      const hasFallback = roleFor(resource, candidates) !== undefined
      const { profile, roleArn } = await (hasFallback ? glanceAt(named) : lookUp(named))
      const isSources = (other: Identity) => other.profile === profile && other.roleArn === roleArn
      return candidates.find(isSources) ?? { profile }
    } catch (error) {
      if (!isSurvivable(error)) throw error
      // The source's Region may be lost.
      return inAccountOf(resource, candidates, error)
    }
  }
  const all = regionsIn(settings)
  return { endpointUrl: settings.endpointUrl ?? undefined, region, identity, regions: () => all }
}

const roleFor = ({ account }: AwsResource, candidates: readonly Identity[]) =>
  candidates.find(({ roleArn }) => roleArn && accountOf(roleArn) === account)

/** @throws {LockstepError} `IDENTITY_UNKNOWN` unless a role is in the resource's account */
const inAccountOf = (
  resource: AwsResource,
  candidates: readonly Identity[],
  error: LockstepError | null,
): Identity => {
  const found = roleFor(resource, candidates)
  if (found !== undefined) return found
  const facts = { code: 'IDENTITY_UNKNOWN', resource: resource.id } as const
  if (error === null) throw new LockstepError({ ...facts, reason: 'no-source' })
  throw new LockstepError({ ...facts, reason: 'not-found', problem: error.problem })
}

const findCandidates = async (
  scope: DiscoveryScope,
  named?: ClusterRef,
  known?: KnownCluster,
): Promise<Identity[]> => {
  const isChosen = scope.profiles.length > 0 || scope.targets.length > 0
  // Another host may not have the profile that the rotation began with.
  const isInherited = !isChosen && known?.profile && known.profile in (await readProfiles())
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

const findSource = async (known: Known, ref: ClusterRef, limits: Partial<CallLimits>) => {
  const wide = await known.readScope()
  const inRegion = ref.region && {
    regions: [ref.region],
    targets: wide.targets.map((target) => ({ ...target, regions: [] })),
  }
  const scope = scopeForClusters({ ...wide, ...inRegion }, [ref])
  return findCluster(await known.discoverIn(scope, limits), ref)
}
