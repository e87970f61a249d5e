// Logs in to each Region of a family, and compares the keys that those logins see.

import { isDeepStrictEqual } from 'node:util'
import {
  catchExpected,
  type LockstepError,
  settleAll,
  throwIfInterrupted,
  withoutErrors,
} from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { requireClones } from '../core/model/clones.js'
import { type Cluster, requireDistinctAddresses } from '../core/model/cluster.js'
import { Skip } from '../core/model/skip.js'
import { formatList } from '../core/text/format.js'
import type { FamilyContext } from '../family/context/family.js'
import { compareKeys, type KeyGap } from '../family/keys/compare-keys.js'
import { reportDeletedKeys } from '../family/keys/deleted-keys.js'
import { reportKeyGaps } from '../family/keys/key-findings.js'
import { historyFinder } from '../family/keys/key-history.js'
import type { RememberedKeys } from '../family/keys/remember-keys.js'
import { fetchAllRegions } from '../family/regions/read-family.js'
import { Findings } from '../family/results/findings.js'
import type { StoredState } from '../family/state/stored-state.js'
import { checkRegion, type RegionCheckRequest } from './check-region.js'
import type { RegionCheckOptions, RegionHealth } from './region-health.js'

/** A family's Regions, each of which was checked on its own. */
interface CheckedRegions {
  /** The Regions that are neither skipped nor lost, in the family's order. */
  readonly checked: readonly RegionHealth[]
  /** What AWS has answered for the lost Regions. */
  readonly lost: readonly ClustersAndState[]
  /** What the command skips, together with the lost Regions. */
  readonly skip: Skip
  /** The findings that concern no single Region. */
  readonly familyFindings: Findings
}

/** A Region's clusters and state, or the error of each. */
interface ClustersAndState {
  readonly name: RegionName
  readonly clusters: readonly Cluster[] | LockstepError
  readonly state: StoredState | LockstepError
}

/**
 * Runs `checkRegion` for each Region that is neither skipped nor lost, which also lists its keys.
 * @throws {LockstepError} `USAGE` or `INTERRUPTED`
 */
export async function checkRegions(
  family: FamilyContext,
  options: RegionCheckOptions,
): Promise<CheckedRegions> {
  const { io } = family
  throwIfInterrupted(io.signal)
  const familyFindings = new Findings(null)

  const { responses: allAnswers, skip } = await fetchAllRegions(
    family,
    options.skip ?? Skip.NOTHING,
    fetchClustersAndState,
  )
  const answers = allAnswers.filter(({ name }) => !skip.lost.includes(name))
  throwIfInterrupted(io.signal)
  const clusters = withoutErrors(answers.map((answer) => answer.clusters)).flat()
  await familyFindings.catchAsFinding(() => requireClones(clusters))
  await familyFindings.catchAsFinding(() => requireDistinctAddresses(clusters))
  const checked = await settleAll(
    answers.map(({ name, clusters: listed }) =>
      checkRegionAndRelist(family, name, { ...options, skip, listed, peers: clusters }),
    ),
  )
  throwIfInterrupted(io.signal)
  const lost = allAnswers.filter((answer) => !answers.includes(answer))
  return { checked, lost, skip, familyFindings }
}

/**
 * Compares the keys of all Regions, and adds each gap to the findings of the Region that lacks the
 * key. `checkRegion` has already reported a user without any key.
 * @returns the gaps
 */
export function checkKeys(
  family: FamilyContext,
  checked: readonly RegionHealth[],
  remembered: RememberedKeys,
  skip: Skip,
): KeyGap[] {
  const listings = checked.flatMap(({ keys }) => keys)
  const gaps = compareKeys(family.settings, listings, historyFinder(listings, remembered)).filter(
    ({ kind }) => kind !== 'keyless',
  )
  for (const { name, findings } of checked)
    reportKeyGaps(
      findings,
      gaps.filter(({ to }) => to.region === name),
    )
  reportDeletedKeys(
    { family, skip, listings, gaps },
    (region) => checked.find(({ name }) => name === region)?.findings,
  )
  return gaps
}

/** Adds findings for what the check left out: skipped Regions and HSMs, or all logins. */
export function checkCoverage(
  family: FamilyContext,
  checked: readonly RegionHealth[],
  skip: Skip,
  findings: Findings,
): void {
  if (skip.flagValues.length > 0)
    findings.note('NOT_CHECKED', `you skipped ${formatList(skip.flagValues)}`)
  if (checked.every(({ hsmCount }) => hsmCount === 0))
    findings.add(
      'unknown',
      'NOT_CHECKED',
      'no login was tried, because only cold Regions are left',
      skip.flagValues.length > 0
        ? {
            instruction: 'Check the other Regions too:',
            command: family.command('check'),
          }
        : { instruction: 'Start a cluster.' },
    )
}

/**
 * Checks a Region. If an HSM seems to be missing, extra or unreachable, this asks AWS again, and
 * repeats the check if the answer differs. The first list may be minutes old, since families share
 * it, and AWS may have replaced an HSM meanwhile.
 */
async function checkRegionAndRelist(
  family: FamilyContext,
  name: RegionName,
  request: RegionCheckRequest,
): Promise<RegionHealth> {
  const health = await checkRegion(family, name, request)
  if (!health.findings.has('HSM_UNREACHABLE', 'CLUSTER_UNUSABLE')) return health
  const listed = await catchExpected(family.listClustersAfresh(name))
  if (isDeepStrictEqual(listed, request.listed)) return health
  // --retry allows one more try of a refused password, which any session so far may have used up.
  const hadSession = health.listings.length > 0
  return checkRegion(family, name, { ...request, listed, retry: !hadSession && request.retry })
}

/**
 * Fetches a Region's clusters and state, or the error of each. This state is only used to find the
 * lost Regions. `checkRegion` reads it again just before it logs in.
 */
async function fetchClustersAndState(
  family: FamilyContext,
  name: RegionName,
): Promise<ClustersAndState> {
  const [clusters, state] = await Promise.all([
    catchExpected(family.listClusters(name)),
    catchExpected(family.states.readUnchecked(name)),
  ])
  return { name, clusters, state }
}
