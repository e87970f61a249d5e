import { type ClusterRef, isEmpty, namedRegions } from '../clusters/cluster.js'
import type { Clock } from '../common/clock.js'
import { hasCode, LockstepError } from '../common/errors.js'
import { findUser, type HsmUserRef, type UserKey, userKey, userOfKey } from '../common/hsm-user.js'
import type { ClusterId, RegionName, RotationId } from '../common/ids.js'
import type { Secret } from '../common/secret.js'
import { plainName } from '../common/text.js'
import type { HsmClient } from '../hsm/hsm-client.js'
import { type Target, whereOf } from '../hsm/target.js'
import type { HeldLock } from '../locks/cluster-lock.js'
import { type LoginGate, labelOf } from '../locks/failed-logins/login-gate.js'
import type { StoredAdmins } from '../rotation/admins/stored-admins.js'
import type { Schedule } from '../rotation/due.js'
import type { PendingRecord } from '../rotation/record/pending-record.js'
import { requireFit, type Scope } from '../rotation/record/scope.js'
import { lastSetAt } from '../rotation/record/skips.js'
import { hasMfa } from '../rotation/steps/eligibility.js'
import type { Store } from '../store/store.js'
import { type Connection, connect } from '../users/list.js'
import { adminAgeOf, adminFindings } from './admins.js'
import { coldClustersIn, type ListedCluster, type Survey, targetsIn } from './clusters.js'
import { coldBackupFindings } from './cold-backups.js'
import { error, type Finding, Findings, findingOf, unknown, warning } from './findings.js'
import { keyFindings } from './keys.js'
import { logInOn, type Outcome, type Trial } from './logins.js'
import type { OpenRotation } from './result.js'
import { readStore, type StoreReading, servesCurrent, storeFindings } from './store.js'
import { userFindings } from './users.js'
import { type FamilyCheck, judge, type Seen } from './verdict.js'

/** What to check. */
export interface CheckRequest {
  readonly scope: Scope
  readonly schedule: Schedule
  /** The source comes first. */
  readonly clusters: readonly ClusterRef[]
  /** Those that the settings list as cold. */
  readonly cold: readonly ClusterId[]
  readonly lockoutLimit: number
  readonly hasStore: boolean
  readonly login: boolean
  readonly adminLogin: boolean
  readonly keys: boolean
  readonly secondAdmin?: HsmUserRef | undefined
  /** The open rotation is the caller's own. It has set the current password, and only waits. */
  readonly isInRun?: boolean
  /** Whether a Region is lost, so that `clusters` may lack some. */
  readonly needsFailback: boolean
  adminOf(clusterId: ClusterId): HsmUserRef | undefined
}

/** The passwords that don't come from the store. */
export interface GivenPasswords {
  readonly users: ReadonlyMap<UserKey, Secret>
  /** It's null if the admins aren't to log in, or their passwords couldn't be fetched. */
  readonly adminOf: ((clusterId: ClusterId) => Pick<Trial, 'user' | 'password'> | null) | null
  /** The admins' store, if it can be read. Taking the lock reads it again. */
  readonly adminStore?: { readonly admins: StoredAdmins } | null
}

/** Everything outside that a check uses. What a method throws becomes a finding. */
export interface CheckPorts {
  readonly clock: Clock
  readonly signal: AbortSignal
  /** This host's name, or null if a lock table shows the processes of all hosts. */
  readonly host: string | null
  survey(): Promise<Survey>
  openClient(utility: Survey['utility']): Promise<HsmClient>
  /** Returns null if the family has no store. */
  openStore(): Promise<Store | null>
  /** It may prompt, so it's called before anything is locked. */
  fetchPasswords(store: Store | null, findings: Findings): Promise<GivenPasswords>
  /** Locks the clusters for their logins. It throws unless failed logins will be remembered. */
  lock(utility: Survey['utility']): Promise<{ lock: HeldLock; gate: LoginGate }>
  /** Returns null if the locks can't be read. */
  isRunning(rotationId: RotationId): Promise<boolean | null>
}

/** One check while it runs. */
interface Run {
  readonly request: CheckRequest
  readonly ports: CheckPorts
  readonly findings: Findings
  readonly survey: Survey | null
  readonly cold: readonly ListedCluster[]
  readonly regions: readonly RegionName[]
  readonly store: Store | null
  readonly given: GivenPasswords
}

/**
 * Finds out whether the applications of each Region would work. It changes nothing, and costs a
 * user at most one failed login for each password that a cluster refuses.
 */
export const checkFamily = async (
  request: CheckRequest,
  ports: CheckPorts,
): Promise<FamilyCheck> => {
  const checkedAt = ports.clock.now().toISOString()
  const findings = new Findings()
  const [survey, { store, given }] = await Promise.all([
    findings.from(() => ports.survey()),
    openSecrets(ports, findings),
  ])
  findings.add(survey?.findings ?? [])
  const clusters = survey?.clusters ?? request.clusters
  const regions = [...new Set(namedRegions(clusters))]
  const cold = coldClustersIn(survey, request.cold)
  findings.add(cold.flatMap((cluster) => coldBackupFindings(cluster, ports.clock.now())))
  const run = { request, ports, findings, survey, cold, regions, store, given }

  const connections = await connectToClusters(run)
  const seen = await logInAndRead(run, connections).finally(() =>
    Promise.all(connections.map(({ session }) => session?.close())),
  )
  compareUsers(run, seen.lists, seen.reading)
  if (request.keys) compareKeys(run, seen.outcomes)
  const checked = judge({ ...seen, checkedAt, request, survey, cold, regions }, findings.all)
  const adminPassword =
    request.adminLogin && adminAgeOf(given.adminStore?.admins, ports.clock.now())
  return adminPassword ? { ...checked, adminPassword } : checked
}

const openSecrets = async (ports: CheckPorts, findings: Findings) => {
  const store = await findings.from(() => ports.openStore())
  return { store, given: await ports.fetchPasswords(store, findings) }
}

const connectToClusters = async ({ survey, cold, ports, findings }: Run): Promise<Connection[]> => {
  if (survey === null) return []
  const listed = survey.clusters
    .filter((cluster) => !cold.includes(cluster))
    .map((cluster) => targetsIn(cluster, survey.utility))
  findings.add(listed.flatMap(({ problems }) => problems.map((problem) => findingOf(problem))))
  const client = await findings.from(() => ports.openClient(survey.utility))
  if (client === null) return []
  const opened = await Promise.all(
    listed.map(({ targets }) => findings.from(() => connect(client, targets, ports.signal))),
  )
  const connections = opened.filter((connection) => connection !== null)
  findings.add(connections.flatMap(({ problems }) => problems.map((one) => findingOf(one))))
  return connections
}

/**
 * The store is read under the lock. Otherwise a rotation could come between, and the login would
 * be with the password that it has just replaced.
 */
const logInAndRead = async (
  run: Run,
  connections: readonly Connection[],
): Promise<Pick<Seen, 'reading' | 'rotation' | 'lists' | 'outcomes'>> => {
  const locked = await lockForLogins(run, connections)
  const held = locked === 'in-use' ? null : locked
  try {
    const reading = await readAndReport(run)
    const rotation = reading && (await reportOpenRotation(run, reading))
    if (locked === 'in-use' && !reading?.open)
      run.findings.add(unknown(null, { code: 'ROTATION_RUNNING', rotationId: null }))
    await reportAdmins(run, connections)
    if (held === null || reading?.open)
      return { reading, rotation, lists: listsOf(connections), outcomes: [] }

    if (!run.request.adminLogin) await reportBlockedAdmin(run, connections, held.gate)
    const adminOf = await findAdminsToTry(run, connections, held.gate)
    const trialsOn = (target: Target): readonly Trial[] => [
      ...(run.request.login ? userTrialsFor(run, reading, target) : []),
      ...adminTrialsFor(adminOf, target),
    ]
    const { lockoutLimit, keys: listsKeys } = run.request
    const parts = { ...held, findings: run.findings, lockoutLimit, listsKeys, trialsOn }
    const all = await Promise.all(connections.map((connection) => logInOn(connection, parts)))
    const tried = all.flatMap(({ outcomes }) => outcomes)
    const outcomes = await reportLogins(run, reading, tried)
    return { reading, rotation, lists: listsOf(all), outcomes }
  } finally {
    await held?.lock.release()
  }
}

const listsOf = (all: readonly Pick<Connection, 'lists'>[]) => all.flatMap(({ lists }) => lists)

/** Returns null if no login is wanted, or none may be made. */
const lockForLogins = async (
  { request, ports, survey, findings }: Run,
  connections: readonly Connection[],
) => {
  const isWanted = request.login || request.adminLogin
  if (!isWanted || survey === null || connections.every(({ session }) => session === null))
    return null
  return findings.from(() =>
    ports.lock(survey.utility).catch((thrown: unknown) => {
      if (hasCode(thrown, 'LOCKED')) return 'in-use' as const
      throw thrown
    }),
  )
}

const readAndReport = async (run: Run): Promise<StoreReading | null> => {
  const { store, request, regions, ports, findings, survey } = run
  if (store === null) return null
  const read = () => readStore(store, request.schedule, regions, ports.clock.now())
  const found = await findings.from(read)
  const reading = found && request.isInRun ? { ...found, open: null } : found
  const regionOf = (id: ClusterId) =>
    (survey?.clusters ?? request.clusters).find(({ clusterId }) => clusterId === id)?.region ?? null
  if (reading === null) return null
  const isChecked = (id: ClusterId) => request.clusters.some(({ clusterId }) => clusterId === id)
  const behind = reading.behind.filter(
    ({ clusterId }) => isChecked(clusterId) && !mayBeCold(run, clusterId),
  )
  findings.add(storeFindings({ ...reading, behind }, regionOf))
  return reading
}

/** If AWS didn't list such a cluster, another finding says that. */
const mayBeCold = ({ request, survey }: Run, id: ClusterId): boolean => {
  const listing = survey?.clusters.find(({ clusterId }) => clusterId === id)?.listing
  return request.cold.includes(id) && (listing?.kind !== 'listed' || isEmpty(listing))
}

const reportOpenRotation = async (
  run: Run,
  reading: StoreReading,
): Promise<OpenRotation | null> => {
  const { request, ports, findings } = run
  const record = reading.open
  if (record === null) return null
  const { rotationId, owner, held } = record
  const { since } = owner
  const holdsLocks = await ports.isRunning(rotationId)
  // It may have ended or paused since its record was read.
  if (holdsLocks || (await hasMoved(run, reading))) {
    findings.add(unknown(null, { code: 'ROTATION_RUNNING', rotationId }))
    return { rotationId, state: 'running', since }
  }
  // The advice to resume is only for a record that may be resumed.
  await findings.from(() => {
    requireFit(record, request.scope, ports.clock.now())
    const isElsewhere = ports.host !== null && plainName(ports.host) !== owner.host
    findings.add(findingOfStop(record, holdsLocks === null || isElsewhere))
  })
  return { rotationId, state: held === null ? 'stopped' : 'paused', since }
}

const findingOfStop = ({ rotationId, owner, held }: PendingRecord, mayRun: boolean): Finding => {
  if (held !== null) {
    const problem = held.problems[0] ?? null
    return error(null, { code: 'ROTATION_PAUSED', rotationId, since: owner.since, problem })
  }
  return (mayRun ? unknown : error)(null, { code: 'ROTATION_STOPPED', rotationId, owner, mayRun })
}

/** Whether a rotation has written to the store since an earlier reading. */
const hasMoved = async (
  { store, request, ports, findings }: Run,
  before: StoreReading,
): Promise<boolean> => {
  if (store === null || request.isInRun) return false
  const now = await findings.from(() => readStore(store, request.schedule, [], ports.clock.now()))
  if (now === null) return false
  if (JSON.stringify(now.open) !== JSON.stringify(before.open)) return true
  return now.lastEnding?.endedAt !== before.lastEnding?.endedAt
}

/**
 * Applications work, but the next rotation or repair would stop. A check can't end that with MFA.
 */
const reportBlockedAdmin = async (
  { request, findings }: Run,
  connections: readonly Connection[],
  gate: LoginGate,
): Promise<void> => {
  try {
    for (const { target, users } of connections.flatMap(({ lists }) => lists)) {
      const admin = request.adminOf(target.clusterId)
      const row = admin && findUser(users, admin)
      if (row && !hasMfa(row)) await gate.checkAdmin(row, target)
    }
  } catch (thrown) {
    if (!(thrown instanceof LockstepError)) throw thrown
    // The admin wasn't asked about, so a count that can't be read is no finding.
    if (thrown.problem.code !== 'ADMIN_LOGIN_FAILED') return
    const { admin, where } = thrown.problem
    findings.add(warning(where.region, { code: 'ADMIN_LOGIN_BLOCKED', admin, where }))
  }
}

const reportAdmins = async (
  { request, given, ports, findings }: Run,
  connections: readonly Connection[],
) => {
  if (!given.adminStore) return
  const { admins } = given.adminStore
  for (const { open } of admins) {
    if (open !== null && open !== 'damaged' && (await ports.isRunning(open.rotationId)))
      return findings.add(unknown(null, { code: 'ROTATION_RUNNING', rotationId: null }))
  }
  findings.add(
    adminFindings(
      admins,
      listsOf(connections).map(({ target }) => target),
      request.needsFailback,
    ),
  )
}

/** There is none if the passwords of both admins are in doubt there. */
const adminTrialsFor = (adminOf: GivenPasswords['adminOf'], { clusterId }: Target): Trial[] => {
  const login = adminOf?.(clusterId)
  return login ? [{ ...login, isAdmin: true }] : []
}

/** As for a rotation, a password that one cluster has refused isn't tried on the others. */
const findAdminsToTry = async (
  { given: { adminOf }, findings }: Run,
  connections: readonly Connection[],
  gate: LoginGate,
): Promise<GivenPasswords['adminOf']> => {
  if (adminOf === null) return null
  return findings.from(async () => {
    for (const { target } of listsOf(connections)) {
      for (const { user } of adminTrialsFor(adminOf, target)) await gate.checkAdmin(user, target)
    }
    return adminOf
  })
}

/** No login is made whose result the store already gives, or that wouldn't answer the question. */
const userTrialsFor = (
  { given }: Run,
  reading: StoreReading | null,
  { clusterId, region }: Target,
): readonly Trial[] => {
  const setAt = lastSetAt(reading?.lastEnding ?? null, clusterId)
  const trial = (user: UserKey, password: Secret, label: string): Trial[] => [
    { user: userOfKey(user), password, label, setAt, isAdmin: false },
  ]
  if (reading === null)
    return [...given.users].flatMap(([user, password]) => trial(user, password, labelOf(null)))
  return reading.secrets.flatMap((secret) => {
    const { user, labels } = secret
    const stored = labels.current?.password
    const typed = given.users.get(user)
    if (typed !== undefined && !stored?.equals(typed)) return trial(user, typed, labelOf(null))
    const isBehind = reading.behind.some((row) => row.clusterId === clusterId && row.user === user)
    if (!stored || isBehind || !servesCurrent(secret, region)) return []
    return trial(user, stored, labelOf(labels.current))
  })
}

const reportLogins = async (
  run: Run,
  reading: StoreReading | null,
  outcomes: readonly Outcome[],
): Promise<readonly Outcome[]> => {
  const isNewRefusal = (outcome: Outcome) => !outcome.isAccepted && outcome.at === null
  // Without a lock table, nothing keeps another host from rotating meanwhile.
  if (reading !== null && outcomes.some(isNewRefusal) && (await hasMoved(run, reading))) {
    run.findings.add(unknown(null, { code: 'ROTATION_RUNNING', rotationId: null }))
    return []
  }
  run.findings.add(outcomes.flatMap((outcome) => findingOfLogin(outcome, outcomes, reading) ?? []))
  return outcomes
}

const findingOfLogin = (
  outcome: Outcome,
  all: readonly Outcome[],
  reading: StoreReading | null,
): Finding | null => {
  const { target, trial } = outcome
  const user = userKey(trial.user)
  const current = reading?.secrets.find((secret) => secret.user === user)?.labels.current
  const isStored = current?.password?.equals(trial.password) ?? false
  if (outcome.isAccepted) {
    const hasOther = current?.password && !isStored && !trial.isAdmin
    return hasOther ? error(null, { code: 'STORE_HAS_OTHER_PASSWORD', user }) : null
  }
  const { at } = outcome
  const where = whereOf(target)
  if (trial.isAdmin)
    return findingOf({ code: 'ADMIN_LOGIN_FAILED', where, admin: trial.user.name, at })
  const isInDoubt = !all.some((other) => other.isAccepted && userKey(other.trial.user) === user)
  return error(target.region, { code: 'LOGIN_REFUSED', user, where, at, isStored, isInDoubt })
}

const compareKeys = ({ survey, findings }: Run, outcomes: readonly Outcome[]): void => {
  if (survey?.utility === 'cmu') findings.add(unknown(null, { code: 'KEYS_NEED_CLI' }))
  const listings = outcomes.flatMap(({ target, trial, keys }) =>
    keys === undefined ? [] : { user: userKey(trial.user), target, keys },
  )
  findings.add(keyFindings(listings))
}

const compareUsers = (
  { request, survey, findings }: Run,
  lists: Seen['lists'],
  reading: StoreReading | null,
): void => {
  if (survey === null) return
  const { users, alternate } = request.schedule
  // Only the store says which of two alternating users is in use.
  const inUse = reading?.secrets.map(({ user }) => user) ?? (alternate ? [] : users)
  const listings = {
    ...request,
    utility: survey.utility,
    sourceId: request.clusters[0]?.clusterId as ClusterId,
    lists,
    inUse: inUse.map(userOfKey),
    standby: users.filter((user) => !inUse.includes(user)).map(userOfKey),
  }
  findings.add(userFindings(listings))
}
