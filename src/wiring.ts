import { type RegionCatalogue, regionCatalogue } from './adapters/cloudhsm-api/regions.js'
import type { ConfigFile } from './domain/config-files.js'
import type { RegionName } from './domain/ids.js'
import type { Operator } from './domain/operator.js'
import type { ClusterSource, DiscoveryTarget } from './domain/ports.js'
import type { SecretSource } from './domain/secret-source.js'

/** Adapters that tests replace. Each is loaded when it's first needed, so that a command without AWS starts fast. */
export interface Wiring {
  /** @throws {OperatorError} exit 2: `LOCKSTEP_REGIONS` is malformed */
  regions(): RegionCatalogue
  clusterSource(): Promise<ClusterSource>
  /**
   * @param asRegion checks a Region of the file, and throws if it's wrong
   * @throws {OperatorError} exit 2: `ACCOUNTS_UNREADABLE`, `BAD_ACCOUNTS`
   */
  readAccounts(file: string, asRegion: (text: string) => RegionName): Promise<readonly DiscoveryTarget[]>
  secrets(): Promise<SecretSource>
  configFile(path: string): Promise<ConfigFile>
  operator(assumeYes: boolean): Promise<Operator>
}

export const wiring: Wiring = {
  regions: () => regionCatalogue(),
  clusterSource: async () => {
    const [{ AwsCloudHsmApi }, { BackupRecordFile }, { discoverClusters }, { stateDirectory }] = await Promise.all([
      import('./adapters/cloudhsm-api/aws-cloudhsm-api.js'),
      import('./adapters/backup-record-file.js'),
      import('./use-cases/discover-clusters.js'),
      import('./adapters/state-directory.js'),
    ])
    const api = new AwsCloudHsmApi({ regions: regionCatalogue().all })
    const cache = new BackupRecordFile(stateDirectory())
    return { discover: (scope) => discoverClusters({ api, cache }, scope) }
  },
  readAccounts: async (file, asRegion) => (await import('./adapters/accounts-file.js')).readAccounts(file, asRegion),
  secrets: async () => (await import('./adapters/secret-source/secret-source.js')).secretSource(),
  configFile: async (path) => (await import('./adapters/config-file.js')).openConfigFile(path),
  operator: async (assumeYes) => (await import('./adapters/terminal/question.js')).terminalOperator(assumeYes),
}
