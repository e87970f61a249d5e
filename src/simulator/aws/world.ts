import type { FleetBackup, FleetCluster } from '../fleet/fleet.js'
import type { AwsFaults } from './aws-faults.js'
import type { SentMessage } from './messages.js'
import type { Secrets } from './secrets-manager/secrets.js'

/** An HSM as AWS reports it now. */
export interface ReportedHsm {
  readonly hsmId: string
  /** Null where it has an address of IPv6 alone. */
  readonly eniIp: string | null
  readonly eniIpV6: string | null
  readonly hsmType: string
  readonly state: string
  /** Position in its cluster, from 0: decides the availability zone. */
  readonly index: number
}

/** A cluster as AWS reports it now. */
export interface ReportedCluster {
  readonly cluster: FleetCluster
  readonly state: string
  /** Seconds since 1970; null where its HSM type never was changed. */
  readonly hsmTypeRollbackExpiration: number | null
  readonly hsms: readonly ReportedHsm[]
}

/** What the AWS endpoint shows, read again for every call. */
export interface AwsWorld {
  readonly clusters: () => readonly ReportedCluster[]
  readonly backups: () => readonly FleetBackup[]
  /** Account of an access key, null for an unknown one. */
  readonly accountOf: (accessKeyId: string) => string | null
  /** Access key for a role's session in the account, null where the fleet has no such account. */
  readonly sessionKeyFor: (account: string) => string | null
  readonly faults: AwsFaults
  readonly secrets: Secrets
  /** What was told to people elsewhere, in order. */
  readonly messages: SentMessage[]
}
