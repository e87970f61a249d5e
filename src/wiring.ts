import { setTimeout as sleep } from 'node:timers/promises'
import { type RegionCatalogue, regionCatalogue } from './adapters/cloudhsm-api/regions.js'
import type { StoreKeys } from './adapters/credential-store/age-box.js'
import type { HookCommands } from './adapters/hook-commands.js'
import type { LockChoice } from './adapters/rotation-state.js'
import type { LockFinder } from './domain/cluster-lock.js'
import type { ConfigFile, UtilityConfig } from './domain/config-files.js'
import type { CredentialStore } from './domain/credential-store.js'
import type { HandOverForm } from './domain/hand-over-form.js'
import type { Hooks } from './domain/hooks.js'
import type { HsmConsole } from './domain/hsm-console.js'
import type { RegionName, RotationId } from './domain/ids.js'
import type { LeftoverProcesses } from './domain/leftover-processes.js'
import type { Notifying } from './domain/notification/notify-form.js'
import type { RunNews } from './domain/notification/run-news.js'
import type { Operator } from './domain/operator.js'
import type { ClusterSource, DiscoveryTarget } from './domain/ports.js'
import type { Roster } from './domain/roster.js'
import type { ExpectedSignatures } from './domain/rotation/expected-signatures.js'
import type { JournalShelf } from './domain/rotation/journal.js'
import type { LostCluster } from './domain/rotation/journal-entry.js'
import type { Follower } from './domain/rotation/picture/follower.js'
import type { RotationPlan } from './domain/rotation/plan.js'
import type { PlanFile, ReadPlan } from './domain/rotation/plan-file.js'
import type { Rotation } from './domain/rotation/rotation.js'
import type { Secret } from './domain/secret.js'
import type { SecretSource } from './domain/secret-source.js'
import type { Signer } from './domain/signing/signer.js'
import type { SignerForm } from './domain/signing/signer-form.js'
import type { SigningKey } from './domain/signing/signing-key.js'
import type { Host } from './use-cases/doctor/host.js'
import type { StartPorts } from './use-cases/rotation/ports.js'

/**
 * What stands behind each port. Adapters are loaded when first asked for, so a command that asks nothing of AWS does
 * not pay for loading its SDK.
 */
export interface Wiring {
  /** @throws {OperatorError} exit 2: `LOCKSTEP_REGIONS` is malformed */
  regions(): RegionCatalogue
  clusterSource(): Promise<ClusterSource>
  /**
   * @param asRegion checks a Region of the file; throws where it is wrong
   * @throws {OperatorError} exit 2: `ACCOUNTS_UNREADABLE`, `BAD_ACCOUNTS`
   */
  readAccounts(file: string, asRegion: (text: string) => RegionName): Promise<readonly DiscoveryTarget[]>
  /** Journals below the state directory. */
  journals(): Promise<JournalShelf>
  /**
   * Reads a rotation without waiting, for a program that is about to end; null where there is none that can be read.
   */
  rotationNow(): Promise<(rotationId: RotationId) => Rotation | null>
  secrets(): Promise<SecretSource>
  /**
   * @param keysFor asked for the keys once it is known whether the store is new
   * @param mayBeNew whether a file that is not there may be made; it is asked with its description
   */
  openStore(
    text: string,
    keysFor: (isNew: boolean) => Promise<StoreKeys>,
    mayBeNew: (store: string) => boolean,
  ): Promise<CredentialStore>
  /** Hands a credential to a file or a command. @param force whether a file that is there may be replaced */
  handOver(form: HandOverForm, secret: Secret, force: boolean): Promise<void>
  /** Conversations with HSMs through the utility; each runs on a configuration derived from `document`. */
  console(options: ConsoleOptions): Promise<HsmConsole>
  configFile(path: string): Promise<ConfigFile>
  operator(assumeYes: boolean): Promise<Operator>
  /** What a rotation keeps on this machine, or with others, beside its credentials. */
  rotationPorts(
    lock?: LockChoice,
  ): Promise<Pick<StartPorts, 'locks' | 'shelf' | 'refusedLogins' | 'newRotationId' | 'clock'>>
  /** Locks as `rotate unlock` looks for them. */
  lockFinder(lock?: LockChoice): Promise<LockFinder>
  /** Commands of the operator; those that are not given do nothing. */
  hooks(commands: HookCommands): Promise<Hooks>
  /** Tells people elsewhere what of a run is worth it. @param say tells the operator who cannot be reached */
  notifier(notifying: Notifying, news: RunNews, say: (text: string) => void): Promise<Follower>
  leftovers(): Promise<LeftoverProcesses>
  /** @throws {OperatorError} `PACKET_UNWRITABLE` (exit 2) */
  signer(form: SignerForm): Promise<Signer>
  /**
   * Reads a public key, as PEM.
   * @throws {OperatorError} `KEY_UNREADABLE`, `KEY_IS_PRIVATE`, `KEY_UNFIT` (exit 2)
   */
  publicKey(path: string, flag: string): Promise<string>
  /**
   * The key that somebody signs with here.
   * @param text a file, or `command:CMD`
   * @param passphrase where it comes from for a file that is encrypted, as a SECRET
   * @throws {OperatorError} `KEY_UNREADABLE`, `KEY_UNFIT`, `LITERAL_SECRET` (exit 2)
   */
  signingKey(text: string, name: string, passphrase: string): Promise<SigningKey>
  /** @throws {OperatorError} `PLAN_UNREADABLE`, `PLAN_MALFORMED` (exit 2) */
  readPlan(path: string): Promise<ReadPlan>
  /** @throws {OperatorError} `OUT_UNWRITABLE` (exit 2) */
  checkPlanWritable(path: string): Promise<void>
  /**
   * @param path null where it is only shown
   * @throws {OperatorError} `OUT_UNWRITABLE` (exit 2)
   */
  writePlan(
    path: string | null,
    plan: RotationPlan,
    lost: readonly LostCluster[],
    signatures: readonly ExpectedSignatures[],
  ): Promise<PlanFile>
  /**
   * Writes the report of a rotation.
   * @throws {OperatorError} `OUT_UNWRITABLE` (exit 2)
   */
  writeReport(path: string, text: string): Promise<void>
  /** This machine, to be looked at. */
  host(): Promise<Host>
  /** Whom AWS takes us for, and its clock. */
  awsIdentity(): Promise<Pick<Host, 'callerOf' | 'clockAhead'>>
}

/** How HSMs are spoken to. */
export interface ConsoleOptions {
  /** The merged configuration. */
  readonly config: UtilityConfig
  /** Every HSM of the clusters that may be spoken to. */
  readonly roster: Roster
  /** The longest silence while the utility connects and while it runs a command, in milliseconds. */
  readonly startupMs: number
  readonly commandMs: number
}

/** The real thing. Tests replace `BaseCommand.wiring`. */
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
  readAccounts: async (file, asRegion) => {
    const { readAccounts } = await import('./adapters/accounts-file.js')
    return readAccounts(file, asRegion)
  },
  journals: async () => {
    const { journals } = await import('./adapters/journals.js')
    return journals()
  },
  rotationNow: async () => {
    const { rotationNow } = await import('./adapters/journals.js')
    return rotationNow
  },
  secrets: async () => {
    const { secretSource } = await import('./adapters/secret-source/secret-source.js')
    return secretSource()
  },
  openStore: async (text, keysFor, mayBeNew) => {
    const { openStoreWith } = await import('./adapters/credential-store/open-credential-store.js')
    return openStoreWith(text, keysFor, mayBeNew)
  },
  handOver: async (form, secret, force) => {
    const { handOver } = await import('./adapters/hand-over/hand-over.js')
    return handOver(form, secret, { force, env: process.env, argv: process.argv, timeoutMs: 60_000 })
  },
  console: async ({ config, roster, startupMs, commandMs }) => {
    const { configPath, configuredProgram } = await import('./adapters/utilities/installed-config.js')
    const { patientConsole } = await import('./use-cases/patient-console.js')
    const clock = { now: () => new Date(), wait: (ms: number) => sleep(ms) }
    if (config.utility === 'cloudhsm-cli') {
      const [{ cloudHsmCli }, { deriveCliSessionConfig }] = await Promise.all([
        import('./adapters/utilities/cloudhsm-cli/console.js'),
        import('./domain/cli-config.js'),
      ])
      const console = cloudHsmCli({
        path: configuredProgram(config.utility),
        fixedConfig: configPath(config.utility),
        configFor: (servers, logFile) => deriveCliSessionConfig(config.document, servers, logFile),
        roster,
        limits: { startupMs, commandMs, goodbyeMs: 5_000 },
        environment: process.env,
        now: clock.now,
      })
      return patientConsole(console, clock)
    }
    const { document } = config
    const [{ managementUtility }, { deriveSessionConfig }] = await Promise.all([
      import('./adapters/utilities/cmu/console.js'),
      import('./domain/merged-config.js'),
    ])
    const console = managementUtility({
      path: configuredProgram(config.utility),
      configFor: (servers) => deriveSessionConfig(document, servers),
      limits: { startupMs, commandMs, goodbyeMs: 5_000 },
      environment: process.env,
      now: clock.now,
    })
    return patientConsole(console, clock)
  },
  configFile: async (path) => {
    const { openConfigFile } = await import('./adapters/config-file.js')
    return openConfigFile(path)
  },
  operator: async (assumeYes) => {
    const { terminalOperator } = await import('./adapters/terminal/question.js')
    return terminalOperator(assumeYes)
  },
  rotationPorts: async (lock) => {
    const { rotationState } = await import('./adapters/rotation-state.js')
    return rotationState(lock)
  },
  lockFinder: async (lock) => {
    const { rotationLocks } = await import('./adapters/rotation-state.js')
    return rotationLocks(lock)
  },
  hooks: async (commands) => {
    const { hookCommands } = await import('./adapters/hook-commands.js')
    return hookCommands(commands, process.env)
  },
  notifier: async (notifying, news, say) => {
    const { openNotifier } = await import('./adapters/notification/notifier.js')
    return openNotifier(news, notifying, say)
  },
  leftovers: async () => {
    const { leftoverProcesses } = await import('./adapters/lock/leftover-processes.js')
    return leftoverProcesses()
  },
  signer: async (form) => {
    const { openSigner } = await import('./adapters/signers/open-signer.js')
    return openSigner(form)
  },
  publicKey: async (path, flag) => {
    const { readPublicKey } = await import('./adapters/signers/key-file.js')
    return readPublicKey(path, flag)
  },
  signingKey: async (text, name, passphrase) => {
    const [{ openSigningKey }, { parseSecretForm }] = await Promise.all([
      import('./adapters/signers/signing-key.js'),
      import('./domain/secret-form.js'),
    ])
    const form = parseSecretForm(passphrase, '--key-passphrase')
    const use = { flag: '--key-passphrase', what: `passphrase of the key of ${name}` }
    return openSigningKey(text, name, async () => (await wiring.secrets()).resolve(form, use))
  },
  readPlan: async (path) => {
    const { readPlan } = await import('./adapters/plan-file.js')
    return readPlan(path)
  },
  checkPlanWritable: async (path) => {
    const { checkPlanWritable } = await import('./adapters/plan-file.js')
    return checkPlanWritable(path)
  },
  writePlan: async (path, plan, lost, signatures) => {
    const { writePlan } = await import('./adapters/plan-file.js')
    return writePlan(path, plan, new Date(), lost, signatures)
  },
  writeReport: async (path, text) => {
    const { writeReport } = await import('./adapters/report-file.js')
    return writeReport(path, text)
  },
  host: async () => {
    const { thisHost } = await import('./adapters/host/this-host.js')
    return thisHost(await wiring.clusterSource())
  },
  awsIdentity: async () => {
    const { callerOf } = await import('./adapters/aws/caller.js')
    const { clockAhead } = await import('./adapters/aws/clock.js')
    return { callerOf, clockAhead }
  },
}
