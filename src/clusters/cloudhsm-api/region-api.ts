import {
  type Backup,
  type CloudHSMV2Client,
  CloudHsmResourceNotFoundException,
  type DescribeBackupsRequest,
  paginateDescribeBackups,
  paginateDescribeClusters,
} from '@aws-sdk/client-cloudhsm-v2'
import { ApiFailure, failureOf } from '../../aws/failure.js'
import { readAll } from '../../aws/pages.js'
import { hasCloudHsm } from '../../aws/regions.js'
import { TimedOut } from '../../aws/timeout.js'
import { beginSilence, type SilenceWatch } from '../../common/silence.js'
import { setAwakeTimeout } from '../../host/awake-time.js'
import type { Cluster } from '../cluster.js'
import type { Place, PlaceApi } from '../discovery/ports.js'
import type { BackupRecord, ClusterBackup } from '../lineage/backup.js'
import { requireList, toBackupRecord, toCluster, toClusterBackup } from './records.js'

/** The largest pages that AWS allows. Source: CloudHSM v2 API model. */
const CLUSTERS_PER_PAGE = 25
const BACKUPS_PER_PAGE = 50

/**
 * It's less than for an HSM, because a run has by then waited for that Region's STS and its copy of
 * the secret.
 */
const REGION_SILENT_AFTER_MS = 5_000

/** The calls to one place. They share a deadline, which starts when this object is made. */
export class RegionApi implements PlaceApi {
  readonly #deadline = new AbortController()
  /** These end the timers and the silence. */
  readonly #cleanups: (() => void)[] = []

  constructor(
    private readonly client: CloudHSMV2Client,
    private readonly place: Place,
    limitMs: number,
    private readonly throttling: () => Error | undefined,
    watch?: SilenceWatch,
  ) {
    this.#cleanups.push(setAwakeTimeout(() => this.#giveUp(limitMs), limitMs))
    if (watch === undefined) return
    const afterMs = Math.min(REGION_SILENT_AFTER_MS, limitMs / 3)
    const silent = { kind: 'aws', region: place.region } as const
    const giveUp = () => this.#giveUp(afterMs)
    const begin = () => {
      // The pauses between throttled attempts are no sign of a lost Region.
      const heard = throttling() ? { ...watch, onSilence: () => () => {} } : watch
      this.#cleanups.push(beginSilence(heard, silent, limitMs - afterMs, giveUp))
    }
    this.#cleanups.push(setAwakeTimeout(begin, afterMs))
  }

  describeClusters(): Promise<readonly Cluster[]> {
    return this.#call(async () => {
      const pages = paginateDescribeClusters(
        { client: this.client, pageSize: CLUSTERS_PER_PAGE },
        {},
        { abortSignal: this.#deadline.signal },
      )
      const clusters = await readAll(pages, (page) => requireList(page.Clusters, 'Clusters'))
      return clusters.map((cluster) => toCluster(cluster, this.place))
    })
  }

  describeBackups(backupIds: readonly string[]): Promise<readonly BackupRecord[]> {
    return this.#call(async () => {
      const own = await this.#findBackups(backupIds, false)
      const missing = backupIds.filter((id) => !own.some(({ BackupId }) => BackupId === id))
      // AWS lists the backups that other accounts share separately.
      const shared = await this.#findBackups(missing, true)
      const toRecord = (backup: Backup) => toBackupRecord(backup, this.place.region)
      return [
        ...own.map(toRecord),
        ...shared.map((backup): BackupRecord => ({ ...toRecord(backup), isShared: true })),
      ]
    })
  }

  everyBackup(): Promise<readonly ClusterBackup[]> {
    return this.#call(async () => {
      const lists = await Promise.all([this.#listBackups({}), this.#listBackups({ Shared: true })])
      const backups = lists.flat().map((backup) => toClusterBackup(backup, this.place.region))
      return [...new Map(backups.map((backup) => [backup.backupId, backup])).values()]
    })
  }

  close(): void {
    for (const cleanup of this.#cleanups.splice(0)) cleanup()
    this.#deadline.abort()
    this.client.destroy()
  }

  #giveUp(waitedMs: number): void {
    this.#deadline.abort(this.throttling() ?? new TimedOut(waitedMs))
  }

  /** Splits a list that is too long, or that AWS rejects because one of its backups was purged. */
  async #findBackups(backupIds: readonly string[], shared: boolean): Promise<Backup[]> {
    if (backupIds.length === 0) return []
    if (backupIds.length <= BACKUPS_PER_PAGE) {
      try {
        const Filters = { backupIds: [...backupIds] }
        return await this.#listBackups(shared ? { Filters, Shared: true } : { Filters })
      } catch (error) {
        if (!(error instanceof CloudHsmResourceNotFoundException)) throw error
        if (backupIds.length === 1) return []
      }
    }
    const half = Math.ceil(backupIds.length / 2)
    const halves = [backupIds.slice(0, half), backupIds.slice(half)]
    return (await Promise.all(halves.map((ids) => this.#findBackups(ids, shared)))).flat()
  }

  #listBackups(request: DescribeBackupsRequest): Promise<Backup[]> {
    const pages = paginateDescribeBackups(
      { client: this.client, pageSize: BACKUPS_PER_PAGE },
      request,
      { abortSignal: this.#deadline.signal },
    )
    return readAll(pages, (page) => requireList(page.Backups, 'Backups'))
  }

  /** Turns whatever `read` throws into an `ApiFailure`. */
  async #call<T>(read: () => Promise<T>): Promise<T> {
    try {
      return await read()
    } catch (error) {
      const { signal } = this.#deadline
      const { kind, cause } = failureOf(signal.aborted ? signal.reason : error)
      throw new ApiFailure(
        { kind: this.#lacksCloudHsm(error) ? 'not-enabled' : kind, cause },
        error,
      )
    }
  }

  /** Whether the error only confirms that a Region, which wasn't named, has no CloudHSM. */
  #lacksCloudHsm(error: unknown): boolean {
    const { region, named } = this.place
    const { name, code } = error as NodeJS.ErrnoException
    // A proxy reports an unknown host with an HTTP status.
    return !named && !hasCloudHsm(region) && (code === 'ENOTFOUND' || name === 'ProxyRefusal')
  }
}
