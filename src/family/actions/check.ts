import { type CheckPorts, checkFamily } from '../../check/check-family.js'
import { type Findings, unknown } from '../../check/findings.js'
import { type FamilyCheck, withLostRegions } from '../../check/verdict.js'
import { nullIfSurvivable } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { HeldLock } from '../../locks/cluster-lock.js'
import { LoginGate } from '../../locks/failed-logins/login-gate.js'
import { secretsOf, userOf } from '../../rotation/record/alternate.js'
import { usersIn } from '../../rotation/record/behind.js'
import type { SecretForm } from '../../secrets/secret-form.js'
import type { Store } from '../../store/store.js'
import { AdminStore } from '../inputs/admin-store.js'
import { chooseAdmins } from '../inputs/admins.js'
import { fetchCurrentPasswords, formsByUser, type PasswordForms } from '../inputs/passwords.js'
import {
  clusterIdsIn,
  coldIdsIn,
  requireClusters,
  scheduleOf,
  scopeOf,
  userKeysIn,
} from '../members.js'
import type { Context } from '../services/services.js'
import { DEFAULTS, requireSettings, type Settings } from '../settings.js'
import type { ForUser } from '../values.js'
import { isLost, learnLost } from './lost.js'
import { requireUsers } from './plan.js'
import { fetchConfiguredAdmins } from './run.js'

/** What holds for one check. */
export interface CheckOptions {
  /** Whether the users log in. The default is true. */
  readonly login?: boolean | undefined
  /** Whether the admins log in too. Otherwise a check doesn't read their passwords. */
  readonly adminLogin?: boolean | undefined
  /** Whether the keys that the users see are compared. That takes their logins. */
  readonly keys?: boolean | undefined
  /** Tries a password again that a cluster has refused earlier. */
  readonly retry?: boolean | undefined
  /** Unlike those of the settings, these are tried instead of the store's. */
  readonly currentPasswords?: readonly ForUser<SecretForm>[] | undefined
}

/** The response timeout of `doctor` and `check`, which shouldn't wait minutes for a silent HSM. */
export const SHORT_TIMEOUT_MS = 20_000

/**
 * Finds out whether the applications of each Region would work right now. It changes nothing.
 * @throws {LockstepError} only for settings that make no sense; all else is a finding
 */
export const check = (context: Context, options: CheckOptions): Promise<FamilyCheck> =>
  checkWith(context, options, false)

/** The same for a run that has set the current password, and waits with its locks. */
export const checkInRun = (context: Context): Promise<FamilyCheck> => checkWith(context, {}, true)

const OWN_LOCK: HeldLock = { assertHeld: async () => undefined, release: async () => undefined }

const checkWith = async (
  context: Context,
  options: CheckOptions,
  isInRun: boolean,
): Promise<FamilyCheck> => {
  const { settings, host, services } = context
  const clusters = requireClusters(settings)
  if (options.currentPasswords !== undefined || options.keys) requireSettings(settings, 'users')
  if (settings.users !== undefined) requireUsers(settings)
  const { lockoutLimit = DEFAULTS.lockoutLimit } = settings
  const request = {
    scope: scopeOf(settings),
    schedule: scheduleOf(settings),
    isInRun,
    cold: coldIdsIn(settings),
    lockoutLimit,
    hasStore: settings.store !== undefined,
    login: options.login !== false && settings.users !== undefined,
    adminLogin: options.adminLogin === true,
    keys: options.keys === true,
    secondAdmin: settings.secondAdmin,
    adminOf: (clusterId: ClusterId) => adminOf(settings, clusterId),
  }
  const forms = request.login ? chooseForms(context, options) : null

  // Settings that lack the admin are a mistake, not a finding.
  const hasOtherSource = Boolean(settings.adminStore ?? host.askSecret)
  if (request.adminLogin) chooseAdmins(settings, { used: clusters, all: clusters }, hasOtherSource)
  let adminStore: AdminStore | null = null
  // Only the store says which Regions not to wait for. If it can't be read, that becomes a finding.
  const opening = openStore(context)
  const store = await opening.catch(() => null)
  const left = clusters.filter((cluster) => !isLost(context, cluster))
  const lost = [...services.lost].map(
    async (region) => [region, await services.isAnswering(region)] as const,
  )
  const ports: CheckPorts = {
    clock: services.clock,
    signal: host.signal ?? new AbortController().signal,
    host: (await services.hasLockTable()) ? null : services.process.host,
    survey: () => services.survey(),
    openClient: (utility) => services.openClient(utility, SHORT_TIMEOUT_MS),
    openStore: () => opening,
    fetchPasswords: async (store, findings) => {
      const admins = await findings.from(() => fetchAdmins(context, request.adminLogin))
      adminStore = admins?.adminStore ?? null
      const fetchUsers = async (all: PasswordForms<SecretForm>) =>
        fetchCurrentPasswords(await neededForms(context, all, store, findings), services)
      const users = forms && (await findings.from(() => fetchUsers(forms)))
      // A store that can't be read may say that a Region is lost.
      const mayLogIn = store !== null || !request.hasStore
      return {
        users: users ?? new Map(),
        adminOf: (mayLogIn && admins?.adminOf) || null,
        adminStore,
      }
    },
    lock: async (utility) => {
      // A person sees a failed login. A job that forgot it would repeat it until the user is locked.
      if (host.askSecret === undefined) services.requireLastingState()
      const locking = await services.openLocks(utility)
      const { locks, failedLogins } = adminStore?.follow(locking) ?? locking
      const now = () => services.clock.now()
      const gate = new LoginGate(failedLogins, {
        lockoutLimit,
        retry: options.retry === true,
        now,
        requireAuthority: (where) =>
          store?.requireAuthority?.(userKeysIn(settings)[0] as UserKey, where),
      })
      return {
        gate,
        lock: isInRun ? OWN_LOCK : await locks.acquireForCheck(clusterIdsIn(settings)),
      }
    },
    isRunning: (rotationId) => services.isRunning(rotationId),
  }
  const [checked, ...answers] = await Promise.all([
    left.length === 0
      ? nothingSeen(services.clock.now())
      : checkFamily({ ...request, clusters: left, needsFailback: lost.length > 0 }, ports),
    ...lost,
  ])
  return withLostRegions(checked, new Map(answers), clusters)
}

/** If all clusters are lost, that is all there is to say. */
const nothingSeen = (now: Date): FamilyCheck => ({
  checkedAt: now.toISOString(),
  state: 'unknown',
  regions: [],
  password: null,
  rotation: null,
  findings: [],
})

const adminOf = ({ admins = [] }: Settings, clusterId: ClusterId) => {
  const own = admins.find(({ cluster }) => cluster?.clusterId === clusterId)
  return (own ?? admins.find(({ cluster }) => cluster === null))?.value
}

const openStore = async (context: Context): Promise<Store | null> => {
  const { settings, services } = context
  if (settings.store === undefined) return null
  requireSettings(settings, 'users')
  const users = userKeysIn(settings)
  const use = { users, mayCreate: false, reportsClaims: true, onlyReads: true }
  const store = await services.storeForChange(await services.openStore(use), users)
  // A finding says it, instead of a notice.
  await learnLost({ ...context, notify: () => undefined }, store)
  return store
}

/** Where the users' passwords come from, unless the store gives them. */
const chooseForms = ({ settings }: Context, options: CheckOptions): PasswordForms<SecretForm> => {
  // With a store, the family's own setting is for its first rotation, and no application reads it.
  const own = settings.store === undefined ? settings.currentPasswords : undefined
  return formsByUser('current-password', options.currentPasswords ?? own, settings.users ?? [])
}

const fetchAdmins = async (context: Context, logsIn: boolean) => {
  if (!logsIn) return { adminStore: await findIfReadable(context), adminOf: null }
  const adminStore = await AdminStore.find(context)
  if (adminStore !== null)
    return { adminStore, adminOf: (clusterId: ClusterId) => adminStore.loginOn(clusterId) }
  const all = requireClusters(context.settings)
  const { adminOf } = await fetchConfiguredAdmins(context, { used: all, all })
  return { adminStore, adminOf }
}

/** The role of a check usually may not read the admins' store. */
const findIfReadable = (context: Context): Promise<AdminStore | null> =>
  AdminStore.find(context, { mayPrompt: false, isOptional: true }).catch(nullIfSurvivable)

/** Of two users that alternate, only the one in use logs in. */
const neededForms = async (
  { settings }: Context,
  forms: PasswordForms<SecretForm>,
  store: Store | null,
  findings: Findings,
): Promise<PasswordForms<SecretForm>> => {
  const schedule = scheduleOf(settings)
  const needed: PasswordForms<SecretForm> = new Map()
  for (const secret of secretsOf(schedule)) {
    const labels = schedule.alternate && forms.size > 0 ? await store?.read(secret) : undefined
    const user = userOf(usersIn(schedule, secret), labels?.current ?? null)
    const form = forms.get(user)
    if (form !== undefined) needed.set(user, form)
    else if (settings.store === undefined)
      findings.add(unknown(null, { code: 'PASSWORD_NOT_GIVEN', user }))
  }
  return needed
}
