import pLimit from 'p-limit'
import { ApiFailure } from '../../aws/failure.js'
import { refusal } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import type { Cluster } from '../cluster.js'
import type { ClusterBackup } from '../lineage/backup.js'
import { type BackupRecord, backupLookup } from '../lineage/backup.js'
import type { Discovery, DiscoveryProblem } from '../lineage/family.js'
import { groupDiscovery } from '../lineage/group.js'
import type { BackupRecordCache, CloudHsmApi, DiscoveryScope, Place, PlaceApi } from './ports.js'
import { problemAdvice } from './problem-advice.js'
import { placesOf } from './scope.js'

/** What this use case needs. */
export interface DiscoveryPorts {
  readonly api: CloudHsmApi
  readonly cache: BackupRecordCache
}

/** Far above one account's Regions, and below the open files a process is allowed. */
const PLACES_AT_ONCE = 200

/** Copies of copies looked up beyond the first, in Regions that were asked anyway. */
const COPY_LOOKUPS = 4

/**
 * Asks every place of the scope at once, and groups the clusters into clone families.
 * @throws {OperatorError} `NO_CREDENTIALS`, `DISCOVERY_FAILED`: not one Region answered
 */
export const discoverClusters = async ({ api, cache }: DiscoveryPorts, scope: DiscoveryScope): Promise<Discovery> => {
  const places = placesOf(scope, api.regions).filter(({ region }) => !scope.without?.includes(region))
  const limit = pLimit(PLACES_AT_ONCE)
  const open = (place: Place): Promise<PlaceApi> => api.open(place, scope.endpointUrl)
  const ask = (place: Place) => limit(() => askPlace(place, () => open(place), scope.withEveryBackup === true))
  const answers = settleUnknownCredentials(await askAll(places, ask, scope.needed))
  if (!answers.some(({ listed }) => listed)) {
    throw nothingAnswered(answers, [...new Set(places.map(({ region }) => region))])
  }

  const clusters = uniqueClusters(answers.flatMap((answer) => answer.clusters))
  const live = await followCopies(answers, clusters, open)
  const backups = await withCachedRecords(cache, clusters, live)
  const asked = places.map(({ region, profile }) => ({ region, profile }))
  const discovery = groupDiscovery({
    clusters,
    backups,
    asked,
    problems: answers.flatMap(({ problems }) => problems),
  })
  if (scope.withEveryBackup !== true) return discovery
  // Two profiles of one account list the same.
  const every = answers
    .flatMap(({ everyBackup }) => everyBackup)
    .map((one) => [`${one.region}/${one.backupId}`, one] as const)
  return { ...discovery, everyBackup: [...new Map(every.reverse()).values()].reverse() }
}

interface Answer {
  readonly place: Place
  /** Whether the list of clusters is complete. */
  readonly listed: boolean
  readonly clusters: readonly Cluster[]
  readonly backups: readonly BackupRecord[]
  /** All there are; empty unless they were asked for. */
  readonly everyBackup: readonly ClusterBackup[]
  readonly problems: readonly DiscoveryProblem[]
}

const askAll = (
  places: readonly Place[],
  ask: (place: Place) => Promise<Answer>,
  needed: DiscoveryScope['needed'],
): Promise<Answer[]> => {
  const asked = places.map((place) => ({ place, answer: ask(place) }))
  if (needed === undefined) return Promise.all(asked.map(({ answer }) => answer))
  const first = asked.filter(({ place }) => needed.regions.includes(place.region)).map(({ answer }) => answer)
  const late = Promise.allSettled(first).then(
    () => new Promise((resolve) => setTimeout(resolve, needed.graceMs).unref()),
  )
  const failure = new ApiFailure('unreachable', `no answer ${needed.graceMs / 1000} s after the other Regions`)
  return Promise.all(asked.map(({ place, answer }) => Promise.race([answer, late.then(() => failed(place, failure))])))
}

const failed = (place: Place, error: unknown): Answer => ({
  ...{ place, listed: false, clusters: [], backups: [], everyBackup: [] },
  problems: [problem(place, 'DescribeClusters', error)],
})

const askPlace = async (place: Place, open: () => Promise<PlaceApi>, withEvery: boolean): Promise<Answer> => {
  let region: PlaceApi
  try {
    region = await open()
  } catch (error) {
    return failed(place, error)
  }
  let clusters: readonly Cluster[] = []
  try {
    clusters = await region.describeClusters()
    const origins = clusters.flatMap(({ sourceBackupId }) => sourceBackupId ?? [])
    const [backups, every] = await Promise.all([
      origins.length === 0 ? [] : orProblem(place, () => region.describeBackups([...new Set(origins)].sort())),
      withEvery ? orProblem(place, () => region.everyBackup()) : [],
    ])
    const problems = [backups, every].flatMap((answer) => ('kind' in answer ? [answer] : [])).slice(0, 1)
    return {
      ...{ place, listed: true, clusters, problems },
      backups: 'kind' in backups ? [] : backups,
      everyBackup: 'kind' in every ? [] : every,
    }
  } catch (error) {
    return failed(place, error)
  } finally {
    region.close()
  }
}

/** The records, or the problem that kept them back: the clusters of the Region count either way. */
const orProblem = async <Found>(
  place: Place,
  ask: () => Promise<readonly Found[]>,
): Promise<readonly Found[] | DiscoveryProblem> => {
  try {
    return await ask()
  } catch (error) {
    return problem(place, 'DescribeBackups', error)
  }
}

const problem = (place: Place, operation: DiscoveryProblem['operation'], error: unknown): DiscoveryProblem => {
  if (!(error instanceof ApiFailure)) throw error
  const { region, profile, named, roleArn } = place
  const { message, kind, advice } = error
  return {
    ...{ region, profile, error: message, kind, operation, named },
    ...(roleArn !== undefined && { roleArn }),
    ...(advice.length > 0 && { advice }),
  }
}

/** "AWS does not know these credentials" means a Region that is not enabled only where another Region knew them. */
const settleUnknownCredentials = (answers: readonly Answer[]): readonly Answer[] => {
  const known = new Set(answers.filter(({ listed }) => listed).map(({ place }) => identity(place)))
  return answers.map((answer) => ({
    ...answer,
    problems: answer.problems.map((one) =>
      one.kind === 'not-enabled' && !known.has(identity(answer.place)) ? { ...one, kind: 'denied' as const } : one,
    ),
  }))
}

const identity = ({ profile, roleArn, externalId }: Place): string =>
  JSON.stringify([profile, roleArn ?? null, externalId ?? null])

/** Two profiles of one account list the same clusters: the first to be named keeps the record. */
const uniqueClusters = (clusters: readonly Cluster[]): Cluster[] => {
  const byKey = new Map<string, Cluster>()
  for (const cluster of clusters) {
    const key = `${cluster.region}/${cluster.clusterId}`
    const first = byKey.get(key)
    if (first === undefined) {
      byKey.set(key, cluster)
      continue
    }
    const others = first.otherProfiles ?? []
    if (cluster.profile === first.profile || others.includes(cluster.profile)) continue
    byKey.set(key, { ...first, otherProfiles: [...others, cluster.profile] })
  }
  return [...byKey.values()]
}

/**
 * Reads the source of a copied backup where its record does not lead to a listed cluster: the copy may be a copy of
 * a copy. Only Regions that were asked anyway are asked; a lookup that fails leaves the lineage as it was.
 * @param clusters that end a lineage
 */
const followCopies = async (
  answers: readonly Answer[],
  clusters: readonly Cluster[],
  open: (place: Place) => Promise<PlaceApi>,
): Promise<BackupRecord[]> => {
  const listed = new Set<string>(clusters.map(({ clusterId }) => clusterId))
  const records: BackupRecord[] = []
  const walk = async ({ place, backups }: Answer): Promise<void> => {
    records.push(...backups)
    let frontier: readonly BackupRecord[] = backups
    for (let step = 0; step < COPY_LOOKUPS && frontier.length > 0; step++) {
      const wanted = frontier.filter(({ sourceCluster }) => sourceCluster === null || !listed.has(sourceCluster))
      frontier = (await Promise.all(wanted.map((record) => sourceOf(record, place)))).flat()
      records.push(...frontier)
    }
  }
  const sourceOf = async (
    { sourceRegion, sourceBackup }: BackupRecord,
    from: Place,
  ): Promise<readonly BackupRecord[]> => {
    const there = answers.find(
      ({ place, listed: answered }) => answered && place.region === sourceRegion && identity(place) === identity(from),
    )
    if (there === undefined || sourceBackup === null) return []
    if (backupLookup(records)(there.place.region, sourceBackup) !== undefined) return []
    try {
      const region = await open(there.place)
      return await region.describeBackups([sourceBackup]).finally(() => region.close())
    } catch (error) {
      if (error instanceof ApiFailure) return []
      throw error
    }
  }
  await Promise.all(answers.map(walk))
  return records
}

const withCachedRecords = async (
  cache: BackupRecordCache,
  clusters: readonly Cluster[],
  live: readonly BackupRecord[],
): Promise<BackupRecord[]> => {
  if (clusters.every(({ sourceBackupId }) => sourceBackupId === null)) return [...live]
  await cache.add(live)
  const lookup = backupLookup(live)
  const cached = await cache.load()
  return [...live, ...cached.filter(({ region, backupId }) => lookup(region, backupId) === undefined)]
}

const nothingAnswered = (answers: readonly Answer[], asked: readonly RegionName[]): Error => {
  const problems = answers.flatMap((answer) => answer.problems)
  const reasons = [...new Set(problems.map(({ error }) => error))]
  const advice = problemAdvice(problems)
  if (problems.every(({ kind }) => kind === 'no-credentials')) {
    return refusal('NO_CREDENTIALS', `no AWS credentials: ${reasons.join('; ')}`, [
      ...advice,
      'aws sts get-caller-identity   shows whether credentials work at all',
    ])
  }
  const shown = problems.slice(0, 3).map(({ region, error }) => `${region}: ${error}`)
  const more = problems.length > shown.length ? [`and ${problems.length - shown.length} more`] : []
  return refusal(
    'DISCOVERY_FAILED',
    `not one Region answered (asked ${asked.join(', ')}): ${[...shown, ...more].join('; ')}`,
    advice.length > 0
      ? advice
      : ['check the network, the endpoint and the permissions cloudhsm:DescribeClusters and cloudhsm:DescribeBackups'],
  )
}
