import { readClusterRef } from '../../clusters/cluster.js'
import { LockstepError } from '../../common/errors.js'
import type { HsmUserRef, UserKey } from '../../common/hsm-user.js'
import { Secret } from '../../common/secret.js'
import type { Schedule } from '../../rotation/due.js'
import type { RotationPorts } from '../../rotation/engine/ports.js'
import { summarize } from '../../rotation/history/summary.js'
import { otherUser, secretsOf, userOf } from '../../rotation/record/alternate.js'
import type { Plan } from '../../rotation/record/plan.js'
import { startRotation, type TargetCheck } from '../../rotation/start.js'
import type { NewPasswordForm, SecretForm } from '../../secrets/secret-form.js'
import type { Store } from '../../store/store.js'
import type { Preview } from '../host.js'
import type { AdminLogins } from '../inputs/admin-store.js'
import {
  fetchCurrentPasswords,
  fetchNewPasswords,
  formsByUser,
  type PasswordForms,
} from '../inputs/passwords.js'
import { requireSameHsms } from '../inputs/saved-plan.js'
import { clustersOf, declaredIn, scheduleOf, userKeysIn } from '../members.js'
import type { Context } from '../services/services.js'
import { requireSettings, type Settings } from '../settings.js'
import type { ForUser } from '../values.js'
import { cleanUp, makeWay } from './leftovers.js'
import { hooksWithoutLost, learnLost, skipLost } from './lost.js'
import {
  plan,
  prepareRotation,
  readClusterWarnings,
  readStoreWarnings,
  requireUsers,
  withPreview,
} from './plan.js'
import {
  askToStart,
  askToTakeOver,
  begin,
  type EndedRun,
  invocationOf,
  type RotationResult,
  type RunOptions,
  readAdmins,
  resultOf,
} from './run.js'

/** What holds for one new rotation. */
export interface RotateOptions extends RunOptions {
  /** What the HSMs have now. Unlike those of the settings, these override the store's. */
  readonly currentPasswords?: readonly ForUser<SecretForm>[] | undefined
  /** Accepts that the rotation can't be rolled back, if the old password isn't known. */
  readonly noRollback?: boolean | undefined
  /** Replaces a rotation in the store that can't be resumed or rolled back. */
  readonly discardPending?: boolean | undefined
  /** A plan that was reviewed. The rotation is refused if the HSMs aren't the same any more. */
  readonly reviewed?: Plan | undefined
}

/** The new passwords of a check whose settings have none. */
export const GENERATE = [{ user: null, value: { kind: 'generate' } }] as const

/** Starts a rotation. A dry run without an admin or a store only plans. */
export const rotate = async (context: Context, options: RotateOptions): Promise<RotationResult> => {
  if (!options.dryRun) return resultOf(await start(context, options))
  const { admins, store, newPasswords = GENERATE } = context.settings
  const settings = { ...context.settings, newPasswords }
  const result =
    admins === undefined || store === undefined
      ? withoutLogins(await plan(context, options))
      : resultOf(await start({ ...context, settings }, options))
  const { preview, summary } = result
  if (preview !== null && summary.problems.length === 0) {
    requireSameHsms(options.reviewed, preview.plan)
  }
  return result
}

const withoutLogins = ({ summary, preview }: RotationResult): RotationResult => ({
  summary,
  preview: preview && { ...preview, warnings: [...preview.warnings, { code: 'PLAN_ONLY' }] },
})

/** Fetches the secrets, finds the clusters, and runs the engine. */
export const start = async (
  context: Context,
  options: RotateOptions,
  scheduled?: Pick<Work, 'store' | 'schedule'>,
): Promise<EndedRun> => {
  const { settings } = context
  const needed = ['source', 'users', 'admins', ...unprompted(context)] as const
  requireSettings(settings, ...needed, 'newPasswords', 'store')
  const forms = chooseForms(settings, options, requireUsers(settings))
  return startWith(context, options, { ...scheduled, forms, repair: false })
}

/** The settings that are needed only if there is no person to ask, and no store to read. */
export const unprompted = ({ host, settings }: Context) =>
  host.askSecret === undefined && settings.adminStore === undefined
    ? (['adminPasswords'] as const)
    : []

/** A new rotation or repair. All that is optional is for an action that does more than one run. */
export interface Work {
  readonly forms: Forms
  readonly repair: boolean
  /** The user is one of the two admins, so no hook runs. */
  readonly ofAdmin?: true
  readonly store?: Store
  /** It's there if a scheduled run has found the family due. */
  readonly schedule?: Schedule
  readonly logins?: AdminLogins | undefined
  /** It runs before the first login, and what it throws stops the run. */
  readonly checkMore?: TargetCheck
  /** It replaces `askToStart`. The run has the locks meanwhile. */
  readonly consent?: (preview: Preview) => Promise<boolean | null>
  /** If it returns true after the consent, the run ends like a dry run. */
  readonly endsAtConsent?: () => boolean
}

/** What a new rotation and a repair both do, once their settings are checked. */
export const startWith = async (
  context: Context,
  options: RotateOptions,
  { forms, repair, ofAdmin, ...work }: Work,
): Promise<EndedRun> => {
  const { settings, host, services } = context
  const { users = [] } = settings
  const secrets = secretsOf(scheduleOf(settings))

  // A sign-in may ask a person for a code, which must not meet another prompt.
  const early = host.askSecret === undefined ? prepareRotation(context, options) : null
  early?.catch(() => undefined)

  // These may prompt, so they run one at a time, in the same order as for a resume.
  const store = work.store ?? (await openForChange(context))
  const skip = skipLost(context, options.skip)
  const skipped = skip.map(readClusterRef).filter((ref) => ref !== null)
  const clusters = [...clustersOf(settings), ...skipped]
  const admins = await readAdmins(
    context,
    { clusters, skip, users: ofAdmin ? null : users },
    work.logins,
  )
  const passwords = await fetchPasswords(context, forms, store)

  if (!options.dryRun) {
    await makeWay(context, store, secrets).catch((error) => {
      const isDamaged = error instanceof LockstepError && error.code === 'RECORD_DAMAGED'
      if (!isDamaged || !options.discardPending) throw error
    })
  }

  // The early search didn't know what is lost.
  const prepared = services.lost.size === 0 ? early : null
  const { found, request, ports } = await (prepared ?? prepareRotation(context, options))
  const facts = { store: store.description, admins: admins.names, ofAdmin }
  const invocation = invocationOf(context, options, found, facts)
  // Only the question needs them, so they are read beside the checks.
  const ofStore = readStoreWarnings(context, () => store, found, passwords.typedPasswords)
  ofStore.catch(() => undefined)
  const readWarnings = async () => [
    ...(await readClusterWarnings(context, found)),
    ...(await ofStore),
  ]
  const confirm: RotationPorts['confirm'] = async (question) => {
    if (question.about === 'takeover')
      return askToTakeOver(context, question.owner, options.confirmed)
    requireSameHsms(options.reviewed, question.plan)
    const preview = { plan: question.plan, invocation, warnings: await readWarnings() }
    return work.consent?.(preview) ?? askToStart(context, preview, options)
  }
  // A repair skips a cluster with a shared address, so it has to know before its first session.
  if (repair) await found.finishSearch().catch(() => undefined)
  const locking = admins.follow(await services.openLocks(found.utility))
  const writing = {
    ...locking,
    hooks: ofAdmin ? {} : hooksWithoutLost(context, services.hooks(store)),
  }
  const state = await startRotation(
    {
      ...request,
      ...passwords,
      repair,
      ofAdmin,
      endsAtConsent: work.endsAtConsent,
      invocation,
      familyClusters: clustersOf(declaredIn(settings)),
      noRollback: consentToNoRollback(context, options),
      discardPending: options.discardPending === true,
      schedule: work.schedule,
    },
    { ...ports, ...admins.ports, ...writing, store, confirm, ...begin(context) },
    (targets) => found.finishSearch().then(() => work.checkMore?.(targets)),
  )
  if (state.finished !== null) await cleanUp(context, store, secrets, summarize(state))
  return withPreview(context, state, invocation, readWarnings)
}

/** Opens the store for a new rotation, and learns which Regions are lost. */
export const openForChange = async (context: Context): Promise<Store> => {
  const { settings, services } = context
  const users = userKeysIn(settings)
  const store = await services.openStore({ users, mayCreate: true, runsEngine: true })
  const [guarded] = await Promise.all([
    services.storeForChange(store, users),
    learnLost(context, store),
  ])
  return guarded
}

/** Consent in advance was given by a person who hadn't seen that a rollback isn't possible. */
const consentToNoRollback = ({ host }: Context, { noRollback, confirmed }: RotateOptions) => {
  if (noRollback === true) return 'accepted'
  return host.confirm !== undefined && confirmed !== true ? 'ask' : 'refused'
}

/** Where the passwords of each user come from. */
interface Forms {
  readonly next: PasswordForms<NewPasswordForm>
  /** These override the store's. */
  readonly current: PasswordForms<SecretForm>
  /** These count only if the store has none, since the first rotation outdates a setting. */
  readonly fallback: PasswordForms<SecretForm>
}

/**
 * Gives each user the sources of its passwords.
 * @throws {LockstepError} `FLAG_MISSING`, `FLAG_TWICE`, `PASSWORD_FOR_OTHER_USER`
 */
export const chooseForms = (
  settings: Settings,
  options: RotateOptions,
  users: readonly HsmUserRef[],
): Forms => {
  const current = formsByUser('current-password', options.currentPasswords, users)
  const fallback = formsByUser('current-password', settings.currentPasswords, users)
  const next = formsByUser('new-password', settings.newPasswords, users)
  const scope = userKeysIn(settings).find((user) => !next.has(user))
  if (scope === undefined) return { next, current, fallback }
  throw new LockstepError({
    code: 'FLAG_MISSING',
    reason: 'for-one',
    setting: 'new-password',
    scope,
  })
}

/** Decides which passwords count, and fetches only those. */
const fetchPasswords = async ({ settings, services }: Context, forms: Forms, store: Store) => {
  const users = userKeysIn(settings)
  const first = users[0] as UserKey
  // Of two alternating users, one has the current password and the other gets the new one.
  const inUse = settings.alternate ? userOf(users, (await store.read(first)).current) : null
  const isStored = async (user: UserKey) =>
    Boolean((await store.read(inUse === null ? user : first)).current?.password)

  const current: PasswordForms<SecretForm> = new Map()
  for (const user of inUse === null ? users : [inUse]) {
    const [given, fallback] = [forms.current.get(user), forms.fallback.get(user)]
    if (given !== undefined) current.set(user, given)
    else if (fallback !== undefined && !(await isStored(user))) current.set(user, fallback)
  }
  const changing = inUse === null ? users : [otherUser(users, inUse)]
  const next = new Map([...forms.next].filter(([user]) => changing.includes(user)))

  const typedPasswords = await fetchCurrentPasswords(current, services)
  const newPasswords = await fetchNewPasswords(next, services)
  for (const [user, password] of newPasswords) {
    if (password instanceof Secret && typedPasswords.get(inUse ?? user)?.equals(password)) {
      throw new LockstepError({ code: 'SAME_PASSWORD', user, isDue: false })
    }
  }
  return { typedPasswords, newPasswords }
}
