import { LockstepError } from '../../common/errors.js'
import { type UserKey, userKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { type AccessPolicy, leastPolicy } from '../../doctor/access-policy.js'
import { type Job, type JobSecret, orNull } from '../../doctor/job.js'
import { type Diagnosis, runChecks } from '../../doctor/run-checks.js'
import { LoginGate } from '../../locks/failed-logins/login-gate.js'
import type { NewPassword } from '../../rotation/passwords/passwords.js'
import { checkSigners } from '../../rotation/preflight/preflight.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import type { TargetCheck } from '../../rotation/start.js'
import { listedAdmin } from '../../rotation/steps/admin-login.js'
import { requireNewPassword, requireTypable } from '../../secrets/password.js'
import { isSecretForm, type NewPasswordForm } from '../../secrets/secret-form.js'
import type { Store } from '../../store/store.js'
import { AdminStore, requireAdmins } from '../inputs/admin-store.js'
import { type ClusterAdmin, chooseAdmins } from '../inputs/admins.js'
import { formsByUser } from '../inputs/passwords.js'
import { clustersOf, userKeysIn } from '../members.js'
import type { Context, Services } from '../services/services.js'
import { DEFAULTS, type Settings } from '../settings.js'
import type { ForUser } from '../values.js'
import { learnLostIfStored, withoutLost } from './lost.js'
import { plan } from './plan.js'
import { GENERATE, type RotateOptions } from './rotate.js'
import { locatePrimary } from './run.js'

/** What the rotation that `doctor` prepares for will be given. */
export type DoctorOptions = Pick<RotateOptions, 'currentPasswords'>

/** Runs every check that needs no login. It changes nothing but the state folder. */
export const doctor = async (
  context: Context<Services>,
  options: DoctorOptions,
): Promise<Diagnosis> => {
  const job = await readJob(context, options)
  const failedOver = await learnLostIfStored(context)
  const lock = (await context.services.hasLockTable()) ? job.lock : null
  const found = await runChecks({ ...job, clusters: withoutLost(context, job.clusters), lock })
  const store = locatePrimary(found.locations, failedOver?.description ?? '')
  return { ...found, locations: { ...found.locations, store } }
}

/** Which policy `accessPolicy` returns. */
export interface PolicyOptions {
  /** The policy for checks: it can't write the store, or read the admin's password. */
  readonly readOnly?: boolean
  /**
   * The policy for people: it also allows a failover, a failback and rotating the admins.
   * `readOnly` overrides it.
   */
  readonly dr?: boolean
}

/** Returns the least IAM policy for the family's rotations, checks or disaster recovery. */
export const accessPolicy = async (
  context: Context<Services>,
  { readOnly = false, dr = false }: PolicyOptions,
): Promise<AccessPolicy> => {
  const { name = null, storePassphrase, storeIdentity } = context.settings
  const storeKeys = [storePassphrase, storeIdentity].filter((form) => form !== undefined)
  return leastPolicy(await readJob(context, {}), { family: name, storeKeys, readOnly, dr })
}

/** It refuses the settings that a start would refuse. */
const readJob = async (context: Context<Services>, options: DoctorOptions): Promise<Job> => {
  const { settings, host, services } = context
  const { users = [], store: form, alternate = false } = settings
  const clusters = clustersOf(settings)
  const hasAdmins = settings.admins !== undefined && clusters.length > 0
  const admins = hasAdmins ? chooseAdmins(settings, { used: clusters, all: clusters }, true) : []
  formsByUser('current-password', settings.currentPasswords, users)
  const next = formsByUser('new-password', settings.newPasswords ?? GENERATE, users)
  const placeholder = (source: NewPasswordForm): NewPassword =>
    source.kind === 'store' ? source : services.generatePassword()
  let found: Promise<AdminStore | null> | undefined
  const findAdmins = () => {
    found ??= AdminStore.find(context, { mayPrompt: false, isOptional: true })
    return found
  }
  const isFilled = () => findAdmins().then((stored) => stored !== null, nullIfPrompted)
  const { adminStore = null } = settings
  return {
    adminStore: adminStore && { form: adminStore, users: requireAdmins(settings), isFilled },
    sources: services.secretSources,
    aws: services.aws,
    openClient: (utility) => services.openClient(utility),
    discover: (scope) => services.discoverIn(scope),
    clusters,
    scope: await services.readScope(),
    utility: settings.utility ?? DEFAULTS.utility,
    users: userKeysIn(settings),
    alternate,
    secrets: secretsIn(settings, options),
    newPasswords: new Map([...next].map(([user, source]) => [user, placeholder(source)])),
    store: form === undefined ? null : { form, open: () => openWithoutPrompt(context) },
    lock: settings.lock ?? null,
    notifying: { forms: settings.notify ?? [], key: settings.notifySecret ?? null },
    canAsk: host.askSecret !== undefined,
    plan: async () => {
      const stored = await orNull(findAdmins())
      const checkAdmin = admins.length === 0 ? undefined : await adminCheck(context, admins, stored)
      const quiet = { ...context, host: {}, settings: { ...settings, users, rollout: ALL_AT_ONCE } }
      return plan(quiet, {}, checkAdmin)
    },
  }
}

const ALL_AT_ONCE = 'all-at-once' as const

/** It returns null if a rotation would ask for the key. The plan warns of a claim. */
const openWithoutPrompt = ({ settings, services }: Context): Promise<Store | null> =>
  services
    .openStore({
      users: userKeysIn(settings),
      mayCreate: true,
      mayPrompt: false,
      isOptional: true,
      reportsClaims: true,
    })
    .catch(nullIfPrompted)

const nullIfPrompted = (error: unknown): null => {
  const problem = error instanceof LockstepError ? error.problem : null
  if (problem?.code === 'STORE_KEYS' && problem.reason === 'no-key' && problem.wouldAsk) return null
  throw error
}

/** What would stop a start before the admin's first login. */
const adminCheck = async (
  { settings, services }: Context<Services>,
  admins: readonly ClusterAdmin[],
  stored: AdminStore | null,
): Promise<TargetCheck> => {
  const { users = [], lockoutLimit = DEFAULTS.lockoutLimit } = settings
  const openApprovals = await services.readSigners({
    clusters: clustersOf(settings),
    admins,
    users,
  })
  // Nothing is signed, so there is no rotation to name or report to.
  const run = { rotationId: null, signal: AbortSignal.abort(), onEvent: async () => undefined }
  const approvals = openApprovals(run)
  const failedLogins = await services.openFailedLogins()
  const gate = new LoginGate(stored?.sinceLastSet(failedLogins) ?? failedLogins, {
    lockoutLimit,
    now: services.clock.now,
  })
  const adminOf = (clusterId: ClusterId) =>
    stored?.logins([clusterId]).adminOf(clusterId) ??
    (admins.find(({ cluster }) => cluster.clusterId === clusterId) as ClusterAdmin)
  return async (targets) => {
    checkSigners({ approvals, ports: { adminOf } }, targets)
    for (const { target, inspection } of targets) {
      const user = listedAdmin(adminOf(target.clusterId).user, target, inspection?.users ?? [])
      // Unanswered logins don't count once one clone accepts the password.
      await gate.check({ target, user, isAdmin: true }, true)
    }
  }
}

/** Every secret that a rotation would fetch, except for the store's key. */
const secretsIn = (settings: Settings, options: DoctorOptions): readonly JobSecret[] => {
  const { admins, notify = [], notifySecret } = settings
  const prompt = admins === undefined ? [] : [{ value: { kind: 'prompt' } } as const]
  const ofAdmins = (settings.adminPasswords ?? prompt).map(
    ({ value }): JobSecret => ({
      form: value,
      purpose: { kind: 'admin-password', admins: [], clusters: [] },
      validate: (password) => requireTypable(password, 'the admin'),
    }),
  )
  const urls = notify.filter((form) => form.kind === 'webhook').map(({ url }) => url)
  return [
    ...ofAdmins,
    ...currentPasswordsIn(settings, options),
    ...newPasswordsIn(settings),
    ...(notifySecret ? [{ form: notifySecret, purpose: { kind: 'notify-secret' } } as const] : []),
    ...urls.flatMap((url): JobSecret[] =>
      'kind' in url ? [{ form: url, purpose: { kind: 'notify' } }] : [],
    ),
  ]
}

const ownersOf = (settings: Settings, { user }: ForUser<unknown>): readonly UserKey[] =>
  user === null ? userKeysIn(settings) : [userKey(user)]

const currentPasswordsIn = (settings: Settings, options: DoctorOptions): readonly JobSecret[] =>
  (settings.currentPasswords ?? []).map((password) => {
    const users = ownersOf(settings, password)
    const overridesStore = options.currentPasswords?.includes(password)
    const isFallback =
      !overridesStore && settings.store !== undefined && settings.users !== undefined
    const stored = settings.alternate
      ? secretsOf({ users: userKeysIn(settings), alternate: true })
      : users
    return {
      form: password.value,
      purpose: { kind: 'current-password', users },
      validate: (secret) => requireTypable(secret, users.join(', ') || 'the user'),
      ...(isFallback && { unlessStored: stored }),
    }
  })

const newPasswordsIn = (settings: Settings): readonly JobSecret[] =>
  (settings.newPasswords ?? []).flatMap((password): JobSecret[] => {
    if (!isSecretForm(password.value)) return []
    const users = ownersOf(settings, password)
    const validate: JobSecret['validate'] = (secret) =>
      requireNewPassword(secret, users.join(', ') || 'the user')
    return [{ form: password.value, purpose: { kind: 'new-password', users }, validate }]
  })
