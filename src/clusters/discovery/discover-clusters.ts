import pLimit from 'p-limit'
import { ApiFailure } from '../../aws/failure.js'
import { hasCloudHsm, partitionOf, REGIONS } from '../../aws/regions.js'
import { LockstepError } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { isRegionName, type RegionName } from '../../common/ids.js'
import type { DiscoveryProblem } from '../../common/problems/clusters.js'
import { rememberAnswers } from '../../common/shared-answers.js'
import { type Cluster, showCluster } from '../cluster.js'
import {
  type BackupRecord,
  backupKey,
  backupLookup,
  type ClusterBackup,
} from '../lineage/backup.js'
import { type Discovery, groupDiscovery } from './discovery.js'
import type { CloudHsmApi, DiscoveryScope, Place, PlaceApi } from './ports.js'
import { identityKey, placesOf } from './scope.js'
import { findUnseenOrigins } from './unseen-origins.js'

/** What one Region returned to one identity. */
interface Answer {
  readonly place: Place
  /** Null if the Region didn't list them. */
  readonly clusters: readonly Cluster[] | null
  readonly backups: readonly BackupRecord[]
  readonly everyBackup: readonly ClusterBackup[]
  readonly problem?: DiscoveryProblem
}

type Open = (place: Place) => Promise<PlaceApi>

/** This is well above the number of Regions, and below the usual limit of open files. */
export const PLACES_AT_ONCE = 200

/** How far a chain of backup copies is followed. */
const MAX_COPIES = 4

/**
 * Asks all Regions of the scope at once, and groups their clusters into clones.
 * @param onNeeded is called as soon as the scope's needed Regions have answered or failed
 * @throws {LockstepError} `NO_CREDENTIALS`; `DISCOVERY_FAILED` if no Region answered
 */
export const discoverClusters = async (
  api: CloudHsmApi,
  scope: DiscoveryScope,
  onNeeded?: (answers: readonly Answer[]) => void,
): Promise<Discovery> => {
  const inScope = placesOf(scope, api.regions)
  const places = inScope.filter(({ region }) => !scope.without?.includes(region))
  const open: Open = (place) => api.open(place, scope.endpointUrl)
  const narrowed = narrowing(inScope)
  const identities = narrowed.searchedOnly ? [] : [...groupBy(places, identityKey).values()]
  const [answers, ...enabled] = await Promise.all([
    askAll(places, open, scope, onNeeded),
    ...identities.map(([place]) => api.enabledRegions(place, scope.endpointUrl)),
  ])
  answers.push(...(await askAll(newPlaces(answers, enabled.flat(), scope), open, scope)))
  const found = findingsOf(answers)
  if (answers.every(({ clusters }) => clusters === null)) throw noRegionAnswered(found.problems)

  const backups = await followCopies(answers, found.clusters, open)
  const grouped = groupDiscovery({ ...found, backups, ...narrowed })
  const askOnce = rememberAnswers()
  const unseenOrigins = await findUnseenOrigins(grouped, {
    answered: answers.filter(({ clusters }) => clusters !== null).map(({ place }) => place),
    without: scope.without ?? [],
    accountAt: (place) =>
      askOnce([identityKey(place)], () => api.accountAt(place, scope.endpointUrl)),
  })
  const discovery = { ...grouped, unseenOrigins }
  if (!scope.withEveryBackup) return discovery
  const listed = answers.flatMap(({ everyBackup }) => everyBackup)
  return {
    ...discovery,
    everyBackup: [...groupBy(listed, backupKey).values()].map(([first]) => first),
  }
}

/**
 * Like `discoverClusters`, but it returns as soon as the scope's needed Regions have answered.
 * `first` has only their clusters, and the other Regions are still asked for `whole`.
 */
export const discoverNeededFirst = async (api: CloudHsmApi, scope: DiscoveryScope) => {
  let onNeeded = (_: readonly Answer[]) => {}
  const needed = new Promise<readonly Answer[]>((resolve) => {
    onNeeded = resolve
  })
  const whole = discoverClusters(api, scope, onNeeded)
  const first = needed.then((answers) =>
    groupDiscovery({ ...findingsOf(answers), backups: answers.flatMap(({ backups }) => backups) }),
  )
  return { first: await Promise.race([first, whole]), whole }
}

const findingsOf = (answers: readonly Answer[]) => ({
  clusters: uniqueClusters(answers.flatMap(({ clusters }) => clusters ?? [])),
  asked: answers.map(({ place: { region, profile } }) => ({ region, profile })),
  problems: problemsOf(answers),
})

/**
 * Regions that are newer than lockstep: those that AWS lists as enabled, and those that a backup
 * was copied from.
 */
const newPlaces = (
  answers: readonly Answer[],
  enabled: readonly RegionName[],
  scope: DiscoveryScope,
): Place[] => {
  const known = [...REGIONS, ...(scope.without ?? []), ...answers.map(({ place }) => place.region)]
  const origins = answers.flatMap(({ backups }) =>
    backups.map(({ sourceRegion }) => sourceRegion).filter((region) => region !== null),
  )
  const newer = [...enabled, ...origins.filter(isRegionName)].filter(
    (region) => !known.includes(region),
  )
  return placesOf(scope, newer).filter(({ region }) => newer.includes(region))
}

const narrowing = (places: readonly Place[]): Pick<Discovery, 'searchedOnly'> => {
  const regions = [...new Set(places.map(({ region }) => region))].sort()
  const partitions = regions.map(partitionOf)
  const possible = REGIONS.filter(
    (region) => hasCloudHsm(region) && partitions.includes(partitionOf(region)),
  )
  return possible.every((region) => regions.includes(region)) ? {} : { searchedOnly: regions }
}

const askAll = (
  places: readonly Place[],
  open: Open,
  scope: DiscoveryScope,
  onNeeded?: (answers: readonly Answer[]) => void,
): Promise<Answer[]> => {
  const limit = pLimit(PLACES_AT_ONCE)
  const requests = places.map((place) => ({
    place,
    answer: limit(() => askRegion(place, open, scope)).catch((error) => failed(place, error)),
  }))
  const { needed } = scope
  if (needed === undefined) return Promise.all(requests.map(({ answer }) => answer))
  const awaited = requests
    .filter(({ place }) => needed.regions.includes(place.region))
    .map(({ answer }) => answer)
  // The whole search reports a failure.
  Promise.all(awaited).then(onNeeded, () => undefined)
  const deadline = Promise.allSettled(awaited).then(
    () => new Promise((resolve) => setTimeout(resolve, needed.graceMs).unref()),
  )
  const late = new ApiFailure({
    kind: 'unreachable',
    cause: { reason: 'later-than-others', ms: needed.graceMs },
  })
  return Promise.all(
    requests.map(({ place, answer }) =>
      Promise.race([answer, deadline.then(() => failed(place, late))]),
    ),
  )
}

const askRegion = async (
  place: Place,
  open: Open,
  { withEveryBackup }: DiscoveryScope,
): Promise<Answer> => {
  const region = await open(place)
  try {
    const clusters = await region.describeClusters()
    const sourceIds = [
      ...new Set(clusters.map(({ sourceBackupId }) => sourceBackupId).filter((id) => id !== null)),
    ].sort()
    let problem: DiscoveryProblem | undefined
    // The clusters count even if their backups can't be listed.
    const noteFailure = (error: unknown) => {
      problem = problemOf(place, 'DescribeBackups', error)
      return []
    }
    const [backups, everyBackup] = await Promise.all([
      sourceIds.length === 0 ? [] : region.describeBackups(sourceIds).catch(noteFailure),
      withEveryBackup && clusters.length > 0 ? region.everyBackup().catch(noteFailure) : [],
    ])
    return { place, clusters, backups, everyBackup, ...(problem && { problem }) }
  } finally {
    region.close()
  }
}

const failed = (place: Place, error: unknown): Answer => {
  return {
    place,
    clusters: null,
    backups: [],
    everyBackup: [],
    problem: problemOf(place, 'DescribeClusters', error),
  }
}

const problemOf = (
  place: Place,
  operation: DiscoveryProblem['operation'],
  error: unknown,
): DiscoveryProblem => {
  if (!(error instanceof ApiFailure)) throw error
  const { region, profile, named, roleArn } = place
  const { failure } = error
  return { region, profile, operation, failure, named, ...(roleArn !== undefined && { roleArn }) }
}

/** Rejected credentials mean "Region not enabled" only if another Region accepted them. */
const problemsOf = (answers: readonly Answer[]): readonly DiscoveryProblem[] => {
  const accepted = new Set(
    answers.filter(({ clusters }) => clusters !== null).map(({ place }) => identityKey(place)),
  )
  return answers.flatMap(({ place, problem }) => {
    if (problem === undefined) return []
    if (problem.failure.kind !== 'not-enabled' || accepted.has(identityKey(place))) return problem
    return { ...problem, failure: { ...problem.failure, kind: 'denied' } }
  })
}

/** Two profiles of one account list the same clusters. The profile that was named first wins. */
const uniqueClusters = (clusters: readonly Cluster[]): Cluster[] =>
  [...groupBy(clusters, showCluster).values()].map((listings) => {
    const [, ...otherProfiles] = new Set(listings.map(({ profile }) => profile))
    return otherProfiles.length === 0 ? listings[0] : { ...listings[0], otherProfiles }
  })

/**
 * Adds the originals of copied backups that don't lead to a listed cluster, since a copy may be a
 * copy of a copy. It asks only Regions that have answered, and ignores failures.
 */
const followCopies = async (
  answers: readonly Answer[],
  clusters: readonly Cluster[],
  open: Open,
) => {
  const records = answers.flatMap(({ backups }) => backups)
  const follow = async (record: BackupRecord, from: Place, depth: number): Promise<void> => {
    const { sourceRegion, sourceBackup, sourceCluster } = record
    const source = answers.find(
      ({ place }) => place.region === sourceRegion && identityKey(place) === identityKey(from),
    )
    if (depth === MAX_COPIES || !source?.clusters || sourceBackup === null) return
    if (clusters.some(({ clusterId }) => clusterId === sourceCluster)) return
    if (backupLookup(records)(source.place.region, sourceBackup) !== undefined) return
    try {
      const region = await open(source.place)
      const originals = await region.describeBackups([sourceBackup]).finally(() => region.close())
      records.push(...originals)
      await Promise.all(originals.map((original) => follow(original, from, depth + 1)))
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error
    }
  }
  await Promise.all(
    answers.flatMap(({ place, backups }) => backups.map((record) => follow(record, place, 0))),
  )
  return records
}

const noRegionAnswered = (problems: readonly DiscoveryProblem[]): LockstepError => {
  if (problems.every(({ failure }) => failure.kind === 'no-credentials'))
    return new LockstepError({ code: 'NO_CREDENTIALS', problems })
  return new LockstepError({ code: 'DISCOVERY_FAILED', reason: 'all-regions', problems })
}
