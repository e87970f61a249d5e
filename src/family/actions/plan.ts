import { isSkipped } from '../../clusters/choose-clusters.js'
import { LockstepError } from '../../common/errors.js'
import { type HsmUserRef, sameUser, type UserKey, userKey } from '../../common/hsm-user.js'
import type { Notice } from '../../common/problems/problem.js'
import type { RotationState } from '../../rotation/history/state.js'
import type { Given } from '../../rotation/passwords/passwords.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import { clustersLeftOut } from '../../rotation/record/scope.js'
import { planRotation, type TargetCheck } from '../../rotation/start.js'
import type { Store } from '../../store/store.js'
import { formatStoreForm } from '../../store/store-form.js'
import type { Preview } from '../host.js'
import { clustersOf, declaredIn, requireClusters, scheduleOf, userKeysIn } from '../members.js'
import type { Context, FoundClusters } from '../services/services.js'
import { DEFAULTS, requireSettings, type Settings } from '../settings.js'
import { isLost, learnLostIfStored, refuseWhileLost, skipLost } from './lost.js'
import {
  begin,
  type EndedRun,
  engineOptions,
  invocationOf,
  type PlanOptions,
  type RotationResult,
  resultOf,
} from './run.js'

/**
 * Finds out what a rotation would do, without a login or a lock.
 * @param checkMore what it throws stops the plan
 */
export const plan = async (
  context: Context,
  options: PlanOptions,
  checkMore?: TargetCheck,
): Promise<RotationResult> => {
  const { settings, services } = context
  requireUsers(settings)
  const failedOver = await learnLostIfStored(context)
  const { found, request, ports } = await prepareRotation(context, options)
  const store = failedOver?.description ?? (settings.store ? formatStoreForm(settings.store) : '')
  const invocation = invocationOf(context, options, found, { store, admins: [] })
  // A plan never logs in, so only its sessions' start can notice a shared address. A search that
  // has failed is reported below.
  await found.finishSearch().catch(() => undefined)
  const state = await planRotation(
    { ...request, invocation },
    { ...ports, ...begin(context) },
    async (targets) => {
      await found.finishSearch()
      await checkMore?.(targets)
    },
  )
  // Other stores have no warnings, and may need a key.
  const hasWarnings = state.plan !== null && settings.store?.kind === 'secretsmanager'
  const open = () => services.openStore({ users: request.users, mayCreate: false })
  const readWarnings = async () => [
    ...(await readClusterWarnings(context, found)),
    ...(hasWarnings ? await readStoreWarnings(context, open, found) : []),
  ]
  return resultOf(await withPreview(context, state, invocation, readWarnings))
}

/**
 * Checks the users and clusters of a new rotation. It calls neither AWS nor an HSM.
 * @throws {LockstepError} `FLAG_MISSING`, `FLAG_TWICE`, `CANNOT_ALTERNATE`, `DUPLICATE_CLUSTER`
 */
export const requireUsers = (settings: Settings): readonly HsmUserRef[] => {
  requireSettings(settings, 'source', 'users')
  const { users, alternate } = settings
  const twice = users.find((user, at) => users.findIndex((other) => sameUser(other, user)) < at)
  if (twice !== undefined) {
    throw new LockstepError({ code: 'FLAG_TWICE', setting: 'user', scope: userKey(twice) })
  }
  const arePair = users.length === 2 && users.every(({ type }) => type === 'CU')
  if (alternate && !arePair) {
    throw new LockstepError({
      code: 'CANNOT_ALTERNATE',
      reason: 'users',
      users: users.map(userKey),
    })
  }
  requireClusters(settings)
  return users
}

/** Finds the clusters in AWS, and returns what a plan and a start both need. */
export const prepareRotation = async (context: Context, options: PlanOptions) => {
  const { settings, services } = context
  const { name = null, alternate = false, rollout = DEFAULTS.rollout } = settings
  if (clustersOf(settings).every((cluster) => isLost(context, cluster))) refuseWhileLost(context)
  const found = await services.findClusters(skipLost(context, options.skip))
  const { clusters, skip, utility, inventory } = found
  if (alternate && utility === 'cmu') {
    throw new LockstepError({ code: 'CANNOT_ALTERNATE', reason: 'cmu' })
  }
  const subjects = { family: name, clusters, users: userKeysIn(settings), alternate, rollout }
  const findOriginsLeftOut = () => found.finishSearch().then(originsIn)
  return {
    found,
    request: { ...engineOptions(context, options), ...subjects, skip, findOriginsLeftOut },
    ports: { inventory, client: await services.openClient(utility) },
  }
}

/** Several clones may have one origin. */
const originsIn = (notices: readonly Notice[]) => {
  const origins = notices.flatMap((notice) =>
    notice.code === 'ORIGIN_NOT_SEEN' && notice.reason !== 'unknown'
      ? [{ ...notice.origin, account: notice.account }]
      : [],
  )
  return [...new Map(origins.map((origin) => [origin.clusterId, origin])).values()]
}

/**
 * Adds the preview, if the run got as far as a plan.
 * @param readWarnings what it throws comes before the run's own problems
 */
export const withPreview = async (
  { host }: Context,
  state: RotationState,
  invocation: Preview['invocation'],
  readWarnings: () => Promise<readonly Notice[]>,
): Promise<EndedRun> => {
  const { plan } = state
  if (plan === null && host.signal?.aborted) return { state, preview: null }
  const warnings = await readWarnings()
  return { state, preview: plan && { plan, invocation, warnings } }
}

/**
 * The warnings about the clusters of a new rotation.
 * @throws {LockstepError} as `finishSearch`
 */
export const readClusterWarnings = async (
  { settings }: Context,
  found: FoundClusters,
): Promise<readonly Notice[]> => {
  const leftOut = clustersLeftOut(found, clustersOf(declaredIn(settings)))
  const behind = leftOut.map((clusterId): Notice => ({ code: 'LEAVES_BEHIND', clusterId }))
  return [...behind, ...(await found.finishSearch())]
}

/** A rotation of many users would have the same warning for each. */
const MAX_STORE_WARNINGS = 4

/** AWS's caching clients and External Secrets keep a password for this long by default. */
const CACHE_MS = 3_600_000

/**
 * Reads what the store warns about. That is nothing if it can't be read: a start reports that, and
 * a plan doesn't depend on it.
 */
export const readStoreWarnings = async (
  context: Context,
  open: () => Promise<Store> | Store,
  { clusters, skip }: FoundClusters,
  typed?: Given['typedPasswords'],
): Promise<readonly Notice[]> => {
  const { settings } = context
  try {
    const store = await open()
    const secrets = secretsOf(scheduleOf(settings))
    // A Region that is skipped may be silent.
    const regions = clusters.filter((one) => !isSkipped(one, skip)).map(({ region }) => region)
    const ofSecrets = (await store.warnings?.(secrets, regions, typed)) ?? []
    const all = [...ofSecrets, ...(await readStandbyWarnings(context, store))]
    const count = all.length - MAX_STORE_WARNINGS
    if (count <= 0) return all
    return [...all.slice(0, MAX_STORE_WARNINGS), { code: 'MORE_STORE_WARNINGS', count }]
  } catch (error) {
    if (error instanceof LockstepError) return []
    throw error
  }
}

const readStandbyWarnings = async (
  { settings, services }: Context,
  store: Store,
): Promise<readonly Notice[]> => {
  const first = userKeysIn(settings)[0] as UserKey
  const { current } = await store.read(first)
  if (current?.standby === undefined) return []
  const { user = first, standby, rotationId, createdAt } = current
  if (!settings.alternate) return [{ code: 'CHANGES_USER_IN_USE', user, standby }]
  const ageMs = services.clock.now().getTime() - Date.parse(createdAt)
  return rotationId === null || ageMs > CACHE_MS ? [] : [{ code: 'RECENT_SWITCH', standby }]
}
