// Works out what a selftest would do. It only reads from AWS.

import { randomBytes } from 'node:crypto'
import { type Aws, fetchCallerOrUnknown } from '../aws/aws.js'
import { catchExpected, LockstepError } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { requireClones } from '../core/model/clones.js'
import { type ClusterRef, formatCluster, isCold } from '../core/model/cluster.js'
import { requireActive } from '../core/model/cluster-health.js'
import { Skip } from '../core/model/skip.js'
import type { UtilityName } from '../core/model/utility.js'
import { tryOrNull } from '../core/try-or-null.js'
import { requireCluster, searchProfiles } from '../discovery/discover.js'
import { readSettingsFile } from '../family/settings/settings-file.js'
import { chooseUtility } from '../hsm/client-config/installation.js'
import type { Assumption } from './assumption.js'
import { HSM_ASSUMPTIONS } from './hsm-assumptions.js'
import type { HsmTestbed, TestClusters } from './hsm-testbed.js'
import { SECRET_ASSUMPTIONS } from './secret-assumptions.js'
import type { SecretTestbed, TestRegions } from './secret-testbed.js'

/** The flags of `selftest` that decide what is tested. */
interface SelftestFlags {
  readonly cluster: readonly ClusterRef[]
  readonly region?: readonly RegionName[] | undefined
  readonly only?: readonly string[] | undefined
  readonly profile?: string | undefined
}

/** The tests that a selftest would run, and where it would run them. */
export interface SelftestPlan {
  readonly clusters: TestClusters
  readonly regions: TestRegions
  readonly utility: UtilityName
  /** The ARN of the signed-in identity. */
  readonly caller: string
  readonly simulated: boolean
  /**
   * The families of lockstep.yaml that use these clusters, which may therefore be in production.
   */
  readonly families: readonly string[]
  /** The prefix of the names of all test users and keys. */
  readonly prefix: string
  readonly hsmTests: readonly Assumption<HsmTestbed>[]
  readonly secretTests: readonly Assumption<SecretTestbed>[]
}

/**
 * Finds the named clusters, checks that they can be tested, and chooses the tests.
 * @throws {LockstepError} `USAGE`, `CLUSTER_UNUSABLE`, `NOT_A_CLONE`, and as `findClusters` does
 */
export async function planSelftest(aws: Aws, flags: SelftestFlags): Promise<SelftestPlan> {
  const { cluster: refs, region: namedRegions, only } = flags
  if (refs.length > 2 || (namedRegions?.length ?? 0) > 2)
    throw new LockstepError('USAGE', 'the selftest takes at most two clusters and two Regions')
  const clusters = await findClusters(aws, refs, flags.profile)
  requireClones(clusters)
  for (const cluster of clusters) {
    if (isCold(cluster))
      throw new LockstepError('CLUSTER_UNUSABLE', `${formatCluster(cluster)} has no HSM`)
    requireActive(cluster, Skip.NOTHING, "Wait until it's ACTIVE.")
  }

  const utility = chooseUtility({}, clusters)
  const ids = assumptionsOf(utility).map(({ id }) => id)
  if (only?.some((id) => !ids.includes(id)))
    throw new LockstepError(
      'USAGE',
      '--only names an unknown test',
      `Choose from ${ids.join(', ')}.`,
    )

  const scope = { region: clusters[0].region, profile: clusters[0].profile ?? undefined }
  const names = new Set(namedRegions ?? clusters.map(({ region }) => region))
  const [first = scope, ...others] = [...names].map((region) => ({ ...scope, region }))
  return {
    clusters,
    regions: [first, ...others],
    utility,
    caller: await fetchCallerOrUnknown(aws, scope),
    simulated: await aws.isSimulated(scope),
    families: await findFamilies(clusters),
    prefix: `selftest_${randomBytes(4).toString('hex')}_`,
    hsmTests: selectTests(HSM_ASSUMPTIONS[utility], only),
    secretTests: selectTests(SECRET_ASSUMPTIONS, only),
  }
}

/** Returns all that lockstep assumes when it uses this utility. */
export function assumptionsOf(utility: UtilityName): Assumption[] {
  return [...HSM_ASSUMPTIONS[utility], ...SECRET_ASSUMPTIONS]
}

/**
 * Returns exactly these clusters. Unlike other commands, the selftest never adds their clones,
 * since a test cluster may have been cloned from production.
 * @throws {LockstepError} `CLUSTER_NOT_FOUND`, or one of the `AWS_` codes
 */
export async function findClusters(
  aws: Aws,
  refs: readonly ClusterRef[],
  profile?: string,
): Promise<TestClusters> {
  const regions = refs.every(({ region }) => region) ? [] : undefined
  const discovery = await searchProfiles(aws, { profiles: [profile], refs, regions })
  const [first, ...others] = new Set(refs.map((ref) => requireCluster(discovery, ref)))
  if (first === undefined) throw new Error('a selftest needs a cluster')
  return [first, ...others]
}

/**
 * Returns the names of the families in lockstep.yaml that have one of these clusters. The selftest
 * needs no settings, so a missing or invalid file is no error.
 */
async function findFamilies(clusters: TestClusters): Promise<string[]> {
  const file = await catchExpected(readSettingsFile(undefined, { ignoresMisplaced: true }))
  if (file instanceof LockstepError) return []
  const ids = clusters.map(({ clusterId }) => clusterId)
  return file.names.filter((name) =>
    tryOrNull(() => file.family(name))?.members.some(({ clusterId }) => ids.includes(clusterId)),
  )
}

/** Returns the tests that `--only` names, with their prerequisites. */
function selectTests<T>(
  all: readonly Assumption<T>[],
  only?: readonly string[],
): readonly Assumption<T>[] {
  if (only === undefined) return all
  const last = all.findLastIndex(({ id }) => only.includes(id))
  return all
    .slice(0, last + 1)
    .filter(({ id, isPrerequisite }) => isPrerequisite || only.includes(id))
}
