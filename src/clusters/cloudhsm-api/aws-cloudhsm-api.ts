import { CloudHSMV2Client, DescribeBackupsCommand, DescribeClustersCommand } from '@aws-sdk/client-cloudhsm-v2'
import { ApiFailure, toFailure } from '../../aws/failure.js'
import { AwsHttpHandler } from '../../aws/http/handler.js'
import { type CredentialsProvider, credentialsFor } from '../../aws/sign-in/credentials.js'
import { callWithRetry } from '../../aws/timeout.js'
import { OperatorError } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import type { Cluster } from '../cluster.js'
import type { CloudHsmApi, Place, PlaceApi } from '../discovery/ports.js'
import type { BackupRecord, ClusterBackup } from '../lineage/backup.js'
import { allPages, type CallLimits, DEFAULT_LIMITS, type Page } from './limits.js'
import { keepRawAnswers, type RawAnswers, type RawRecord, recordsIn } from './raw-answers.js'
import { toBackupRecord, toCluster, toClusterBackup } from './records.js'

/** The CloudHSM v2 API through AWS SDK v3. */
export class AwsCloudHsmApi implements CloudHsmApi {
  readonly regions: readonly RegionName[]
  readonly #limits: CallLimits

  constructor({ regions, limits = {} }: { regions: readonly RegionName[]; limits?: Partial<CallLimits> }) {
    this.regions = regions
    this.#limits = { ...DEFAULT_LIMITS, ...limits }
    // a notice about future Node versions has no place between an operator and a problem
    process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'
  }

  async open(place: Place, endpointUrl?: string): Promise<AwsPlace> {
    const credentials = credentialsFor(place, {
      // A Region that wasn't named may not be enabled, and would refuse the sign-in.
      region: place.named ? place.region : undefined,
      endpointUrl,
      stepMs: this.#limits.credentialsMs,
    })
    try {
      // loaded first: a slow login must not eat up the time of the Regions
      await credentials()
    } catch (error) {
      // Ctrl-C at the question for a code.
      if (error instanceof OperatorError) throw error
      throw credentialsFailure(place, error)
    }
    return new AwsPlace(place, credentials, this.#limits, endpointUrl)
  }
}

const credentialsFailure = ({ profile, roleArn }: Place, error: unknown): ApiFailure => {
  const { kind, message, advice } = toFailure(error)
  const who = profile === null ? 'default credentials' : `profile "${profile}"`
  const what = roleArn === undefined ? `${who}: ${message}` : `${who}, assuming ${roleArn}: ${message}`
  // STS does not know "not enabled": what it does not recognise are the keys
  return new ApiFailure(kind === 'not-enabled' ? 'denied' : kind, what, error, advice)
}

const CLUSTERS_PER_PAGE = 25
const BACKUPS_PER_PAGE = 50

/** The CloudHSM v2 API of one Region, asked with the credentials of one identity. */
export class AwsPlace implements PlaceApi {
  readonly #client: CloudHSMV2Client
  readonly #raw: RawAnswers
  readonly #deadlineAt: number

  constructor(
    private readonly place: Place,
    credentials: CredentialsProvider,
    private readonly limits: CallLimits,
    endpointUrl: string | undefined,
  ) {
    this.#deadlineAt = performance.now() + limits.placeMs
    this.#client = new CloudHSMV2Client({
      region: place.region,
      credentials,
      requestHandler: new AwsHttpHandler(place.profile),
      // exactly one request per call; `callWithRetry` decides about the next
      maxAttempts: 1,
      retryMode: 'standard',
      // the client refuses FIPS or dual-stack settings beside an endpoint
      ...(endpointUrl !== undefined && { endpoint: endpointUrl, useFipsEndpoint: false, useDualstackEndpoint: false }),
    })
    this.#raw = keepRawAnswers(this.#client)
  }

  async describeClusters(): Promise<readonly Cluster[]> {
    return this.#ask(() =>
      allPages(async (next) => {
        const output = await this.#send((signal) =>
          this.#client.send(new DescribeClustersCommand({ MaxResults: CLUSTERS_PER_PAGE, ...nextPage(next) }), {
            abortSignal: signal,
          }),
        )
        const { Clusters, NextToken } = this.#raw(output)
        const items = recordsIn(Clusters, 'clusters').map((cluster) => toCluster(cluster, this.place))
        return { items, nextToken: NextToken }
      }),
    )
  }

  async describeBackups(backupIds: readonly string[]): Promise<readonly BackupRecord[]> {
    return this.#ask(async () => {
      const own = await this.#backups(backupIds, false)
      const known = new Set(own.map(({ backupId }) => backupId))
      const missing = backupIds.filter((id) => !known.has(id))
      // a backup that another account shares shows up in a listing of its own
      return missing.length === 0 ? own : [...own, ...(await this.#backups(missing, true))]
    })
  }

  async everyBackup(): Promise<readonly ClusterBackup[]> {
    return this.#ask(async () => {
      const [own, shared] = await Promise.all(
        [false, true].map((isShared) => allPages((token) => this.#backupPage(null, isShared, token))),
      )
      const backups = [...(own ?? []), ...(shared ?? [])].map((backup) => toClusterBackup(backup, this.place))
      return [...new Map(backups.map((backup) => [backup.backupId, backup])).values()]
    })
  }

  close(): void {
    this.#client.destroy()
  }

  async #backups(backupIds: readonly string[], shared: boolean): Promise<BackupRecord[]> {
    const found: BackupRecord[] = []
    for (let start = 0; start < backupIds.length; start += BACKUPS_PER_PAGE) {
      found.push(...(await this.#backupBatch(backupIds.slice(start, start + BACKUPS_PER_PAGE), shared)))
    }
    return found
  }

  async #backupBatch(backupIds: readonly string[], shared: boolean): Promise<BackupRecord[]> {
    try {
      const found = await allPages((token) => this.#backupPage(backupIds, shared, token))
      return found.map((backup) => toBackupRecord(backup, this.place.region))
    } catch (error) {
      // one purged backup can fail the whole list; alone, it is simply not there
      if ((error as Error).name !== 'CloudHsmResourceNotFoundException') throw error
      if (backupIds.length < 2) return []
      const half = Math.ceil(backupIds.length / 2)
      const halves = [backupIds.slice(0, half), backupIds.slice(half)]
      return (await Promise.all(halves.map((ids) => this.#backupBatch(ids, shared)))).flat()
    }
  }

  /** @param backupIds null for all there are */
  async #backupPage(
    backupIds: readonly string[] | null,
    shared: boolean,
    next: string | undefined,
  ): Promise<Page<RawRecord>> {
    const input = {
      ...(backupIds !== null && { Filters: { backupIds: [...backupIds] } }),
      MaxResults: BACKUPS_PER_PAGE,
      ...nextPage(next),
      ...(shared && { Shared: true }),
    }
    const output = await this.#send((signal) =>
      this.#client.send(new DescribeBackupsCommand(input), { abortSignal: signal }),
    )
    const { Backups, NextToken } = this.#raw(output)
    return { items: recordsIn(Backups, 'backups'), nextToken: NextToken }
  }

  #send<T>(send: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return callWithRetry(send, this.limits, this.#deadlineAt)
  }

  /** @throws {ApiFailure} whatever went wrong */
  async #ask<T>(ask: () => Promise<T>): Promise<T> {
    try {
      return await ask()
    } catch (error) {
      throw toFailure(error)
    }
  }
}

const nextPage = (token: string | undefined): { NextToken?: string } =>
  token === undefined ? {} : { NextToken: token }
