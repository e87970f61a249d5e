// Reads all Regions of a family in parallel, and so learns whether it's failed over.

import { catchExpected, hasCode, LockstepError, withoutErrors } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { Cluster } from '../../core/model/cluster.js'
import type { Skip } from '../../core/model/skip.js'
import type { FamilyContext } from '../context/family.js'
import { type PublishedSecret, readSecrets } from '../secrets/published-secret.js'
import { includedRegions } from '../settings/skip.js'
import type { StoredState } from '../state/stored-state.js'
import { lostRegions, type Region, type RegionsByName } from './region.js'

/** How long a command still waits for a lost Region after all other Regions have answered. */
const LOST_GRACE_MS = 3_000

/** What a command has read of a family. */
export interface FamilySnapshot {
  /** The Regions that were read. A lost Region is included only if it has answered in time. */
  readonly allRegions: RegionsByName
  /** The command's own `skip`, together with the lost Regions. */
  readonly skip: Skip
}

/** What AWS has answered in one Region. */
export interface RegionResponse {
  readonly name: RegionName
  readonly clusters: readonly Cluster[] | LockstepError
  readonly state: StoredState | LockstepError
  readonly secrets: readonly PublishedSecret[] | LockstepError
}

/**
 * Reads all Regions that `--skip` doesn't name, and waits only briefly for those that are lost.
 * @throws {LockstepError} as `readRegionsWaitingForLost` does
 */
export async function readFamily(
  family: FamilyContext,
  requestedSkip: Skip,
): Promise<FamilySnapshot> {
  const { responses, skip } = await fetchAllRegions(family, requestedSkip, fetchRegion)
  return { allRegions: await regionsFromResponses(family, responses), skip }
}

/**
 * Reads all Regions that aren't skipped, and waits for a lost one as for any other.
 * @throws {LockstepError} `USAGE`, as `includedRegions` does. An error about the state's passphrase
 *   is thrown too, because all Regions share that passphrase.
 */
export async function readRegionsWaitingForLost(
  family: FamilyContext,
  skip: Skip,
): Promise<RegionsByName> {
  const requests = includedRegions(family.settings, skip).map((name) => fetchRegion(family, name))
  return regionsFromResponses(family, await Promise.all(requests))
}

/**
 * Calls `fetchOne` for all Regions that `--skip` doesn't name. It calls them in parallel, since
 * only their states say which are lost.
 * @returns the responses in the family's order, without those of lost Regions that were too slow,
 *   and a `skip` that includes the lost Regions
 */
export async function fetchAllRegions<Result extends Pick<RegionResponse, 'state'>>(
  family: FamilyContext,
  requestedSkip: Skip,
  fetchOne: (family: FamilyContext, name: RegionName) => Promise<Result>,
): Promise<{ responses: Result[]; skip: Skip }> {
  const { settings, clock, aws } = family
  const names = includedRegions(settings, requestedSkip.withLost([]))
  const responses = new Map<RegionName, Result>()
  const requests = names.map((name) => ({
    name,
    done: fetchOne(family, name).then((response) => responses.set(name, response)),
  }))

  for (;;) {
    // An outage in a foreign state is another family's.
    const states = withoutErrors([...responses.values()].map(({ state }) => state)).filter(
      (state) => !family.states.hasOtherCertificate(state),
    )
    const lost = lostRegions(
      settings,
      states.map((state) => ({ state })),
    )
    const pendingRequests = requests.filter(({ name }) => !responses.has(name))
    const isComplete = pendingRequests.every(
      ({ name }) => lost.includes(name) && aws.timedOutRegions.has(name),
    )
    if (isComplete)
      return {
        responses: names.flatMap((name) => responses.get(name) ?? []),
        skip: requestedSkip.withLost(lost),
      }

    const answered = new AbortController()
    const nextResponse = Promise.race(pendingRequests.map(({ done }) => done)).finally(() =>
      answered.abort(),
    )
    if (pendingRequests.some(({ name }) => !lost.includes(name))) await nextResponse
    else await Promise.race([nextResponse, clock.wait(LOST_GRACE_MS, answered.signal)])
    if (!answered.signal.aborted) for (const { name } of pendingRequests) aws.markTimedOut(name)
  }
}

async function fetchRegion(family: FamilyContext, name: RegionName): Promise<RegionResponse> {
  const [clusters, state, secrets] = await Promise.all([
    catchExpected(family.listClusters(name)),
    catchExpected(family.states.readUnchecked(name)),
    catchExpected(readSecrets(family, name)),
  ])
  return { name, clusters, state, secrets }
}

async function regionsFromResponses(
  family: FamilyContext,
  responses: readonly RegionResponse[],
): Promise<RegionsByName> {
  const entries = responses.map(
    async (response) => [response.name, await regionFromResponse(family, response)] as const,
  )
  const allRegions = new Map(await Promise.all(entries))
  const passphraseError = [...allRegions.values()].find((region) =>
    hasCode(region, 'PASSWORD_UNUSABLE', 'USAGE'),
  )
  if (passphraseError && family.settings.stateKey.kind !== 'secretsmanager') throw passphraseError
  return allRegions
}

/** Returns the Region that a response describes, or its first error, such as a foreign state. */
export async function regionFromResponse(
  family: FamilyContext,
  { name, clusters, state, secrets }: RegionResponse,
): Promise<Region | LockstepError> {
  if (clusters instanceof LockstepError) return clusters
  if (state instanceof LockstepError) return state
  const foreignError = await catchExpected(family.states.requireNotForeign(state))
  if (foreignError) return foreignError
  return secrets instanceof LockstepError ? secrets : { name, clusters, state, secrets }
}
