import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { roleBeside } from '../../aws/access.js'
import { readAccounts } from '../../aws/accounts-file.js'
import { AwsContext } from '../../aws/context.js'
import { usesSimulator } from '../../aws/provider.js'
import type { SignIn } from '../../aws/sign-in/credentials.js'
import { within } from '../../aws/timeout.js'
import { surveyOf } from '../../check/clusters.js'
import type { Surroundings } from '../../client-config/inheritance.js'
import { urgencyFor } from '../../clusters/choose-clusters.js'
import type { UtilityName } from '../../clusters/choose-utility.js'
import { AwsCloudHsmApi, type CallLimits } from '../../clusters/cloudhsm-api/aws-cloudhsm-api.js'
import { type Cluster, type ClusterRef, type KnownCluster, refOf } from '../../clusters/cluster.js'
import { discoverClusters } from '../../clusters/discovery/discover-clusters.js'
import type { DiscoveryScope } from '../../clusters/discovery/ports.js'
import { allRegionsFor, identitiesIn, scopeForClusters } from '../../clusters/discovery/scope.js'
import { sharedApi } from '../../clusters/discovery/shared-api.js'
import { awsInventory, openAws } from '../../clusters/open-aws.js'
import { systemClock } from '../../common/clock.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { ClusterId, RegionName, RotationId } from '../../common/ids.js'
import type { Notify } from '../../common/problems/problem.js'
import type { AskOnce } from '../../common/shared-answers.js'
import { collectSilences, type SilenceWatch, type Silent } from '../../common/silence.js'
import {
  checkStateFolder,
  locksFolder,
  requirePreparedStateFolder,
  stateDirectory,
} from '../../host/folders.js'
import { operatorName } from '../../host/system-user.js'
import { openClient, responseTimeoutMs } from '../../hsm/open-client.js'
import { type ClusterLocks, type LockFinder, locksTogether } from '../../locks/cluster-lock.js'
import { LockTable } from '../../locks/dynamodb/lock-table.js'
import { sharedFailures } from '../../locks/dynamodb/shared-failures.js'
import { leaseTimes, sharedLocks } from '../../locks/dynamodb/shared-locks.js'
import { FailureFiles } from '../../locks/failed-logins/failure-files.js'
import { simulatorFailures } from '../../locks/failed-logins/failures.js'
import { machineLocks } from '../../locks/machine-locks.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'
import { clusterIdsOf, type PendingRecord } from '../../rotation/record/pending-record.js'
import type { Scope } from '../../rotation/record/scope.js'
import { generatePassword } from '../../secrets/password.js'
import { type SecretSources, secretSource } from '../../secrets/secret-source.js'
import { keepApart } from '../../store/keep-apart.js'
import { asAdminStore } from '../../store/of-admins.js'
import type { Store } from '../../store/store.js'
import { type Host, unlessAborted } from '../host.js'
import { clusterIdsIn, clustersOf, requireClusters } from '../members.js'
import { DEFAULTS, type Settings } from '../settings.js'
import { findClusters, reachClusters } from './clusters.js'
import { hookCommands } from './hooks.js'
import { openStore } from './open-store.js'
import type { Context, Services, SigningSubjects, StoreUse } from './services.js'
import { readSigners } from './signers.js'
import { sourceOf } from './source.js'

/** A check changes nothing and can be repeated, so it gives a silent Region less time. */
const CHECK_LIMITS = { placeMs: 20_000 }

/** How long a lost Region has to show that it answers again. */
const LOST_MS = 2_000

/**
 * The one place that opens AWS, the store, the locks and the utility. Each action gets a context of
 * its own, so actions share only `signIn` and `askOnce`. Nothing is read until it's used.
 * @param askOnce lets an action that changes nothing share what AWS lists, and what the utility is
 */
export const openContext = (
  settings: Settings,
  host: Host,
  signIn: SignIn,
  askOnce?: AskOnce,
): Context<Services> => {
  const notify: Notify = (notice) => host.emit?.({ type: 'notice', notice })
  const services = new OpenServices(settings, host, signIn, notify, askOnce)
  return { settings, host, notify, services }
}

/** A family's real services. */
export class OpenServices implements Services {
  readonly clock = systemClock
  readonly process = { user: operatorName(), host: hostname(), pid: process.pid }
  readonly uuid = randomUUID
  readonly generatePassword = generatePassword
  readonly journals = journalDirectory()
  readonly onSilence = collectSilences((silences) =>
    this.host.emit?.({ type: 'silence', silences }),
  )
  readonly hostLocks: ClusterLocks & LockFinder
  readonly aws: AwsContext
  readonly secretSources: SecretSources
  #table: LockTable | null
  #tableTrial: Promise<void> | undefined
  #scope: Promise<DiscoveryScope> | undefined
  /** The clusters of the adopted rotation. */
  #recorded: readonly KnownCluster[] = []
  #doubted: readonly ClusterId[] = []
  /** What AWS has said last about each cluster. */
  readonly #listed = new Map<ClusterId, Cluster>()

  constructor(
    private readonly settings: Settings,
    private readonly host: Host,
    signIn: SignIn,
    private readonly notify: Notify,
    private readonly askOnce?: AskOnce,
  ) {
    const source = sourceOf(settings, {
      discoverIn: (scope, limits) => this.discoverIn(scope, limits),
      readScope: () => this.readScope(),
      recorded: () => this.#recorded,
    })
    this.aws = new AwsContext(signIn, source)
    const askSecret = host.askSecret?.bind(host)
    const ask: Host['askSecret'] =
      askSecret && ((purpose) => unlessAborted(host.signal, () => askSecret(purpose)))
    this.secretSources = { aws: this.aws, env: host.env ?? process.env, ask, notify }
    this.hostLocks = machineLocks(locksFolder(), { signal: host.signal, notify })
    this.#table = settings.lock ? new LockTable(this.aws, settings.lock) : null
  }

  // AWS

  get lost() {
    return this.aws.lost
  }

  async isAnswering(region: RegionName) {
    const clusters = clustersOf(this.settings).filter((cluster) => cluster.region === region)
    if (clusters.length === 0) return !this.aws.silent.has(region)
    const inventory = awsInventory(await this.openAws(clusters))
    const known = clusters.map(({ clusterId, profile = null }) => ({
      clusterId,
      region,
      profile,
      account: null,
      hsmIds: [],
    }))
    const listings = await within(LOST_MS, () => inventory.list(known)).catch(() => null)
    return [...(listings?.values() ?? [])].some(({ kind }) => kind !== 'no-answer')
  }

  readScope(): Promise<DiscoveryScope> {
    this.#scope ??= readScope(this.settings)
    return this.#scope
  }

  async openAws(clusters: readonly ClusterRef[]) {
    const aws = await openAws(this.aws, await this.readScope(), clusters, this.#watchOf(clusters))
    return { ...aws, onListed: this.#noteListed }
  }

  readonly #noteListed = (clusters: readonly Cluster[]): void => {
    for (const cluster of clusters) this.#listed.set(cluster.clusterId, cluster)
  }

  #surroundings(): Surroundings {
    const named = [...clusterIdsIn(this.settings), ...clusterIdsOf({ clusters: this.#recorded })]
    return { family: named, listed: [...this.#listed.values()], doubted: this.#doubted }
  }

  /** Nothing waits long for a Region that has none of the clusters. */
  #watchOf(clusters: readonly ClusterRef[]): SilenceWatch {
    const isNeeded = (silent: Silent) =>
      silent.kind === 'aws' &&
      !this.lost.has(silent.region) &&
      clusters.some(({ region }) => region === silent.region)
    return {
      signal: this.host.signal,
      onSilence: (silent, leftMs) => (isNeeded(silent) ? this.onSilence(silent, leftMs) : () => {}),
    }
  }

  async discover(clusters: readonly ClusterRef[]) {
    return this.discoverIn(scopeForClusters(await this.readScope(), clusters))
  }

  async discoverIn(scope: DiscoveryScope, limits: Partial<CallLimits> = {}) {
    const regions = await allRegionsFor(scope)
    const watch = this.#watchOf(clustersOf(this.settings))
    const api = new AwsCloudHsmApi({ signIn: this.aws.signIn, regions, limits, watch })
    const discovery = await discoverClusters(this.askOnce ? sharedApi(api, this.askOnce) : api, {
      ...scope,
      without: [...this.lost],
    })
    this.#noteListed(discovery.clusters)
    return discovery
  }

  async findClusters(skip: readonly string[]) {
    const aws = await this.openAws(requireClusters(this.settings))
    return findClusters(aws, await this.#settingsInUse(), skip, this.clock.now())
  }

  async survey(only?: readonly ClusterRef[]) {
    const clusters =
      only ??
      requireClusters(this.settings).filter(({ region }) => !region || !this.lost.has(region))
    const utility = this.settings.utility ?? DEFAULTS.utility
    const scope = scopeForClusters(await this.readScope(), clusters)
    const needed = urgencyFor(clusters)
    const regions = (only && needed.needed?.regions) || scope.regions
    const discovery = await this.discoverIn(
      { ...scope, ...needed, regions, withEveryBackup: only === undefined },
      CHECK_LIMITS,
    )
    return surveyOf(discovery, clusters, utility, this.clock.now())
  }

  async adopt({ clusters, doubted = [] }: PendingRecord, scope: Scope) {
    this.#doubted = doubted
    // With a family, a record can't choose the AWS profile of a cluster.
    const identities = identitiesIn(scopeForClusters(await this.readScope(), scope.clusters))
    const own = identities.map(({ profile }) => profile)
    const isAllowed = ({ profile }: KnownCluster) => scope.family === null || own.includes(profile)
    this.#recorded = clusters.map((cluster) =>
      isAllowed(cluster) ? cluster : { ...cluster, profile: own[0] ?? null },
    )
  }

  async reachClusters(skip: readonly string[]) {
    const aws = await this.openAws(this.#recorded.map(refOf))
    return reachClusters(aws, await this.#settingsInUse(), this.#recorded, skip)
  }

  /** A plan and a journal must not name a lock table that is lost. */
  async #settingsInUse(): Promise<Settings> {
    return (await this.hasLockTable()) ? this.settings : { ...this.settings, lock: null }
  }

  usesSimulator() {
    const { source, profiles = [], endpointUrl } = this.settings
    const profile = source?.profile ?? profiles[0] ?? null
    // The first call to AWS reports a bad endpoint.
    return usesSimulator({ profile, endpointUrl: endpointUrl ?? undefined }).catch(() => false)
  }

  // Secrets and the store

  get secrets() {
    return secretSource(this.secretSources)
  }

  openStore(use: StoreUse) {
    const watch = { onSilence: this.onSilence, signal: this.host.signal }
    const opening = openStore(this.settings, use, this.secretSources, watch)
    return use.of === 'admins' ? asAdminStore(opening) : opening
  }

  async storeForChange(store: Store, users: readonly UserKey[], of?: StoreUse['of']) {
    const { source } = this.settings
    const form = of === 'admins' ? this.settings.adminStore : this.settings.store
    const named = source === undefined ? this.#recorded.map(refOf) : clustersOf(this.settings)
    const scope = scopeForClusters(await this.readScope(), named)
    const all = [...identitiesIn(scope), ...this.#recorded].map(({ profile }) => profile)
    const { endpointUrl } = scope
    const identities = [...new Set(all)].map((profile) => ({ profile, endpointUrl }))
    const secret = form?.kind === 'secretsmanager' ? form.id : null
    const opening = keepApart(store, { aws: this.aws, identities, users, secret })
    return of === 'admins' ? asAdminStore(opening) : opening
  }

  // Locks and failed logins

  get lockFinder() {
    return this.#locksFor(0)
  }

  async hasLockTable() {
    const { lock } = this.settings
    if (lock && this.lost.has(lock.region as RegionName)) this.#tableTrial ??= this.#tryTable()
    await this.#tableTrial
    return this.#table !== null
  }

  async #tryTable() {
    const table = this.#table as LockTable
    const [clusterId] = [
      ...clusterIdsIn(this.settings),
      ...clusterIdsOf({ clusters: this.#recorded }),
    ]
    if (clusterId === undefined || (await table.answersWithin(LOST_MS, clusterId))) return
    this.#table = null
    this.notify({ code: 'LOCK_TABLE_LOST', table: table.name })
  }

  async openLocks(utility: UtilityName) {
    await Promise.all([checkStateFolder(), this.hasLockTable()])
    const timeoutMs = this.settings.responseTimeoutMs ?? responseTimeoutMs(utility)
    return { locks: this.#locksFor(timeoutMs), failedLogins: await this.openFailedLogins() }
  }

  #locksFor(timeoutMs: number) {
    if (this.#table === null) return this.hostLocks
    const times = leaseTimes(timeoutMs)
    const { signal } = this.host
    const shared = sharedLocks({ table: this.#table, times, signal, notify: this.notify })
    return locksTogether(this.hostLocks, shared)
  }

  async openFailedLogins() {
    await this.hasLockTable()
    const files = new FailureFiles(join(stateDirectory(), 'failed-logins'))
    const counts = this.#table === null ? files : sharedFailures(this.#table, files)
    return (await this.usesSimulator()) ? simulatorFailures(counts) : counts
  }

  requireLastingState() {
    if (this.#table === null) requirePreparedStateFolder()
  }

  async isRunning(rotationId: RotationId) {
    await this.hasLockTable()
    const recorded = this.#recorded.map(({ clusterId }) => clusterId)
    const locks = await this.lockFinder
      .find(rotationId, [...clusterIdsIn(this.settings), ...recorded])
      .catch(() => null)
    const seen = locks ?? (await this.hostLocks.find(rotationId))
    if (seen.some((lock) => lock.process === 'runs')) return true
    const isReadable = locks?.every(({ holder }) => holder !== null)
    return isReadable ? false : null
  }

  // The utility, and the operator's own programs

  openClient(utility: UtilityName, timeoutMs?: number) {
    const { transcript } = this.host
    transcript?.hide(
      'user',
      (this.settings.users ?? []).map(({ name }) => name),
    )
    return openClient({
      transcript,
      utility,
      askOnce: this.askOnce,
      surroundings: () => this.#surroundings(),
      responseTimeoutMs: this.settings.responseTimeoutMs ?? timeoutMs,
      onSilence: this.onSilence,
    })
  }

  readSigners(subjects: SigningSubjects) {
    return readSigners(this.settings, subjects)
  }

  hooks(store: Store, scope?: Scope) {
    return hookCommands(this.settings, this.host, store, scope)
  }
}

const readScope = async (settings: Settings): Promise<DiscoveryScope> => {
  const { regions = [], profiles = [], accountsFile, roleArn, roleName, endpointUrl } = settings
  const accounts = accountsFile === undefined ? [] : await readAccounts(accountsFile)
  const role = (arn: string | undefined) => {
    if (arn === undefined) return {}
    return { roleArn: roleName === undefined ? arn : roleBeside(arn, roleName) }
  }
  return {
    regions: [...new Set(regions)],
    profiles: [...new Set(profiles)],
    targets: accounts.map((account) => ({ ...account, ...role(account.roleArn) })),
    ...role(roleArn),
    ...(endpointUrl && { endpointUrl }),
  }
}
