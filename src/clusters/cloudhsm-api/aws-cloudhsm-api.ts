import { setTimeout as sleep } from 'node:timers/promises'
import {
  CloudHSMV2Client,
  DescribeBackupsCommand,
  DescribeClustersCommand,
} from '@aws-sdk/client-cloudhsm-v2'
import { clientOptions } from '../../aws/client-options.js'
import { listEnabledRegions } from '../../aws/enabled-regions.js'
import { ApiFailure, isThrottled, isTransient, toFailure } from '../../aws/failure.js'
import { hasCloudHsm } from '../../aws/regions.js'
import type { SignIn } from '../../aws/sign-in/credentials.js'
import { TimedOut, within } from '../../aws/timeout.js'
import { LockstepError } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { awakeNow } from '../../host/awake-time.js'
import type { Cluster } from '../cluster.js'
import type { CloudHsmApi, Place, PlaceApi } from '../discovery/ports.js'
import type { BackupRecord, ClusterBackup } from '../lineage/backup.js'
import { type RawRecord, readPages, useRawResponses } from './raw-response.js'
import { toBackupRecord, toCluster, toClusterBackup } from './records.js'

const CLUSTERS_PER_PAGE = 25
const BACKUPS_PER_PAGE = 50

const SLOW_MS = 4_000

/** Is called for a Region that is slow to answer. */
export type OnWaiting = (region: RegionName, giveUpAt: Date) => void

interface Options {
  readonly signIn: SignIn
  readonly regions: readonly RegionName[]
  readonly limits?: Partial<CallLimits>
  readonly onWaiting?: OnWaiting | undefined
}

export class AwsCloudHsmApi implements CloudHsmApi {
  readonly regions: readonly RegionName[]

  constructor(private readonly options: Options) {
    this.regions = options.regions
  }

  async open(place: Place, endpointUrl?: string): Promise<PlaceApi> {
    const access = { ...place, endpointUrl }
    // This comes first, so that a slow sign-in doesn't use up the Region's time.
    await signInAt(this.options.signIn, place, endpointUrl).catch((error: unknown) => {
      throw error instanceof LockstepError ? error : signInFailure(place, error)
    })
    const client = new CloudHSMV2Client(
      await clientOptions(this.options.signIn, 'cloudhsm_v2', access, { maxAttempts: 1 }),
    )
    return new RegionApi(
      client,
      place,
      { ...DEFAULT_LIMITS, ...this.options.limits },
      this.options.onWaiting,
    )
  }

  enabledRegions(place: Place, endpointUrl?: string): Promise<readonly RegionName[]> {
    return signInAt(this.options.signIn, place, endpointUrl)
      .then(() => listEnabledRegions(this.options.signIn, { ...place, endpointUrl }))
      .catch(() => [])
  }
}

/** A Region that wasn't named may not be enabled, and its STS would refuse the sign-in. */
const signInAt = (signIn: SignIn, place: Place, endpointUrl?: string) =>
  signIn.credentialsFor({ ...place, endpointUrl, region: place.named ? place.region : undefined })()

const signInFailure = ({ profile, roleArn }: Place, error: unknown): ApiFailure => {
  const { kind, message, advice } = toFailure(error)
  const credentials = profile === null ? 'default credentials' : `profile "${profile}"`
  const identity = roleArn === undefined ? credentials : `${credentials}, assuming ${roleArn}`
  const text = message.startsWith(identity) ? message : `${identity}: ${message}`
  // From STS, this error means unknown keys.
  return new ApiFailure(kind === 'not-enabled' ? 'denied' : kind, text, error, advice)
}

class RegionApi implements PlaceApi {
  readonly #deadlineAt: number
  readonly #notice: NodeJS.Timeout

  constructor(
    private readonly client: CloudHSMV2Client,
    private readonly place: Place,
    private readonly limits: CallLimits,
    onWaiting: OnWaiting = () => {},
  ) {
    this.#deadlineAt = awakeNow() + limits.placeMs
    this.#notice = setTimeout(
      onWaiting,
      SLOW_MS,
      place.region,
      new Date(Date.now() + limits.placeMs),
    ).unref()
    useRawResponses(client)
  }

  async describeClusters(): Promise<readonly Cluster[]> {
    const clusters = await readPages('Clusters', (NextToken) => {
      const command = new DescribeClustersCommand({ MaxResults: CLUSTERS_PER_PAGE, NextToken })
      return this.#call((abortSignal) => this.client.send(command, { abortSignal }))
    })
    return clusters.map((cluster) => toCluster(cluster, this.place))
  }

  async describeBackups(backupIds: readonly string[]): Promise<readonly BackupRecord[]> {
    const own = await this.#findBackups(backupIds, false)
    const missing = backupIds.filter((id) => !own.some(({ backupId }) => backupId === id))
    // AWS lists the backups that other accounts share separately.
    return [...own, ...(await this.#findBackups(missing, true))]
  }

  async everyBackup(): Promise<readonly ClusterBackup[]> {
    const lists = await Promise.all([this.#listBackups(false), this.#listBackups(true)])
    const backups = lists.flat().map((backup) => toClusterBackup(backup, this.place))
    return [...new Map(backups.map((backup) => [backup.backupId, backup])).values()]
  }

  close(): void {
    clearTimeout(this.#notice)
    this.client.destroy()
  }

  /** Splits a list that is too long, or that AWS rejects because one of its backups was purged. */
  async #findBackups(backupIds: readonly string[], shared: boolean): Promise<BackupRecord[]> {
    if (backupIds.length === 0) return []
    if (backupIds.length <= BACKUPS_PER_PAGE) {
      try {
        const backups = await this.#listBackups(shared, backupIds)
        return backups.map((backup) => toBackupRecord(backup, this.place.region))
      } catch (error) {
        if (!(error as Error).message.startsWith('CloudHsmResourceNotFoundException')) throw error
        if (backupIds.length === 1) return []
      }
    }
    const half = Math.ceil(backupIds.length / 2)
    const halves = [backupIds.slice(0, half), backupIds.slice(half)]
    return (await Promise.all(halves.map((ids) => this.#findBackups(ids, shared)))).flat()
  }

  #listBackups(shared: boolean, backupIds?: readonly string[]): Promise<RawRecord[]> {
    const filters = {
      Filters: backupIds && { backupIds: [...backupIds] },
      Shared: shared || undefined,
    }
    return readPages('Backups', (NextToken) => {
      const command = new DescribeBackupsCommand({
        ...filters,
        MaxResults: BACKUPS_PER_PAGE,
        NextToken,
      })
      return this.#call((abortSignal) => this.client.send(command, { abortSignal }))
    })
  }

  async #call(send: (signal: AbortSignal) => Promise<object>): Promise<object> {
    try {
      return await callWithRetry(send, this.limits, this.#deadlineAt)
    } catch (error) {
      const { region, named } = this.place
      const { name, code } = error as NodeJS.ErrnoException
      const failure = toFailure(error)
      // A proxy reports an unknown host with an HTTP status.
      const hasNoEndpoint =
        !hasCloudHsm(region) && (code === 'ENOTFOUND' || name === 'ProxyRefusal')
      throw hasNoEndpoint && !named
        ? new ApiFailure('not-enabled', failure.message, error)
        : failure
    }
  }
}

export interface CallLimits {
  /** One request and its response. */
  readonly callMs: number
  /** All requests to one place, with retries and pages. */
  readonly placeMs: number
  /** Requests for each call, the first one included. */
  readonly attempts: number
  /** The pause before the second attempt. It doubles each time, and triples if AWS throttles. */
  readonly pauseMs: number
}

const DEFAULT_LIMITS: CallLimits = { callMs: 10_000, placeMs: 30_000, attempts: 4, pauseMs: 150 }

/**
 * Replaces the SDK's retries, which don't know the deadline that all calls to a Region share.
 * @param deadlineAt as `awakeNow()` counts
 * @throws the last attempt's error, or `TimedOut`
 */
export const callWithRetry = async <T>(
  send: (signal: AbortSignal) => Promise<T>,
  limits: CallLimits,
  deadlineAt: number,
): Promise<T> => {
  for (let attempt = 1; ; attempt++) {
    const leftMs = deadlineAt - awakeNow()
    if (leftMs <= 0) throw new TimedOut(limits.placeMs)
    try {
      return await within(Math.min(limits.callMs, leftMs), send)
    } catch (error) {
      const pauseMs =
        limits.pauseMs *
        2 ** (attempt - 1) *
        (isThrottled(error) ? 3 : 1) *
        (0.75 + Math.random() / 2)
      if (attempt >= limits.attempts || !isTransient(error) || awakeNow() + pauseMs >= deadlineAt)
        throw error
      await sleep(pauseMs)
    }
  }
}
