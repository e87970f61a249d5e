// Reads all Regions of a family at once, and so learns whether it's failed over.

import { catchExpected, hasCode, LockstepError, withoutErrors } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { Cluster } from '../../core/model/cluster.js'
import type { Skip } from '../../core/model/skip.js'
import type { FamilyContext } from '../context/family.js'
import { type PublishedSecret, readSecrets } from '../secrets/published-secret.js'
import { includedRegions } from '../settings/skip.js'
import type { StoredState } from '../state/stored-state.js'
import { lostRegions, type Region, type RegionsByName } from './region.js'

/** How much longer than for the other Regions a command waits for one that is lost. */
const LOST_GRACE_MS = 3_000

/** What a command has read of a family. */
export interface FamilySnapshot {
  /** It has a lost Region only if that has answered in time. */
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
 * @throws {LockstepError} as `readRegions` does
 */
export async function readFamily(family: FamilyContext, given: Skip): Promise<FamilySnapshot> {
  const { answers, skip } = await fetchAllRegions(family, given, fetchRegion)
  return { allRegions: await regionsFrom(family, answers), skip }
}

/**
 * Reads all Regions that aren't skipped, and waits for a lost one as for any other.
 * @throws {LockstepError} `USAGE`, as `includedRegions` does. An error about the state's passphrase
 *   is thrown too, because all Regions share that passphrase.
 */
export async function readRegions(family: FamilyContext, skip: Skip): Promise<RegionsByName> {
  const asked = includedRegions(family.settings, skip).map((name) => fetchRegion(family, name))
  return regionsFrom(family, await Promise.all(asked))
}

/**
 * Asks all Regions at once, since only their states say which are lost. Returns the answers in the
 * family's order, without those of lost Regions that were too slow.
 */
export async function fetchAllRegions<Answer extends Pick<RegionResponse, 'state'>>(
  family: FamilyContext,
  given: Skip,
  ask: (family: FamilyContext, name: RegionName) => Promise<Answer>,
): Promise<{ answers: Answer[]; skip: Skip }> {
  const { settings, clock, aws } = family
  const names = includedRegions(settings, given.withLost([]))
  const answers = new Map<RegionName, Answer>()
  const requests = names.map((name) => ({
    name,
    done: ask(family, name).then((answer) => answers.set(name, answer)),
  }))

  for (;;) {
    const states = withoutErrors([...answers.values()].map(({ state }) => state))
    const lost = lostRegions(
      settings,
      states.map((state) => ({ state })),
    )
    const open = requests.filter(({ name }) => !answers.has(name))
    const isComplete = open.every(
      ({ name }) => lost.includes(name) && aws.timedOutRegions.has(name),
    )
    if (isComplete)
      return { answers: names.flatMap((one) => answers.get(one) ?? []), skip: given.withLost(lost) }

    const answered = new AbortController()
    const next = Promise.race(open.map(({ done }) => done)).finally(() => answered.abort())
    if (open.some(({ name }) => !lost.includes(name))) await next
    else await Promise.race([next, clock.wait(LOST_GRACE_MS, answered.signal)])
    if (!answered.signal.aborted) for (const { name } of open) aws.markTimedOut(name)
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

async function regionsFrom(
  family: FamilyContext,
  answers: readonly RegionResponse[],
): Promise<RegionsByName> {
  const entries = answers.map(
    async (one) => [one.name, await regionFromResponse(family, one)] as const,
  )
  const allRegions = new Map(await Promise.all(entries))
  const mistake = [...allRegions.values()].find((one) => hasCode(one, 'PASSWORD_UNUSABLE', 'USAGE'))
  if (mistake && family.settings.stateKey.kind !== 'secretsmanager') throw mistake
  return allRegions
}

/** Returns a Region, or the first error in its answer. */
export async function regionFromResponse(
  family: FamilyContext,
  { name, clusters, state, secrets }: RegionResponse,
): Promise<Region | LockstepError> {
  if (clusters instanceof LockstepError) return clusters
  if (state instanceof LockstepError) return state
  const foreign = await catchExpected(family.states.requireNotForeign(state))
  if (foreign) return foreign
  return secrets instanceof LockstepError ? secrets : { name, clusters, state, secrets }
}
