import type { HsmId } from '../ids.js'
import type { ClusterInRegion } from './clusters.js'
import type { FileFault } from './host.js'

/** An HSM that a client config can't list. If its state is `ACTIVE`, it has no address yet. */
export interface InactiveHsm extends ClusterInRegion {
  readonly hsmId: HsmId
  readonly state: string
}

/** The problems of the utilities' config files. */
export type ClientConfigProblem =
  | { code: 'CONFIG_DISABLES_SERVER'; addresses: readonly string[] }
  | { code: 'CONFIG_UNREADABLE'; path: string; fault: FileFault }
  /** `isUpdate`: the file is valid, but wouldn't be with the HSMs that AWS lists. */
  | { code: 'CONFIG_MALFORMED'; path: string; isUpdate: boolean; fault: string }
  | { code: 'CONFIG_OF_OTHER_UTILITY'; reason: 'out'; found: string; needed: string }
  | {
      code: 'CONFIG_OF_OTHER_UTILITY'
      reason: 'installed'
      path: string
      found: string
      needed: string
      /** The environment variable that names another file. */
      variable: string
    }
  /** If the state is `ACTIVE`, no HSM is. */
  | { code: 'CLUSTER_NOT_ACTIVE'; reason: 'config'; cluster: ClusterInRegion; state: string }
  | { code: 'HSM_NOT_ACTIVE'; reason: 'config'; hsms: readonly InactiveHsm[] }

/** The notices of the utilities' config files. */
export type ClientConfigNotice =
  | { code: 'CONFIG_LACKS_CLONE'; cluster: ClusterInRegion }
  | { code: 'CONFIG_LACKS_HSM'; hsm: InactiveHsm }
  /** An entry of the file needs no ID, so `address` is that of its first server. */
  | { code: 'CONFIG_HAS_OTHER_CLUSTER'; clusterId: string | null; address: string | null }
  | { code: 'CONFIG_DISABLES_HSM' | 'CONFIG_HAS_OTHER_SERVER'; address: string }
  | { code: 'CONFIG_CHANGES_ADDRESS'; from: string; to: string }
  /** The family gets the settings of the entry with this `address`, or else AWS's defaults. */
  | { code: 'CONFIG_LACKS_FAMILY'; address: string | null; caFile: string }
