import { type CheckPorts, checkFamily, type GivenPasswords } from '../../check/check-family.js'
import { type Findings, unknown } from '../../check/findings.js'
import type { FamilyCheck } from '../../check/verdict.js'
import type { ClusterId } from '../../common/ids.js'
import { LoginGate } from '../../locks/failed-logins/login-gate.js'
import { secretsOf, userOf } from '../../rotation/record/alternate.js'
import { usersIn } from '../../rotation/record/behind.js'
import type { SecretForm } from '../../secrets/secret-form.js'
import type { Store } from '../../store/store.js'
import { chooseAdmins, fetchAdminPasswords } from '../inputs/admins.js'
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
    adminOf: (clusterId: ClusterId) => adminOf(settings, clusterId),
  }
  const forms = chooseForms(context, options, request.login)

  const ports: CheckPorts = {
    clock: services.clock,
    signal: host.signal ?? new AbortController().signal,
    host: settings.lock ? null : services.process.host,
    survey: () => services.survey(),
    openClient: (utility) => services.openClient(utility),
    openStore: () => openStore(context),
    fetchPasswords: (store, findings) => fetchPasswords(context, forms, store, findings),
    lock: async (utility) => {
      // A person sees a failed login. A job that forgot it would repeat it until the user is locked.
      if (host.askSecret === undefined) services.requireLastingState()
      const { locks, failedLogins } = await services.openLocks(utility)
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

/** Where the passwords come from that the store doesn't give. */
interface Forms {
  /** It's null if the users don't log in. */
  readonly users: PasswordForms<SecretForm> | null
  readonly admins: ReturnType<typeof chooseAdmins> | null
}

const chooseForms = ({ settings, host }: Context, options: CheckOptions, login: boolean): Forms => {
  const { users = [] } = settings
  const clusters = requireClusters(settings)
  const canAsk = host.askSecret !== undefined
  // With a store, the family's own setting is for its first rotation, and no application reads it.
  const own = settings.store === undefined ? settings.currentPasswords : undefined
  const given = options.currentPasswords ?? own
  return {
    users: login ? formsByUser('current-password', given, users) : null,
    admins: options.adminLogin
      ? chooseAdmins(settings, { used: clusters, all: clusters }, canAsk)
      : null,
  }
}

const fetchPasswords = async (
  context: Context,
  forms: Forms,
  store: Store | null,
  findings: Findings,
): Promise<GivenPasswords> => {
  const { services } = context
  const { admins, users: ofUsers } = forms
  const adminOf =
    admins && (await findings.from(() => fetchAdminPasswords(admins, services.secrets)))
  const fetchUsers = async (all: PasswordForms<SecretForm>) =>
    fetchCurrentPasswords(await neededForms(context, all, store, findings), services)
  const users = ofUsers && (await findings.from(() => fetchUsers(ofUsers)))
  return { users: users ?? new Map(), adminOf }
}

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
