// Works out what a selftest would do. It only reads from AWS.

import { randomBytes } from 'node:crypto'
import { type Aws, fetchCallerOrUnknown } from '../aws/aws.js'
import { LockstepError } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { requireClones } from '../core/model/clones.js'
import { type ClusterRef, formatCluster, isCold } from '../core/model/cluster.js'
import { requireActive } from '../core/model/cluster-health.js'
import { Skip } from '../core/model/skip.js'
import type { UtilityName } from '../core/model/utility.js'
import { requireCluster, searchProfiles } from '../discovery/discover.js'
import { activeTargets } from '../hsm/api/target.js'
import type { Assumption } from './assumption.js'
import type { FamilyTestbed } from './family-testbed.js'
import { HSM_ASSUMPTIONS } from './hsm-assumptions.js'
import type { HsmTestbed, TestClusters } from './hsm-testbed.js'
import { REHEARSALS } from './rehearsals.js'
import { SECRET_ASSUMPTIONS } from './secret-assumptions.js'
import type { SecretTestbed, TestRegions } from './secret-testbed.js'
import { findTestedUtility, type TestedUtility } from './tested-utility.js'

/** The flags of `selftest` that decide what is tested. */
interface SelftestFlags {
  readonly cluster: readonly ClusterRef[]
  readonly region?: readonly RegionName[] | undefined
  readonly only?: readonly string[] | undefined
  readonly profile?: string | undefined
}

/** The tests that a selftest would run, and where it would run them. */
export interface SelftestPlan extends TestedUtility {
  readonly clusters: TestClusters
  /** Where Secrets Manager is tested. A rehearsal's secrets are in its clusters' Regions. */
  readonly regions: TestRegions
  /** The ARN of the signed-in identity. */
  readonly caller: string
  readonly simulated: boolean
  /** The prefix of the names of all test users and keys. */
  readonly prefix: string
  readonly hsmTests: readonly Assumption<HsmTestbed>[]
  readonly secretTests: readonly Assumption<SecretTestbed>[]
  readonly rehearsals: readonly Assumption<FamilyTestbed>[]
}

/**
 * Finds the named clusters, checks that they can be tested, and chooses the tests.
 * @throws {LockstepError} `USAGE`, `SETTINGS_INVALID`, `CLUSTER_UNUSABLE`, `NOT_A_CLONE`, and as
 * `findClusters` does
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

  const testedUtility = await findTestedUtility(clusters)
  const { utility } = testedUtility.installation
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
    ...testedUtility,
    caller: await fetchCallerOrUnknown(aws, scope),
    simulated: await aws.isSimulated(scope),
    prefix: `selftest_${randomBytes(4).toString('hex')}_`,
    ...selectTests(utility, only),
  }
}

/** Returns all that lockstep assumes when it uses this utility. */
export function assumptionsOf(utility: UtilityName): Assumption[] {
  return [...HSM_ASSUMPTIONS[utility], ...SECRET_ASSUMPTIONS, ...REHEARSALS[utility]]
}

/** Returns the tests of a plan. */
export function plannedTests({ hsmTests, secretTests, rehearsals }: SelftestPlan): Assumption[] {
  return [...hsmTests, ...secretTests, ...rehearsals]
}

/** Tells whether a plan's tests log in to the HSMs, and create users there. */
export function changesHsms({ hsmTests }: SelftestPlan): boolean {
  return hsmTests.some(({ isReadOnly }) => !isReadOnly)
}

/** Returns how many logins these tests of a plan make fail on purpose, at most. */
export function countFailedLogins(
  { clusters, installation }: SelftestPlan,
  tests: readonly Assumption[],
): number {
  const targets = clusters.flatMap((cluster) => activeTargets(installation.utility, cluster))
  return tests.reduce((sum, test) => sum + (test.failedLogins?.(targets) ?? 0), 0)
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

/** Returns the tests that `--only` names, with the prerequisites that come before them. */
function selectTests(
  utility: UtilityName,
  only: readonly string[] | undefined,
): Pick<SelftestPlan, 'hsmTests' | 'secretTests' | 'rehearsals'> {
  const isNamed = ({ id }: Assumption) => only?.includes(id) ?? true
  const rehearsals = REHEARSALS[utility].filter(isNamed)

  function select<T>(tests: readonly Assumption<T>[]): Assumption<T>[] {
    const end = rehearsals.length > 0 ? tests.length : tests.findLastIndex(isNamed) + 1
    return tests.slice(0, end).filter((test) => test.isPrerequisite || isNamed(test))
  }
  return {
    hsmTests: select(HSM_ASSUMPTIONS[utility]),
    secretTests: select(SECRET_ASSUMPTIONS),
    rehearsals,
  }
}
