import type { ClusterRef } from '../../domain/cluster.js'
import type { UtilityConfig } from '../../domain/config-files.js'
import type { CredentialStore } from '../../domain/credential-store.js'
import type { OperatorError } from '../../domain/errors.js'
import type { ClusterId, EniIp, RegionName } from '../../domain/ids.js'
import type { LockForm } from '../../domain/lock-form.js'
import type { Notifying } from '../../domain/notification/notify-form.js'
import type { ClusterSource, DiscoveryScope } from '../../domain/ports.js'
import type { Roster } from '../../domain/roster.js'
import type { JournalShelf } from '../../domain/rotation/journal.js'
import type { SecretForm } from '../../domain/secret-form.js'
import type { SecretUse } from '../../domain/secret-source.js'
import type { UtilityChoice, UtilityName } from '../../domain/utility/utility.js'

/** What the host is to do. Whatever is not named is not looked at. */
export interface Job {
  /** The source first; empty where none is named. */
  readonly clusters: readonly ClusterRef[]
  readonly scope: DiscoveryScope
  readonly utility: UtilityChoice
  /** How many users are rotated. */
  readonly users: number
  readonly secrets: readonly JobSecret[]
  readonly store: JobStore | null
  readonly lock: LockForm | null
  readonly notifying: Notifying
}

/** Where a password comes from, and what for. */
export interface JobSecret {
  readonly form: SecretForm
  readonly use: SecretUse
}

/** Where credentials are kept. */
export interface JobStore {
  /** As `--store` has it. */
  readonly text: string
  /** Of a file; null where it is none. */
  readonly path: string | null
  /** Opens it and makes sure that it can be written; null where somebody would have to be asked for its keys. */
  readonly open: (() => Promise<CredentialStore>) | null
}

/** One of the utilities as it is installed. */
export interface InstalledUtility {
  readonly path: string
  /** Null where it does not say. */
  readonly version: string | null
  /** The configuration it reads where it cannot be told another; null where each conversation has its own. */
  readonly fixedConfig: string | null
  /** Why it cannot copy users; null where it can. */
  readonly cannotCopy: OperatorError | null
}

/** A file or a folder, as far as rights go. */
export interface Place {
  /** Null where it does not exist. */
  readonly mode: number | null
  /** Why nothing can be written there, as the end of a sentence that begins with its path; null where something can. */
  readonly unwritable: string | null
}

/** A certificate out of a file. */
export interface FoundCertificate {
  readonly validFrom: Date
  readonly validTo: Date
  /** Whether it is this certificate, or has issued it. @param pem as AWS shows it */
  vouchesFor(pem: string): boolean
}

/** Somebody who is to be told of a run. */
export interface Reached {
  /** As `--notify` names it, without what may be a secret. */
  readonly name: string
  /** Why nothing would arrive there, as the end of a sentence; null where somebody is there. */
  readonly trouble: string | null
  readonly advice: readonly string[]
}

/** Credentials for AWS, as far as time goes. */
export interface Session {
  /** Null where they have no end, or do not tell it. */
  readonly endsAt: Date | null
  /** Whether new ones are fetched by then, without anybody being asked. */
  readonly isRenewed: boolean
}

/** As whom AWS is asked. */
export interface Identity {
  /** Null: the default provider chain. */
  readonly profile: string | null
  readonly roleArn?: string
  readonly externalId?: string
}

/** Where AWS is asked. */
type Where = Pick<DiscoveryScope, 'regions' | 'endpointUrl'>

/** This host and what can be reached from it. Nothing here changes anything that is kept. */
export interface Host {
  readonly env: Readonly<Record<string, string | undefined>>
  /** Of the terminal; null where there is none. */
  readonly columns: number | null
  readonly now: () => Date
  readonly source: ClusterSource
  readonly journals: JournalShelf
  /** Where journals are. */
  readonly stateDirectory: string
  /** Where conversations with HSMs keep their configuration and their log while they last. */
  readonly tempDirectory: string
  /** Every Region that is asked where none is named. */
  regions(): readonly RegionName[]
  /**
   * Runs a utility without any HSM.
   * @throws {OperatorError} `UTILITY_NOT_FOUND`, `UTILITY_NOT_EXECUTABLE`, `UTILITY_CANNOT_RUN`, `CLI_TOO_OLD`
   */
  utility(name: UtilityName): Promise<InstalledUtility>
  /** The client config that sessions take their settings from; null if there is none. */
  clientConfig(name: UtilityName): Promise<UtilityConfig | null>
  /** @throws {OperatorError} `CLI_CONFIG_DIFFERS`: the file does not list these HSMs */
  requireFixedConfig(path: string, roster: Roster): Promise<void>
  /** Rights of a folder; where it does not exist, whether it could be made. */
  place(path: string): Promise<Place>
  /** @throws {OperatorError} `CERTIFICATE_UNREADABLE` */
  certificates(path: string): Promise<readonly FoundCertificate[]>
  /** As the end of a sentence; null where a connection came about. */
  whyNoConnection(address: EniIp, port: number): Promise<string | null>
  /** How far the clock of AWS is ahead of ours, in milliseconds. @throws {ApiFailure} */
  clockAhead(region: RegionName, endpointUrl: string | undefined): Promise<number>
  /** Whom AWS takes us for, as an ARN. @throws {ApiFailure} */
  callerOf(who: Identity, where: Where): Promise<string>
  /** @throws {ApiFailure} there are no credentials */
  sessionOf(who: Pick<Identity, 'profile'>, where: Where): Promise<Session>
  /**
   * Fetches a secret and forgets it.
   * @returns what is to be said against where it is kept
   * @throws {OperatorError} the source's own
   */
  trySecret(form: SecretForm, use: SecretUse): Promise<readonly string[]>
  /** Whether a store can be written there, without opening it. @throws {OperatorError} `STORE_UNWRITABLE` */
  checkStorePlace(path: string): Promise<void>
  /** Whether the shared lock can be taken and let go. @throws {OperatorError} `LOCK_TABLE`, `LOCK_UNREACHABLE` */
  checkLock(form: LockForm, clusterIds: readonly ClusterId[]): Promise<void>
  /** Asks whether they are there, and tells them nothing. */
  reachNotified(notifying: Notifying): Promise<readonly Reached[]>
}
