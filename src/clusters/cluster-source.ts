import type { SignIn } from '../aws/sign-in/credentials.js'
import { AwsCloudHsmApi } from './cloudhsm-api/aws-cloudhsm-api.js'
import { discoverClusters } from './discovery/discover-clusters.js'
import type { DiscoveryScope } from './discovery/ports.js'
import { allRegionsFor } from './discovery/scope.js'

export const clusterSource = {
  /**
   * Searches every place of the scope at once. A Region that fails becomes a problem in the result.
   * @throws {LockstepError} `NO_CREDENTIALS`, or `DISCOVERY_FAILED` if no Region answered
   */
  async discover(scope: DiscoveryScope, signIn: SignIn) {
    const api = new AwsCloudHsmApi({ signIn, regions: await allRegionsFor(scope) })
    return discoverClusters(api, scope)
  },
}
