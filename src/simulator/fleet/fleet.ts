import type { Switches } from '../core/switches.js'
import type { Operation } from '../hsm/protocol.js'
import type { User } from '../hsm/user.js'

/** A fleet file with all defaults filled in and all IDs derived. */
export interface Fleet {
  readonly clusters: readonly FleetCluster[]
  readonly backups: readonly FleetBackup[]
  /** The AWS accounts. The credentials in the ready line belong to the first one. */
  readonly accounts: readonly FleetAccount[]
  readonly latencyMs: Readonly<Record<Operation, number>>
  readonly awsDelayMs: number
  readonly secrets: readonly FleetSecret[]
  readonly lockoutLimit: number
  readonly switches: Switches
  /** The folder that the paths in the fleet file are relative to. */
  readonly folder: string
}

/** A cluster as it is when it starts. */
export interface FleetCluster {
  readonly clusterId: string
  readonly region: string
  readonly account: string
  readonly family: string
  readonly hsmType: string
  /**
   * How long after the simulator's start a change of the HSM type can be rolled back. It's null if
   * the type was never changed.
   */
  readonly hsmTypeRollbackHours: number | null
  /**
   * Which addresses its HSMs have. The API doesn't have the value `IPV6` yet, but its fields allow
   * an HSM without an IPv4 address.
   */
  readonly networkType: 'IPV4' | 'DUALSTACK' | 'IPV6'
  /** `FIPS` or `NON_FIPS`, or null on old clusters. */
  readonly mode: string | null
  readonly state: string
  readonly sourceBackupId: string | null
  /** Seconds since 1970. */
  readonly createdAt: number
  /** PEM, or invalid text if the fleet file says `unreadable`. */
  readonly certificate: string | null
  /** Approvals required for user management and for `syncUser`; 0 without a quorum. */
  readonly quorum: number
  readonly cloningQuorum: number
  readonly tags: Readonly<Record<string, string>>
  /** The Availability Zones in which it has a subnet. */
  readonly zones: readonly string[]
  readonly hsms: readonly FleetHsm[]
  /** The users of its first HSM or, if it has none, of its backup. */
  readonly users: readonly FleetUser[]
  readonly keys: readonly FleetKey[]
}

/** An AES key, or a pair of EC keys. User names are in lowercase. */
export interface FleetKey {
  readonly label: string
  readonly type: 'ec' | 'aes'
  readonly owner: string
  /** The names of the crypto users that can use the key too. */
  readonly sharedWith: readonly string[]
}

/** An HSM as it is when it starts. */
export interface FleetHsm {
  readonly hsmId: string
  /** The HSM's address, or null to let the simulator assign one. */
  readonly eniIp: string | null
  readonly hsmType: string
  readonly state: string
  readonly users: readonly FleetUser[]
}

/** A user of one HSM, with its password in plain text. */
export interface FleetUser
  extends Readonly<Pick<User, 'id' | 'type' | 'name' | 'mofnPubKey' | 'mfa' | 'failures'>> {
  readonly password: string | null
  /** `generate`, the path of a PEM file, or PEM text. */
  readonly quorumKey: string | null
  readonly mfaKey: string | null
}

/** A backup, or its copy in another Region. */
export interface FleetBackup
  extends Pick<FleetCluster, 'clusterId' | 'region' | 'account' | 'hsmType' | 'mode'> {
  readonly backupId: string
  /** The IDs of the other accounts that can use it. */
  readonly sharedWith: readonly string[]
  /** Seconds since 1970. A copy has the time of its source. */
  readonly createdAt: number
  /** The source, if this is a copy from another Region. */
  readonly copy: {
    readonly region: string
    readonly backupId: string
    readonly copiedAt: number
  } | null
}

/** A secret that exists when the simulator starts. */
export interface FleetSecret extends Pick<FleetCluster, 'account' | 'region'> {
  readonly name: string
  readonly value?: string | undefined
  readonly replicas: readonly { readonly region: string }[]
}

/** An account with its access key. The secret access key is never checked. */
export interface FleetAccount {
  readonly account: string
  readonly accessKeyId: string
}

/** The error for a fleet file that is unreadable or invalid. */
export class FleetError extends Error {
  override readonly name = 'FleetError'

  /** @param path for example `families[0].clusters[1].hsms`; empty for the whole file */
  constructor(path: string, message: string) {
    super(path === '' ? message : `${path}: ${message}`)
  }
}
