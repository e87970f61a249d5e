import { SignIn } from '../aws/sign-in/credentials.js'
import { StsRegions } from '../aws/sign-in/sts-regions.js'
import type { FamilyCheck } from '../check/verdict.js'
import type { Discovery } from '../clusters/discovery/discovery.js'
import type { ClusterId, RotationId } from '../common/ids.js'
import type { SecretPurpose } from '../common/problems/secrets.js'
import { Secret } from '../common/secret.js'
import { type AskOnce, SharedAnswers } from '../common/shared-answers.js'
import type { AccessPolicy } from '../doctor/access-policy.js'
import type { Diagnosis } from '../doctor/run-checks.js'
import type { RecoveryResult } from '../dr/result.js'
import { openReceivers } from '../notifications/open-receivers.js'
import { Outbox } from '../notifications/outbox.js'
import type { ClusterPassword } from '../rotation/passwords/cluster-passwords.js'
import type { SecretForm } from '../secrets/secret-form.js'
import type { StoredPassword } from '../store/copy-password.js'
import { type CheckOptions, check, SHORT_TIMEOUT_MS } from './actions/check.js'
import * as clusters from './actions/clusters.js'
import { accessPolicy, type DoctorOptions, doctor, type PolicyOptions } from './actions/doctor.js'
import { type DueOptions, type NotDue, rotateIfDue } from './actions/due.js'
import { type JournalSearch, type RotationChoice, searchJournals } from './actions/locate.js'
import { plan } from './actions/plan.js'
import * as passwords from './actions/read-password.js'
import type { RepairOptions } from './actions/repair.js'
import { type ResumeOptions, type RollbackOptions, resume, rollback } from './actions/resume.js'
import { type RotateOptions, rotate } from './actions/rotate.js'
import type { PlanOptions, RotationResult } from './actions/run.js'
import {
  awaitStart,
  listRotations,
  type RotationList,
  type RotationStatus,
  type StatusOptions,
  status,
  watch,
} from './actions/status.js'
import { forceUnlock, type UnlockOptions } from './actions/unlock.js'
import * as users from './actions/users.js'
import { repair } from './admins/repair-admins.js'
import { type AdminOptions, rotateAdmin } from './admins/rotate-admin.js'
import { checkSettings } from './check-settings.js'
import type { Host } from './host.js'
import { regionsIn } from './members.js'
import { type FailbackOptions, failback } from './recovery/failback.js'
import { type FailoverOptions, failover } from './recovery/failover.js'
import { type RunbookFacts, runbook } from './recovery/runbook.js'
import { openContext } from './services/open-services.js'
import type { Settings } from './settings.js'

/**
 * Opens a family of cloned clusters. It reads and calls nothing until you run an action, and shares
 * no state with other families.
 */
export const openFamily = (settings: Settings, host: Host = {}): Family =>
  new Family(settings, host, signInFor(host, [settings]), new SharedAnswers())

/**
 * Opens several families that sign in to AWS together, so that an MFA code is entered once. Checks
 * of different families that begin within a minute also share one search of AWS's Regions.
 * @param host is asked for that code
 * @param hostOf gives each family a host of its own, so that you can tell their events apart
 */
export const openFamilies = (
  all: readonly Settings[],
  host: Host = {},
  hostOf: (settings: Settings, index: number) => Host = () => host,
): readonly Family[] => {
  const signIn = signInFor(host, all)
  const answers = new SharedAnswers()
  return all.map(
    (settings, index) => new Family(settings, hostOf(settings, index), signIn, answers),
  )
}

const signInFor = (host: Host, families: readonly Settings[]): SignIn => {
  // The host's signal doesn't end this question, because a run needs AWS to record its pause.
  const ask = host.askSecret?.bind(host)
  return new SignIn(
    ask && (async (device) => new Secret(await ask({ kind: 'mfa-code', device }))),
    new StsRegions(families.flatMap(regionsIn)),
  )
}

/**
 * What lockstep does with a family. Each action throws a `LockstepError` for what keeps it from
 * beginning. Once the engine runs, a refusal or a pause is a result: see `summary.problems`.
 */
export class Family {
  readonly #host: Host
  readonly #signIn: SignIn
  readonly #answers: SharedAnswers

  /** Use `openFamily`. */
  constructor(
    readonly settings: Settings,
    host: Host,
    signIn: SignIn,
    answers: SharedAnswers,
  ) {
    this.#host = host
    this.#signIn = signIn
    this.#answers = answers
  }

  #open(settings = this.settings, askOnce?: AskOnce) {
    checkSettings(settings)
    return openContext(settings, this.#host, this.#signIn, askOnce)
  }

  /** Finds out whether the applications of each Region would work right now. It changes nothing. */
  async check(options: CheckOptions = {}): Promise<FamilyCheck> {
    return check(this.#open(this.settings, this.#answers.join(this)), options)
  }

  /** Finds out what a rotation would do. It needs no password. */
  async plan(options: PlanOptions = {}): Promise<RotationResult> {
    return plan(this.#open(), options)
  }

  /** Checks everything, asks, and changes the users' passwords on every HSM. */
  async rotate(options: RotateOptions = {}): Promise<RotationResult> {
    return rotate(this.#open(), options)
  }

  /** For a scheduler: resumes an open rotation, starts one that is due, or only reads the store. */
  async rotateIfDue(options: DueOptions = {}): Promise<RotationResult | NotDue> {
    return rotateIfDue(this.#open(), options)
  }

  /** Has the two admins change each other's password, or continues that. It works on any host. */
  async rotateAdmin(options: AdminOptions = {}): Promise<RotationResult> {
    return rotateAdmin(this.#open(), options)
  }

  /** Makes every running cluster accept the store's current passwords. */
  async repair(options: RepairOptions = {}): Promise<RotationResult> {
    return repair(this.#open(), options)
  }

  /** Continues a rotation that has stopped, in its direction. It works on any host. */
  async resume(options: ResumeOptions = {}): Promise<RotationResult> {
    return resume(this.#open(), options)
  }

  /** Restores the old password of a rotation that has stopped, or switches back to a user. */
  async rollback(options: RollbackOptions = {}): Promise<RotationResult> {
    return rollback(this.#open(), options)
  }

  /** Makes the family work without the Regions that are lost. If it stops, call it again. */
  async failover(options: FailoverOptions): Promise<RecoveryResult> {
    return failover(this.#open(), options)
  }

  /** Takes the lost Regions back. If it stops, call it again. */
  async failback(options: FailbackOptions = {}): Promise<RecoveryResult> {
    return failback(this.#open(), options)
  }

  /** Collects the Regions, zones and ARNs for a runbook. It needs no login. */
  async runbook(): Promise<RunbookFacts> {
    return runbook(this.#open({ responseTimeoutMs: SHORT_TIMEOUT_MS, ...this.settings }))
  }

  /** Says which HSM has which password, from the store and this host's journal. */
  async status(options: StatusOptions = {}): Promise<RotationStatus> {
    return status(this.#open(), options)
  }

  /** Finds this host's journal of a rotation. Without a family, that says which family it was. */
  async searchJournals(rotationId?: RotationId): Promise<JournalSearch> {
    return searchJournals(this.#open(), rotationId)
  }

  /** Waits until a rotation that is about to start on this host has a journal. */
  async awaitStart(rotationId?: RotationId): Promise<void> {
    return awaitStart(this.#open(), rotationId)
  }

  /** Sends the host the progress of a rotation that another process runs on this host. */
  async watch(choice: RotationChoice = {}): Promise<void> {
    return watch(this.#open(), choice)
  }

  /** Lists the rotations of every family that ran on this host. */
  async listRotations(): Promise<RotationList> {
    return listRotations(this.#open())
  }

  /**
   * Removes the locks that a killed rotation left in the lock table, and returns those clusters.
   */
  async forceUnlock(options: UnlockOptions = {}): Promise<readonly ClusterId[]> {
    return forceUnlock(this.#open(), options)
  }

  /** Reads the password of the family's one user, or of the one in use, from the store. */
  async readPassword(options: passwords.PasswordOptions = {}): Promise<StoredPassword> {
    return passwords.readPassword(this.#open(), options)
  }

  /** Reads the password that one cluster has, also if it's behind. */
  async readClusterPassword(options: passwords.ClusterPasswordOptions): Promise<ClusterPassword> {
    return passwords.readClusterPassword(this.#open(), options)
  }

  /** Reads an admin's password from the admins' store: the current one, or that of a time. */
  async readAdminPassword(options: passwords.AdminPasswordOptions = {}) {
    return passwords.readAdminPassword(this.#open(), options)
  }

  /** Lists the users of every HSM. It needs no login. */
  async listUsers(): Promise<users.UserListing> {
    return users.listUsers(this.#open())
  }

  /** Replicates the family's one user, with its password, by `syncUser` or `user replicate`. */
  async syncUser(options: users.SyncOptions): Promise<users.SyncResult> {
    return users.syncUser(this.#open(), options)
  }

  /** Lists the clusters of every Region that the settings search, and groups the clones. */
  async discover(): Promise<Discovery> {
    return clusters.discover(this.#open())
  }

  /** Builds the client config that lists the HSMs of all clones. It writes nothing. */
  async generateConfig(options: clusters.ConfigOptions = {}): Promise<clusters.MergedConfig> {
    return clusters.generateConfig(this.#open(), options)
  }

  /** Checks this host, its access to AWS, and the connection to every HSM, without a login. */
  async doctor(options: DoctorOptions = {}): Promise<Diagnosis> {
    const settings = { responseTimeoutMs: SHORT_TIMEOUT_MS, ...this.settings }
    return doctor(this.#open(settings), options)
  }

  /** Returns the least IAM policy for the family's rotations, checks or disaster recovery. */
  async accessPolicy(options: PolicyOptions = {}): Promise<AccessPolicy> {
    return accessPolicy(this.#open(), options)
  }

  /** Fetches a secret that is no setting, such as the passphrase of a signer's key. */
  async readSecret(form: SecretForm, purpose: SecretPurpose): Promise<Secret> {
    return this.#open().services.secrets.resolve(form, purpose)
  }

  /** Says whether the settings lead to the simulator instead of AWS. */
  async usesSimulator(): Promise<boolean> {
    return this.#open().services.usesSimulator()
  }

  /**
   * Opens the receivers of `notify`. Only the caller sends them messages, since it has the words.
   */
  async openNotifications(): Promise<readonly Outbox[]> {
    const { settings, services, notify } = this.#open()
    const notifying = { forms: settings.notify ?? [], key: settings.notifySecret ?? null }
    const receivers = await openReceivers(services.secretSources, notifying)
    return receivers.map((receiver) => new Outbox(receiver, notify))
  }
}
