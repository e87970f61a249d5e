import { LockstepError } from '../../common/errors.js'
import { type UserKey, userOfKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import type { Secret } from '../../common/secret.js'
import {
  candidatesOn,
  certainOn,
  currentOf,
  isBehindOn,
  isNewTo,
  otherAdmin,
  type StoredAdmin,
} from '../../rotation/admins/stored-admins.js'
import type { KeptRows } from '../../rotation/record/behind.js'
import { clusterIdsOf } from '../../rotation/record/pending-record.js'
import type { Plan } from '../../rotation/record/plan.js'
import { hasSkips, lastSetAt } from '../../rotation/record/skips.js'
import { isPossiblePassword } from '../../secrets/password.js'
import { prepareRepair, type RepairOptions, type RepairUsers } from '../actions/repair.js'
import { openForChange } from '../actions/rotate.js'
import { askToStart, fetchConfiguredAdmins, type RotationResult } from '../actions/run.js'
import type { AdminChange, Preview } from '../host.js'
import { type AdminLogins, AdminStore } from '../inputs/admin-store.js'
import { clusterIdsIn, clustersOf } from '../members.js'
import type { Context } from '../services/services.js'
import {
  asPaused,
  changeAdmin,
  changeAdminState,
  continueAdmin,
  isTurnOver,
  openIn,
  requireUnchanged,
} from './admin-runs.js'

/** Makes every running cluster accept the store's current passwords, the admins' first. */
export const repair = async (context: Context, options: RepairOptions): Promise<RotationResult> => {
  const repairUsers = prepareRepair(context, options)
  const admins = await AdminStore.find(context)
  if (admins === null) return repairUsers(options)
  const store = await openForChange(context)
  return new RepairWithAdmins(context, options, admins).run((chosen, work) =>
    repairUsers(chosen, { ...work, store }),
  )
}

/**
 * A repair in a family whose admins are in their store. The users' checks come first, because they
 * find the running clusters and try the admin's login. If one of those is behind for the admins,
 * that run ends with its question, and the users get another after the admins.
 */
class RepairWithAdmins {
  /** The first admin's password on clusters for which it doesn't come from the store. */
  readonly #unrecorded = new Map<ClusterId, Secret>()
  /** The clusters on which only the second admin may be able to log in. */
  readonly #shutOut = new Set<ClusterId>()
  /** Most repairs change no admin, and need no permission to. */
  #isWritable = false

  constructor(
    private readonly context: Context,
    private readonly options: RepairOptions,
    private stored: AdminStore,
  ) {}

  /** Returns the result of the users' repair, or of the run that has stopped before it. */
  async run(repairUsers: RepairUsers): Promise<RotationResult> {
    const { context, options } = this
    const unfinished = await this.#continueOpen()
    if (unfinished !== null) return unfinished
    // A recovery ends that rotation itself, or its check reports it.
    if (this.#hasBlockingRecord && context.recovery === undefined)
      context.notify({ code: 'ADMINS_NOT_REPAIRED', needsFailback: context.services.lost.size > 0 })
    await this.#findUnrecorded()

    let changes: readonly AdminChange[] = []
    const consent = async (preview: Preview) => {
      changes = this.#changesFor(preview.plan)
      const answer = await askToStart(context, { ...preview, admins: changes }, options)
      if (answer === true) await this.#record(runningIn(preview.plan))
      return answer
    }
    const endsAtConsent = () => changes.length > 0
    const runChecks = () => repairUsers(options, { logins: this.#logins(), consent, endsAtConsent })
    let checked = await runChecks()
    while (this.#turnToSecond(checked)) checked = await runChecks()
    const { summary, preview } = checked
    if (summary.outcome !== 'planned' || preview === null) return this.#explainRefusal(checked)
    if (options.dryRun)
      return { summary, preview: { ...preview, admins: this.#changesFor(preview.plan) } }

    for (const change of changes) {
      const stopped = await this.#repairAdmin(change)
      if (stopped !== null) return stopped
      if (change.user === this.stored.admins[0].user)
        for (const clusterId of change.clusterIds) this.#shutOut.delete(clusterId)
    }
    context.notify({ code: 'ADMINS_REPAIRED' })
    const work = { logins: this.#logins(), consent: async () => true }
    const result = await repairUsers({ ...options, retry: false }, work)
    return { ...result, preview: { ...preview, admins: changes } }
  }

  /** Whether an admin has a record that no repair can end. */
  get #hasBlockingRecord(): boolean {
    const kinds = ['rotation', 'unusable'] as const
    return kinds.some((kind) => openIn(this.context, this.stored, kind).length > 0)
  }

  get #adminOptions(): RepairOptions {
    return { ...this.options, discardPending: false }
  }

  async #openForWriting(): Promise<void> {
    if (this.#isWritable) return
    this.stored = await AdminStore.open(this.context, { mayCreate: false, runsEngine: true })
    this.#isWritable = true
  }

  /** Returns null once no repair of an admin is open. */
  async #continueOpen(): Promise<RotationResult | null> {
    if (this.options.dryRun || openIn(this.context, this.stored, 'repair').length === 0) return null
    await this.#openForWriting()
    for (const admin of openIn(this.context, this.stored, 'repair')) {
      const result = await continueAdmin(this.context, this.stored, this.#adminOptions, admin)
      if (!(await isTurnOver(this.stored, result))) return asPaused(result)
    }
    return null
  }

  /** A cluster that is new to the store gets one try with the current password. */
  async #findUnrecorded(): Promise<void> {
    const { context, stored } = this
    const [first] = stored.admins
    const all = clustersOf(context.settings)
    const adminPasswords =
      this.options.adminPasswords?.filter(({ cluster }) => cluster !== null) ?? []
    // Otherwise a flag that is left in a script would cost a failed login.
    const used = all
      .filter(({ clusterId }) => this.options.retry || !stored.loginOn(clusterId))
      .filter((one) => adminPasswords.some(({ cluster }) => cluster?.clusterId === one.clusterId))
    const settings = { ...context.settings, adminPasswords }
    const { adminOf } = await fetchConfiguredAdmins({ ...context, settings }, { used, all })
    for (const cluster of all) {
      const { clusterId } = cluster
      const hasLogin = stored.loginOn(clusterId) !== null
      const guess = !hasLogin && isNewTo(first, clusterId) ? currentOf(first) : null
      const password = used.includes(cluster) ? adminOf(clusterId).password : guess
      if (password === null || !isPossiblePassword(password)) continue
      // The same command may be run again, after an earlier one has recorded the password.
      const isRecorded = candidatesOn(first, clusterId).some((known) => known?.equals(password))
      if (!hasLogin || !isRecorded) this.#unrecorded.set(clusterId, password)
    }
  }

  /**
   * Anyone who reaches an HSM can lock the first admin, and that must not stop a failover.
   * @returns whether the second admin takes its place on more clusters
   */
  #turnToSecond({ summary }: RotationResult): boolean {
    const [first, second] = this.stored.admins
    const found = summary.problems
      .flatMap((problem) => shutOutBy(problem, this.options) ?? [])
      .filter((id) => !this.#shutOut.has(id) && !this.#unrecorded.has(id))
      .filter((id) => certainOn(first, id) !== null && certainOn(second, id) !== null)
    if (summary.outcome !== 'refused' || first.open !== null || found.length === 0) return false
    const clusterIds = [...new Set(found)]
    for (const clusterId of clusterIds) this.#shutOut.add(clusterId)
    this.context.notify({
      code: 'TRYING_SECOND_ADMIN',
      user: first.user,
      by: second.user,
      clusterIds,
    })
    return true
  }

  #logins(): AdminLogins {
    const { user } = this.stored.admins[0]
    const { names, follow } = this.stored.logins(
      clusterIdsIn(this.context.settings).filter((id) => !this.#shutOut.has(id)),
    )
    return {
      names: [...new Set([...names, ...this.stored.logins([...this.#shutOut], user).names])],
      follow,
      adminOf: (clusterId) => {
        const password = this.#unrecorded.get(clusterId)
        const login = password
          ? { user: userOfKey(user), password }
          : this.stored.loginOn(clusterId, this.#shutOut.has(clusterId) ? user : undefined)
        if (login !== null) return login
        const facts = { user, clusterId, wasRefused: false, backupAt: null }
        throw new LockstepError({ code: 'ADMIN_PASSWORD_NEEDED', ...facts })
      },
    }
  }

  /** On each cluster, the admin that can log in sets the other one, and is then set through it. */
  #changesFor(plan: Plan): readonly AdminChange[] {
    const { admins } = this.stored
    const [first, second] = admins
    if (this.#hasBlockingRecord || currentOf(second) === null) return []
    const hasFirst = (id: ClusterId) =>
      !this.#shutOut.has(id) && (this.#unrecorded.has(id) || certainOn(first, id) !== null)
    const needsChange = (admin: StoredAdmin, id: ClusterId) =>
      this.#unrecorded.has(id) ||
      isBehindOn(admin, id) ||
      (admin === first && this.#shutOut.has(id))
    const changeOf = (admin: StoredAdmin, among: readonly ClusterId[]) => ({
      user: admin.user,
      by: otherAdmin(admins, admin.user).user,
      clusterIds: among.filter((id) => needsChange(admin, id)),
    })
    const running = runningIn(plan)
    return [
      changeOf(second, running.filter(hasFirst)),
      changeOf(first, running),
      changeOf(
        second,
        running.filter((id) => !hasFirst(id)),
      ),
    ].filter(({ clusterIds }) => clusterIds.length > 0)
  }

  /** Stores the passwords that these clusters have just accepted, so that any host can continue. */
  async #record(running: readonly ClusterId[]): Promise<void> {
    const accepted = [...this.#unrecorded].filter(([clusterId]) => running.includes(clusterId))
    const { admins } = this.stored
    const [first, second] = admins
    // The first admin's open rotation depends on what the store says about the second.
    if (accepted.length === 0 || first.open !== null) return
    await this.#openForWriting()
    await requireUnchanged(this.stored, admins)
    const changeRows = (user: UserKey, change: (rows: KeptRows) => void) =>
      changeAdminState(this.context, this.stored, user, { change })
    await changeRows(second.user, (rows) => {
      for (const [clusterId] of accepted) rows.keep(clusterId, second.user, [], { last: [null] })
    })
    await changeRows(first.user, (rows) => {
      for (const [clusterId, password] of accepted) {
        rows.forget(clusterId, first.user)
        rows.keep(clusterId, first.user, [password])
      }
    })
    await this.stored.refresh()
    for (const [clusterId] of accepted) this.#unrecorded.delete(clusterId)
  }

  /** Returns null unless it has stopped. */
  async #repairAdmin({ user, clusterIds }: AdminChange): Promise<RotationResult | null> {
    await this.#openForWriting()
    const { context, stored, options } = this
    if (stored.admins.some(({ open }) => open !== null))
      throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
    const others = clusterIdsIn(context.settings).filter((id) => !clusterIds.includes(id))
    // It skips only whole clusters, and doesn't know the HSMs of those.
    const skip = [...(options.skip ?? []).filter((value) => !value.startsWith('hsm-')), ...others]
    const own = { ...this.#adminOptions, skip }
    const result = await changeAdmin(context, stored, own, { user, repair: true })
    const isWhole = clusterIds.every((id) => !hasSkips(result.summary.skipped, id))
    return (await isTurnOver(stored, result)) && isWhole ? null : asPaused(result)
  }

  /** A cluster that refuses the stored password most likely comes from an older backup. */
  async #explainRefusal({ summary, preview }: RotationResult): Promise<RotationResult> {
    const [refusal] = summary.problems
    if (summary.outcome !== 'refused' || refusal?.code !== 'ADMIN_LOGIN_FAILED')
      return { summary, preview }
    const { clusterId } = refusal.where
    const [first] = this.stored.admins
    // Once lockstep has set the admin there, the cluster's first backup says nothing.
    const wasSet = lastSetAt(first.ending, clusterId) !== undefined
    const survey = wasSet ? null : await this.context.services.survey().catch(() => null)
    const backupAt =
      survey?.clusters.find((one) => one.clusterId === clusterId)?.restoredFrom ?? null
    const facts = { user: first.user, clusterId, wasRefused: true, backupAt }
    const problem: Problem = { code: 'ADMIN_PASSWORD_NEEDED', ...facts }
    return { summary: { ...summary, problems: [problem] }, preview }
  }
}

/** An admin is changed only on whole clusters. */
const runningIn = (plan: Plan): readonly ClusterId[] =>
  clusterIdsOf(plan).filter((clusterId) => !hasSkips(plan.skipped, clusterId))

/** A rejected password more likely means an older backup, where the other admin's would fail too. */
const shutOutBy = (problem: Problem, { retry }: RepairOptions): ClusterId | null => {
  switch (problem.code) {
    case 'ADMIN_NOT_FOUND':
      return problem.where.clusterId
    case 'USER_LOCKED':
    case 'LOCKOUT_RISK':
      return problem.isAdmin ? problem.where.clusterId : null
    case 'ADMIN_LOGIN_FAILED':
      return retry ? problem.where.clusterId : null
    default:
      return null
  }
}

/**
 * Runs an action, and again as the second admin if the first can't log in. It's for an open
 * rotation, which has to end before a repair can mend that admin.
 */
export const asEitherAdmin = async (
  context: Context,
  options: RepairOptions,
  action: (context: Context) => Promise<RotationResult>,
): Promise<RotationResult> => {
  const result = await action(context)
  const clusterIds = [
    ...new Set(result.summary.problems.flatMap((problem) => shutOutBy(problem, options) ?? [])),
  ]
  const stored = clusterIds.length === 0 ? null : await AdminStore.find(context)
  if (stored === null) return result
  const [first, second] = stored.admins
  const hasBoth = (id: ClusterId) =>
    stored.admins.every((admin) => !admin.open && certainOn(admin, id) !== null)
  if (!clusterIds.every(hasBoth)) return result

  context.notify({ code: 'TRYING_SECOND_ADMIN', user: first.user, by: second.user, clusterIds })
  const swapped = {
    admins: [{ cluster: null, value: userOfKey(second.user) }],
    secondAdmin: userOfKey(first.user),
  }
  return action({ ...context, settings: { ...context.settings, ...swapped } })
}
