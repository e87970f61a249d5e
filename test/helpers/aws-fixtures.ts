import { readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Backup as AwsBackup, Cluster as AwsCluster } from '@aws-sdk/client-cloudhsm-v2'
import { ApiFailure } from '../../src/aws/failure.js'
import {
  toBackupRecord,
  toCluster,
  toClusterBackup,
} from '../../src/clusters/cloudhsm-api/records.js'
import { type ClusterRef, readClusterRef } from '../../src/clusters/cluster.js'
import { discoverClusters } from '../../src/clusters/discovery/discover-clusters.js'
import type { Discovery } from '../../src/clusters/discovery/discovery.js'
import type {
  CloudHsmApi,
  DiscoveryScope,
  Place,
  PlaceApi,
} from '../../src/clusters/discovery/ports.js'
import type { RegionName } from '../../src/common/ids.js'
import type { AwsFailure } from '../../src/common/problems/aws-failure.js'
import { awsFailure } from './aws-failure.js'
import { operatorErrorOf } from './errors.js'

/** The responses of one Region. */
export interface RegionAnswers {
  Clusters: AwsCluster[]
  Backups: AwsBackup[]
}

const root = join(fileURLToPath(import.meta.url), '../../../../fixtures/aws')

/** Reads a case of `fixtures/aws`, by Region. Each call returns a new copy. */
export const fixture = (name: string): Record<string, RegionAnswers> =>
  Object.fromEntries(
    readdirSync(join(root, name)).map((file) => [
      file.replace('.json', ''),
      JSON.parse(readFileSync(join(root, name, file), 'utf8')) as RegionAnswers,
    ]),
  )

/** `failures` and `backupFailures` make calls fail, by Region. */
export class FixtureApi implements CloudHsmApi {
  readonly regions: readonly RegionName[]
  readonly opened: Place[] = []
  readonly askedBackups: string[] = []
  readonly enabledRegions = async () => []
  readonly accountAt = async () => null

  constructor(
    private readonly answers: Record<string, RegionAnswers>,
    private readonly failures: Partial<Record<string, AwsFailure['kind']>> = {},
    private readonly backupFailures: Partial<Record<string, AwsFailure['kind']>> = {},
  ) {
    this.regions = [...new Set([...Object.keys(answers), ...Object.keys(failures)])] as RegionName[]
  }

  async open(place: Place): Promise<PlaceApi> {
    this.opened.push(place)
    const fail = (kind: AwsFailure['kind'] | undefined): void => {
      if (kind === undefined) return
      const name = kind === 'denied' ? 'AccessDeniedException' : null
      throw new ApiFailure(awsFailure(kind, `made to fail: ${kind}`, name))
    }
    const { Clusters, Backups } = this.answers[place.region] ?? { Clusters: [], Backups: [] }
    return {
      describeClusters: async () => {
        fail(this.failures[place.region])
        return Clusters.map((cluster) => toCluster(cluster, place))
      },
      describeBackups: async (ids) => {
        fail(this.backupFailures[place.region])
        this.askedBackups.push(...ids.map((id) => `${place.region}/${id}`))
        return Backups.filter(({ BackupId }) => ids.includes(BackupId ?? '')).map((backup) =>
          toBackupRecord(backup, place.region),
        )
      },
      everyBackup: async () => {
        fail(this.backupFailures[place.region])
        return Backups.map((backup) => {
          // A fixture has seconds, as on the wire.
          const CreateTimestamp = new Date(Number(backup.CreateTimestamp) * 1000)
          return toClusterBackup({ ...backup, CreateTimestamp }, place.region)
        })
      },
      close: () => undefined,
    }
  }
}

/** Every Region, default credentials. */
export const everywhere: DiscoveryScope = { regions: [], profiles: [], targets: [] }

/** Runs discovery on a case of `fixtures/aws`, after `change` has edited it. */
export const discovered = (
  name: string,
  change: (answers: Record<string, RegionAnswers>) => void = () => undefined,
): Promise<Discovery> => {
  const answers = fixture(name)
  change(answers)
  return discoverClusters(new FixtureApi(answers), everywhere)
}

/** Parses a cluster reference that the test knows is valid. */
export const ref = (text: string): ClusterRef => {
  const read = readClusterRef(text)
  if (read === null) throw new Error(`not a cluster reference: ${text}`)
  return read
}

/** The words of the error that `act` throws. */
export const refusalOf = operatorErrorOf

/** A loopback endpoint for several Regions. The signature selects the Region. */
export interface AwsServer extends AsyncDisposable {
  readonly url: string
}

/** Regions without answers are denied. */
export const startAwsServer = async (
  answers: Record<string, RegionAnswers>,
): Promise<AwsServer> => {
  const server = createServer((request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', () => {
      const region =
        /\/([a-z0-9-]+)\/cloudhsm\/aws4_request/.exec(request.headers.authorization ?? '')?.[1] ??
        ''
      const [answer, sent] = [answers[region], JSON.parse(Buffer.concat(chunks).toString() || '{}')]
      if (answer === undefined) {
        response
          .writeHead(400)
          .end(JSON.stringify({ __type: 'AccessDeniedException', message: 'not here' }))
      } else if (request.headers['x-amz-target'] === 'BaldrApiService.DescribeClusters') {
        response.end(JSON.stringify({ Clusters: answer.Clusters }))
      } else {
        const Backups = answer.Backups.filter(({ BackupId }) =>
          sent.Filters.backupIds.includes(BackupId),
        )
        response.end(JSON.stringify({ Backups: sent.Shared ? [] : Backups }))
      }
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.asyncDispose]: async () => {
      server.closeAllConnections()
      await new Promise((resolve) => server.close(resolve))
    },
  }
}
