import { refOf } from '../../clusters/cluster.js'
import { LockstepError } from '../../common/errors.js'
import { type UserKey, userOfKey } from '../../common/hsm-user.js'
import type { RotationId } from '../../common/ids.js'
import { Secret } from '../../common/secret.js'
import { concludeRotation } from '../../rotation/conclude.js'
import type { RotationPorts } from '../../rotation/engine/ports.js'
import type { RotationState } from '../../rotation/history/state.js'
import { readStatus } from '../../rotation/history/status.js'
import { summarize } from '../../rotation/history/summary.js'
import { changingUsers, secretsOf } from '../../rotation/record/alternate.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { type Scope, settleScope } from '../../rotation/record/scope.js'
import { resolveSkips } from '../../rotation/record/skips.js'
import { resumeRotation } from '../../rotation/resume.js'
import { findSwitch, type Switch } from '../../rotation/switch-back.js'
import type { NewPasswordForm } from '../../secrets/secret-form.js'
import type { Store } from '../../store/store.js'
import type { AdminLogins } from '../inputs/admin-store.js'
import { fetchNewPasswords, formsByUser } from '../inputs/passwords.js'
import type { Context } from '../services/services.js'
import type { ForUser } from '../values.js'
import { cleanUp, makeWay } from './leftovers.js'
import { findLead, locate, type RotationChoice } from './locate.js'
import { hooksWithoutLost, skipLost } from './lost.js'
import {
  ask,
  askToTakeOver,
  begin,
  engineOptions,
  invocationOf,
  type RotationResult,
  type RunOptions,
  readAdmins,
} from './run.js'
import { unverifiedNotice } from './status.js'

/** What holds for one rollback. */
export type RollbackOptions = Omit<RunOptions, 'pauseBefore'> & RotationChoice

/** What holds for one resume. */
export interface ResumeOptions extends RunOptions, RotationChoice {
  /** These replace the pending passwords. Those of the settings only serve a user that has none. */
  readonly newPasswords?: readonly ForUser<NewPasswordForm>[] | undefined
}

type Command = 'resume' | 'rollback'

/** Continues a rotation in its direction. The store decides, so it works the same on every host. */
export const resume = (context: Context, options: ResumeOptions): Promise<RotationResult> =>
  continueRotation(context, 'resume', options)

/** Restores the old password, or switches back to the former user. */
export const rollback = (context: Context, options: RollbackOptions): Promise<RotationResult> => {
  // These settings are for the way forward.
  const settings = { ...context.settings, bakeMs: 0, createMissing: false, newPasswords: [] }
  return continueRotation({ ...context, settings }, 'rollback', options)
}

/** Continues a record. A repair whose clusters are all skipped, or cold again, is canceled instead. */
export const continueOrCancel = async (
  { command, repair }: { readonly command: Command; readonly repair: boolean },
  run: (command: Command) => Promise<RotationResult>,
): Promise<RotationResult> => {
  const result = await run(command)
  const isEmpty = result.summary.problems[0]?.code === 'EVERYTHING_SKIPPED'
  return repair && isEmpty ? run('rollback') : result
}

const continueRotation = async (
  context: Context,
  command: Command,
  options: ResumeOptions,
): Promise<RotationResult> => {
  const { services, notify } = context
  const lead = await findLead(context, options)
  const opened = await services.openStore({ ...lead.secrets, mayCreate: false, runsEngine: true })
  const { record, ...rotation } = await locate(context, lead, opened)
  const { scope } = rotation
  const store = await services.storeForChange(opened, rotation.users)
  const takeOver = async (open: Pick<OpenRotation, 'record' | 'reopen'>) => {
    warnOfDroppedHooks(context, lead.journal)
    const state = await takeOverRotation(context, options, { ...open, command, scope, store })
    return { summary: summarize(state), preview: null }
  }
  if (record !== undefined) return takeOver({ record })

  const switched = command === 'rollback' ? await findSwitch(store, rotation, scope) : null
  const { journals, clock } = services
  const isRunning = async (id: RotationId) => (await services.isRunning(id)) === true
  const ports = { journals, clock, store, isRunning }
  if (switched === null) {
    const status = await concludeRotation({ ...rotation, command }, ports)
    const notice = unverifiedNotice(status)
    if (notice !== null) notify(notice)
    const { summary } = status
    const secrets = secretsOf({ ...lead.secrets, users: rotation.users })
    // A refusal must not be followed by "the work is done".
    const isRefused = command === 'rollback' && summary.outcome === 'completed'
    if (!options.dryRun) await cleanUp(context, store, secrets, isRefused ? undefined : summary)
    return { summary, preview: null }
  }
  // A dry run must not open the switch again.
  if (options.dryRun) {
    notify({ code: 'WOULD_SWITCH_BACK', user: switched.record.alternate?.from ?? null })
    return { summary: (await readStatus(rotation, ports)).summary, preview: null }
  }
  await makeWay(context, store, secretsOf(switched.record))
  await services.adopt(switched.record, scope)
  return takeOver(switched)
}

const warnOfDroppedHooks = ({ settings, notify }: Context, journal: RotationState | null): void => {
  const earlier = new Set(journal?.runs.flatMap(({ invocation }) => invocation.hooks))
  const now = { 'before-change': settings.beforeChange, 'after-change': settings.afterChange }
  for (const hook of earlier) if (now[hook] === undefined) notify({ code: 'HOOK_DROPPED', hook })
}

/** A rotation that the services have adopted. */
interface OpenRotation {
  readonly command: Command
  readonly record: PendingRecord
  /** What the operator has named. */
  readonly scope: Scope
  readonly store: Store
  /** For a switch that has ended, this writes its record. */
  readonly reopen?: Switch['reopen']
  /** Whether a scheduler repeats this run. */
  readonly due?: boolean
  /** If its user is one of the two admins: the logins of the other. Then no hook runs. */
  readonly adminLogins?: AdminLogins
}

/** Fetches the secrets, and runs the engine on a rotation that is in the store. */
export const takeOverRotation = async (
  context: Context,
  options: ResumeOptions,
  { command, record, store, reopen, due = false, adminLogins, ...named }: OpenRotation,
): Promise<RotationState> => {
  const { services } = context
  const askAboutScope = () => ask(context, { about: 'scope', record })
  const scope = await settleScope(record, named.scope, services.clock.now(), askAboutScope)
  const request = engineOptions(context, {
    ...options,
    skip: skipLost(context, options.skip, record.clusters),
  })
  // A mistyped value must not leave a switch open.
  if (reopen) resolveSkips(request.skip, record.clusters)

  const wholeClusters = record.skipped.filter(({ hsmId }) => hsmId === null)
  const skip = [...request.skip, ...wholeClusters.map(({ clusterId }) => clusterId)]
  const [reached, client] = await Promise.all([
    services.reachClusters(skip),
    services.openClient(record.utility),
  ])
  const clusters = reached.clusters.map(refOf)
  const users = adminLogins ? null : record.users.map(userOfKey)
  const admins = await readAdmins(context, { clusters, skip, users }, adminLogins)
  const passwords = await fetchPasswords(context, options, record)
  const locks = admins.follow(await services.openLocks(record.utility))
  const facts = { store: store.description, admins: admins.names, ofAdmin: record.ofAdmin }
  const invocation = invocationOf(context, options, reached, facts)
  const confirm: RotationPorts['confirm'] = async (question) =>
    question.about !== 'takeover' || askToTakeOver(context, question.owner, options.confirmed)
  const { inventory } = reached
  const ports = { ...admins.ports, ...locks, client, store, inventory, confirm }

  const { uuid, process, clock } = services
  const stored = (await reopen?.({ uuid, process, clock, client })) ?? record
  const leased = await services.hasLockTable()
  const state = await resumeRotation(
    { ...request, ...passwords, command, record: stored, scope, invocation, leased, due },
    {
      ...ports,
      hooks: adminLogins ? {} : hooksWithoutLost(context, services.hooks(store, scope)),
      ...begin(context),
    },
  )
  if (state.finished !== null && !options.dryRun)
    await cleanUp(context, store, secretsOf(record), summarize(state))
  return state
}

const fetchPasswords = async (
  { settings, services }: Context,
  options: ResumeOptions,
  record: PendingRecord,
) => {
  const changing = changingUsers(record).map(userOfKey)
  const forms = formsByUser('new-password', options.newPasswords, changing)
  const replacements = new Map<UserKey, Secret>()
  for (const [user, password] of await fetchNewPasswords(forms, services)) {
    if (!(password instanceof Secret)) throw new LockstepError({ code: 'CANNOT_REPLACE_PASSWORD' })
    replacements.set(user, password)
  }
  const newPasswordOf = async (user: UserKey): Promise<Secret | null> => {
    const form = formsByUser(
      'new-password',
      settings.newPasswords,
      record.users.map(userOfKey),
    ).get(user)
    const password = form && (await fetchNewPasswords(new Map([[user, form]]), services)).get(user)
    return password instanceof Secret ? password : null
  }
  return { replacements, newPasswordOf }
}
