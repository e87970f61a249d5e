import { type Cluster, showCluster } from '../clusters/cluster.js'
import { hasCode, LockstepError, orError } from '../common/errors.js'
import { findUser, type HsmUserRef, userKey } from '../common/hsm-user.js'
import type { ClusterId, RegionName } from '../common/ids.js'
import type { Login } from '../common/password.js'
import { formatMinute } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import { SessionPool } from '../hsm/session-pool.js'
import { formatWhere, whereOf } from '../hsm/target.js'
import { type Attempt, LoginGuard, requireNoAdminRefusal } from '../rotation/login-guard.js'
import { type Listing, lacksUser, requireAdmin, requireRotatable } from '../rotation/obstacles.js'
import { type Region, readValidState, servedLogins } from '../rotation/region.js'
import { readSecrets } from '../rotation/served-secret.js'
import { emptySlots, includesLogin, oneForEachSlot } from '../rotation/slots.js'
import { type RunningCluster, runningClusters } from '../rotation/targets.js'
import type { StateBackend } from '../state/backend.js'
import { ifRunning } from '../state/document.js'
import { StoredState } from '../state/stored-state.js'
import { Findings } from './findings.js'
import type { KeyListing } from './keys.js'

/** What a probe does besides one login with each served password. */
export interface ProbeOptions {
  /** These Regions and HSMs are left alone. */
  readonly skip?: readonly string[] | undefined
  /** Whether passwords that were refused may be tried once more. */
  readonly retry?: boolean | undefined
  /** Whether to list keys. With `if-possible`, it's no finding that CMU can't. */
  readonly keys?: boolean | 'if-possible' | undefined
  readonly adminLogin?: boolean | undefined
  /** These clusters have refused their admin in this run. Families that share one share this set. */
  readonly refusedAdmins?: Set<ClusterId>
}

/**
 * Finds out whether one Region works now, and calls no other. Call `listClusters`, `read` and `logIn`
 * in that order. They turn every `LockstepError` into a finding, and write nothing but refusals.
 */
export class Probe {
  readonly findings: Findings
  /** It's null if AWS didn't list them. */
  clusters: readonly Cluster[] | null = null
  /** It's null unless the clusters, a valid state and the secrets could all be read. */
  region: Region | null = null
  /** Whether every target accepted every password that was tried. It's null without a verdict. */
  accepted: boolean | null = null
  /** It's the same, but for the passwords that the Region serves. */
  works: boolean | null = null
  readonly listings: Listing[] = []
  readonly keys: KeyListing[] = []
  #state: StoredState | null = null

  /** @param given the passwords of `--current-password`, which replace the served ones */
  constructor(
    readonly family: OpenFamily,
    readonly name: RegionName,
    private readonly options: ProbeOptions,
    private readonly given: readonly Login[] = [],
  ) {
    this.findings = new Findings(name)
  }

  /** How many HSMs AWS lists: 0 in a cold Region, and null if it didn't answer. */
  get hsmCount(): number | null {
    return this.clusters?.flatMap(({ hsms }) => hsms).length ?? null
  }

  /** Writes a command to paste that skips what this run skips. */
  commandLine(command: string, ...flags: string[]): string {
    const { skip = [] } = this.options
    return this.family.commandLine(command, ...flags, ...skip.flatMap((word) => ['--skip', word]))
  }

  /** Asks AWS for the clusters. If that fails, the other steps do nothing. */
  async listClusters(): Promise<void> {
    const { family, name, findings } = this
    const listed = await orError(family.listClusters(name))
    if (!(listed instanceof LockstepError)) this.clusters = listed
    else if (listed.code !== 'AWS_UNREACHABLE') findings.addError(listed)
    else
      findings.addError(
        listed.withHints(
          `If ${name} is lost, fail over:`,
          this.commandLine('dr failover', '--lost', name),
        ),
      )
  }

  /** Reads the state and the secrets. */
  async read(): Promise<void> {
    const { family, name, clusters, findings } = this
    if (clusters === null) return
    // The state comes first. If a rotation outdates the secret, a refusal then can't be written.
    const state = await findings.attempt(() => readValidState(family, name))
    const secrets = await findings.attempt(() => readSecrets(family, name))
    this.#state = state
    if (state) this.#reportActivity(state)
    if (state && secrets) this.region = { name, clusters, state, secrets }
  }

  /**
   * Logs in on each target, unless another run is at work or a refusal couldn't be remembered.
   * @param peers the clusters that decide which utility is used
   */
  async logIn(peers = this.clusters ?? []): Promise<void> {
    const { family, findings, given, region } = this
    const { settings } = family
    if (this.clusters === null || findings.has('IN_USE')) return
    const served = this.#served
    if (region) this.#reportUnserved(served)
    const state = await findings.attempt(() => this.#writableState())
    const logins = oneForEachSlot(settings, state ? [...given, ...served] : given)
    const verdicts = await findings.attempt(() => this.#visitClusters(peers, state, logins))

    const isComplete = emptySlots(settings, logins).length === 0 && !verdicts?.includes(null)
    if (verdicts?.includes(false)) this.accepted = false
    else if (verdicts?.includes(true) && isComplete) this.accepted = true

    const servesAny = served.length > 0 || settings.secret !== undefined
    if (!servesAny || given.every((login) => includesLogin(served, login)))
      this.works = this.accepted
    else if (served.length > 0) {
      findings.add('unknown', 'NOT_CHECKED', `${this.name} serves another password than you gave`, [
        'To make yours the one that every Region has and serves:',
        this.commandLine('repair', '--current-password', 'prompt'),
      ])
    }
  }

  get #served(): Login[] {
    return this.region ? servedLogins(this.family.settings, this.region) : []
  }

  #reportActivity({ document }: StoredState): void {
    const { name, findings } = this
    const now = this.family.clock.now()
    const lease = ifRunning(document.lease, now)
    const inFlight = document.changing && ifRunning(document.inFlight, now)
    if (document.changing) {
      findings.add('error', 'UNFINISHED_CHANGE', `a change hasn't ended in ${name}`, [
        'To see where it is, and how to continue:',
        this.commandLine('status'),
      ])
    }
    if (lease) {
      findings.add(
        'unknown',
        'IN_USE',
        `no login was tried in ${name}\nIt's in use by ${lease.holder} until ${formatMinute(lease.until)}.`,
      )
    } else if (inFlight) {
      findings.add(
        'unknown',
        'IN_USE',
        `no login was tried in ${name}\nA late command may arrive until ${formatMinute(inFlight.until)}.`,
      )
    }
  }

  /** An empty secret is a fault. Without `secret`, applications may have a password that lockstep lacks. */
  #reportUnserved(served: readonly Login[]): void {
    const { name, findings } = this
    const { settings } = this.family
    const known = settings.secret === undefined ? [...served, ...this.given] : served
    for (const [user] of emptySlots(settings, known)) {
      if (settings.secret === undefined) {
        findings.add(
          'unknown',
          'PASSWORD_UNKNOWN',
          `the state in ${name} has no password of ${userKey(user)} to try`,
          [
            'To try the one that your applications have:',
            this.commandLine('check', '--current-password', 'prompt'),
          ],
        )
      } else {
        findings.add(
          'error',
          'SECRET_UNUSABLE',
          `the secret of ${userKey(user)} in ${name} is empty`,
          ['To publish the current password:', this.commandLine('repair')],
        )
      }
    }
  }

  async #writableState(): Promise<StoredState | null> {
    await this.#state?.requireWritable()
    return this.#state
  }

  /** Returns a verdict for each running cluster: whether it accepted all logins, or null if it gave none. */
  async #visitClusters(
    peers: readonly Cluster[],
    state: StoredState | null,
    logins: readonly Login[],
  ): Promise<(boolean | null)[]> {
    const { family, findings, options } = this
    const sessions = new SessionPool(await family.openClient(peers), family.operator.signal)
    const memory = state ?? unsavedState(family, this.name)
    const verdicts: (boolean | null)[] = []
    try {
      for (const cluster of await this.#runningClusters(sessions, memory)) {
        const verdict = await findings.attempt(() => this.#tryLogins(sessions, cluster, logins))
        verdicts.push(verdict)
        // The state may have become unwritable, and then a further refusal would be forgotten.
        if (verdict === null) break
        if (verdict && options.keys)
          await findings.attempt(() => this.#listKeys(sessions, cluster, logins))
        if (state && options.adminLogin)
          await findings.attempt(() => this.#tryAdmin(sessions, cluster))
        else await findings.attempt(() => requireNoAdminRefusal(cluster), 'note')
      }
      return verdicts
    } finally {
      await sessions.close()
    }
  }

  /** A cluster that AWS is working on can't be changed, which is a finding, but its active HSMs may work. */
  async #runningClusters({ client }: SessionPool, state: StoredState): Promise<RunningCluster[]> {
    const { settings } = this.family
    const { skip = [] } = this.options
    const clusters = this.clusters ?? []
    const running = await this.findings.attempt(() =>
      runningClusters(settings, { clusters, state }, client.utility, skip),
    )
    if (running) return running
    const inactive = clusters.flatMap(({ hsms }) => hsms).filter((hsm) => hsm.state !== 'ACTIVE')
    const leftOut = [...skip, ...inactive.map(({ hsmId }) => hsmId)]
    if (clusters.some(({ hsms }) => hsms.every(({ hsmId }) => leftOut.includes(hsmId)))) return []
    const asActive = clusters.map((cluster) => ({ ...cluster, state: 'ACTIVE' }))
    return runningClusters(settings, { clusters: asActive, state }, client.utility, leftOut)
  }

  async #tryLogins(
    sessions: SessionPool,
    cluster: RunningCluster,
    logins: readonly Login[],
  ): Promise<boolean> {
    const session = await sessions.get('user', cluster.targets)
    const listings: Listing[] = []
    for (const target of cluster.targets)
      listings.push({ target, users: await session.listUsers(target) })
    this.listings.push(...listings)

    let works = true
    for (const login of logins) {
      const { user } = login
      // A login without the second factor would count as failed.
      const withMfa = listings.find(({ users }) => findUser(users, user)?.mfa)
      if (withMfa) requireRotatable(withMfa, user)
      const attempt = await this.#tryPassword(sessions, cluster, login)
      const fault = listedFault(listings, user) ?? describeRefusal(cluster, user, attempt)
      if (fault === null) continue
      works = false
      this.findings.add('error', 'LOGIN_REFUSED', fault, [
        'To set the current password, which also unlocks or creates the user:',
        this.commandLine('repair'),
      ])
    }
    return works
  }

  /** A password that the Region doesn't serve may be a typo, or an admin's, so the state never gets it. */
  #tryPassword(sessions: SessionPool, cluster: RunningCluster, login: Login): Promise<Attempt> {
    const { family, name, options, given } = this
    const retry = options.retry || includesLogin(given, login)
    const state = includesLogin(this.#served, login) ? cluster.state : unsavedState(family, name)
    return new LoginGuard(family, sessions, retry).tryPassword({ ...cluster, state }, login)
  }

  async #listKeys(
    sessions: SessionPool,
    cluster: RunningCluster,
    logins: readonly Login[],
  ): Promise<void> {
    if (this.options.keys === 'if-possible' && sessions.client.utility === 'cmu') return
    for (const login of logins) {
      const keys = await new LoginGuard(this.family, sessions, false).listKeys(cluster, login)
      this.keys.push({ user: userKey(login.user), cluster, keys })
    }
  }

  async #tryAdmin(sessions: SessionPool, cluster: RunningCluster): Promise<void> {
    const { retry = false, refusedAdmins } = this.options
    const { clusterId, admin, targets } = cluster
    if (refusedAdmins?.has(clusterId))
      throw new LockstepError(
        'ADMIN_REFUSED',
        `${showCluster(cluster)} refused the admin of another family`,
      )
    const listings = this.listings.filter(({ target }) => target.clusterId === clusterId)
    for (const listing of listings) requireAdmin(listing, admin, 0)
    try {
      const session = await sessions.get('admin', targets)
      await new LoginGuard(this.family, sessions, retry).logInAdmin(session, cluster, targets)
    } catch (error) {
      if (hasCode(error, 'ADMIN_REFUSED')) refusedAdmins?.add(clusterId)
      throw error
    }
  }
}

/** Tells whether a listing shows that a user is locked on any of its HSMs. */
export function isLocked({ users }: Listing, user: HsmUserRef): boolean {
  const row = findUser(users, user)
  return row !== undefined && (row.locked === true || row.inconsistent.includes('locked'))
}

/** Returns a state that is kept nowhere, for a password that only a person asks to try. */
function unsavedState({ clock }: OpenFamily, region: RegionName): StoredState {
  const empty = { id: '', text: null }
  const backend: StateBackend = {
    read: async () => empty,
    write: async ({ id }, text) => ({ id, text }),
    requireWritable: async () => undefined,
  }
  return new StoredState(region, backend, clock, empty)
}

/** A login may succeed although one HSM of the cluster would refuse it, so the listing counts too. */
function listedFault(listings: readonly Listing[], user: HsmUserRef): string | null {
  for (const listing of listings) {
    const where = formatWhere(whereOf(listing.target))
    if (lacksUser(listing.users, user)) return `${userKey(user)} is missing on ${where}`
    if (isLocked(listing, user)) return `${userKey(user)} is locked on ${where}`
  }
  return null
}

function describeRefusal(
  cluster: RunningCluster,
  user: HsmUserRef,
  { works, accepted, refused }: Attempt,
): string | null {
  if (works) return null
  const where =
    accepted.length === 0 ? showCluster(cluster) : refused.map(whereOf).map(formatWhere).join(', ')
  const refusal = `${where} refused the password of ${userKey(user)}`
  if (refused.length > 0) return refusal
  return `${refusal}\nThat was an earlier login. Failed logins lock a user, so only --retry makes another.`
}
