import { type CheckPorts, checkFamily } from '../../check/check-family.js'
import { type Findings, unknown } from '../../check/findings.js'
import type { FamilyCheck } from '../../check/verdict.js'
import { hasCode, LockstepError } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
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

/**
 * Finds out whether the applications of each Region would work right now. It changes nothing.
 * @throws {LockstepError} only for settings that make no sense; all else is a finding
 */
export const check = async (context: Context, options: CheckOptions): Promise<FamilyCheck> => {
  const { settings, host, services } = context
  const clusters = requireClusters(settings)
  if (options.currentPasswords !== undefined || options.keys) requireSettings(settings, 'users')
  if (settings.users !== undefined) requireUsers(settings)
  const { lockoutLimit = DEFAULTS.lockoutLimit } = settings
  const request = {
    scope: scopeOf(settings),
    schedule: scheduleOf(settings),
    clusters,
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
  const ports: CheckPorts = {
    clock: services.clock,
    signal: host.signal ?? new AbortController().signal,
    host: settings.lock ? null : services.process.host,
    survey: () => services.survey(),
    openClient: (utility) => services.openClient(utility),
    openStore: () => openStore(context),
    fetchPasswords: async (store, findings) => {
      const admins = await findings.from(() => fetchAdmins(context, request.adminLogin))
      adminStore = admins?.adminStore ?? null
      const fetchUsers = async (all: PasswordForms<SecretForm>) =>
        fetchCurrentPasswords(await neededForms(context, all, store, findings), services)
      const users = forms && (await findings.from(() => fetchUsers(forms)))
      return { users: users ?? new Map(), adminOf: admins?.adminOf ?? null, adminStore }
    },
    lock: async (utility) => {
      // A person sees a failed login. A job that forgot it would repeat it until the user is locked.
      if (host.askSecret === undefined) services.requireLastingState()
      const locking = await services.openLocks(utility)
      const { locks, failedLogins } = adminStore?.follow(locking) ?? locking
      const now = () => services.clock.now()
      const gate = new LoginGate(failedLogins, { lockoutLimit, retry: options.retry === true, now })
      return { gate, lock: await locks.acquireForCheck(clusterIdsIn(settings)) }
    },
    isRunning: (rotationId) => services.isRunning(rotationId),
  }
  return checkFamily(request, ports)
}

const adminOf = ({ admins = [] }: Settings, clusterId: ClusterId) => {
  const own = admins.find(({ cluster }) => cluster?.clusterId === clusterId)
  return (own ?? admins.find(({ cluster }) => cluster === null))?.value
}

const openStore = async ({ settings, services }: Context): Promise<Store | null> => {
  if (settings.store === undefined) return null
  requireSettings(settings, 'users')
  const users = userKeysIn(settings)
  const use = { users, mayCreate: false, reportsClaims: true, onlyReads: true }
  return services.storeForChange(await services.openStore(use), users)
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
  AdminStore.find(context, { mayPrompt: false, isOptional: true }).catch((error: unknown) => {
    if (error instanceof LockstepError && !hasCode(error, 'INTERRUPTED')) return null
    throw error
  })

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
