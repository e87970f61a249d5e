import type { SignIn } from '../../aws/sign-in/credentials.js'
import { stateDirectory } from '../../host/folders.js'
import type { DiscoveryScope } from './ports.js'
import { allRegionsFor } from './scope.js'

/** The AWS SDK is loaded on first use, so that a wrong flag is reported fast. */
export const clusterSource = {
  /**
   * Searches every place of the scope at once. A Region that fails becomes a problem in the result.
   * @throws {OperatorError} `NO_CREDENTIALS`, or `DISCOVERY_FAILED` if no Region answered
   */
  async discover(scope: DiscoveryScope, signIn: SignIn) {
    const { AwsCloudHsmApi } = await import('../cloudhsm-api/aws-cloudhsm-api.js')
    const { BackupRecordFile } = await import('../lineage/backup-record-file.js')
    const { discoverClusters } = await import('./discover-clusters.js')
    const api = new AwsCloudHsmApi({ signIn, regions: await allRegionsFor(scope) })
    return discoverClusters({ api, cache: new BackupRecordFile(stateDirectory()) }, scope)
  },
}
