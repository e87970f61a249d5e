import { regionCatalogue } from '../adapters/cloudhsm-api/regions.js'
import { stateDirectory } from '../adapters/state-directory.js'
import type { ClusterSource } from '../domain/ports.js'

/** It loads the AWS SDK only when it's asked, so that a wrong flag is reported fast. */
export const clusterSource: ClusterSource = {
  async discover(scope) {
    const [{ AwsCloudHsmApi }, { BackupRecordFile }, { discoverClusters }] = await Promise.all([
      import('../adapters/cloudhsm-api/aws-cloudhsm-api.js'),
      import('../adapters/backup-record-file.js'),
      import('../use-cases/discover-clusters.js'),
    ])
    const api = new AwsCloudHsmApi({ regions: regionCatalogue().all })
    return discoverClusters({ api, cache: new BackupRecordFile(stateDirectory()) }, scope)
  },
}
