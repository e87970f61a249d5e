import { type Approvals, NotApproved, type Subject } from '../approvals/approvals.js'
import { LockstepError, stopAt } from '../common/errors.js'
import { sameUser, type UserKey, userKey } from '../common/hsm-user.js'
import type { ClusterId } from '../common/ids.js'
import type { Notify } from '../common/problems/problem.js'
import { type Answer, HsmFailure, type HsmSession, type WriteOptions } from '../hsm/hsm-client.js'
import { problemOfFailure } from '../hsm/session-pool.js'
import { hasSeveralHsms, type Target, type TargetId, whereOf } from '../hsm/target.js'
import type { WriteCommand } from '../hsm/write-command.js'
import type { LoginGate } from '../locks/failed-logins/login-gate.js'
import type { RotationPorts } from '../rotation/engine/ports.js'
import { readRotations } from '../rotation/history/history.js'
import type { Journals } from '../rotation/journal/journal.js'
import { firstUserOf, type PendingRecord } from '../rotation/record/pending-record.js'
import { findOpenRecords } from '../rotation/record/record-store.js'
import {
  adminLogin,
  loginResult,
  requireClear,
  signerProblems,
} from '../rotation/steps/admin-login.js'
import type { Store } from '../store/store.js'
import { readUserLists, type UserList } from './list.js'
import { planSync, type SyncChoice, type SyncPlan } from './sync-plan.js'

export interface SyncPorts
  extends Pick<RotationPorts, 'adminOf' | 'client' | 'clock' | 'locks' | 'signal'> {
  readonly gate: LoginGate
  readonly approvals: Approvals
  /** Throws if a rotation is open on one of the clusters. */
  refuseOpenRotation(clusterIds: readonly ClusterId[]): Promise<void>
  /** Returns null if there is no terminal to ask on. */
  confirm(plan: SyncPlan): Promise<boolean | null>
}

export interface SyncOutcome {
  readonly plan: SyncPlan
  /** The targets that aren't in it are unchanged. */
  readonly written: ReadonlyMap<TargetId, 'replicated' | 'unknown'>
  /** Each of these was sent at least once. */
  readonly commands: ReadonlySet<WriteCommand>
  /** What stopped it after the first write. */
  readonly error: LockstepError | null
}

/**
 * Replicates one user, with whatever password it has, to the destinations without an obstacle.
 * Stops at the first failure.
 * @throws {LockstepError} only if nothing was changed
 */
export const syncUser = async (
  choice: SyncChoice,
  dryRun: boolean,
  ports: SyncPorts,
): Promise<SyncOutcome> => {
  const { client, clock, signal } = ports
  const targets = chosenTargets(choice)
  const clusterIds = [...new Set(targets.map(({ clusterId }) => clusterId))]
  const written = new Map<TargetId, 'replicated' | 'unknown'>()
  const commands = new Set<WriteCommand>()
  const lock = dryRun ? null : await ports.locks.acquire(clusterIds, null)
  let session: HsmSession | undefined
  let plan: SyncPlan | undefined
  let lastArrivalAt = 0
  try {
    await ports.refuseOpenRotation(clusterIds)
    session = await client.open(targets, signal)
    const lists = await readUserLists(session, targets)
    plan = planSync(client.utility, choice, lists)
    const replicator = new Replicator(session, plan, ports)
    if (replicator.destinations.length > 0) await replicator.preflight(lists)
    if (lock === null || replicator.destinations.length === 0)
      return { plan, written, commands, error: null }

    await confirmPlan(plan, choice, session, ports)
    for (const target of replicator.destinations) {
      const beforeSend = async (command: WriteCommand) => {
        if (signal.aborted) throw new LockstepError({ code: 'INTERRUPTED' })
        await lock.assertHeld()
        written.set(target.id, 'unknown')
        commands.add(command)
        lastArrivalAt = clock.now().getTime() + client.responseTimeoutMs
      }
      await replicator.replicate(target, beforeSend, ({ kind }) => {
        // The refusal may be that of one HSM, while the others took the write.
        if (kind === 'refused' && !hasSeveralHsms(target)) written.delete(target.id)
        if (kind !== 'unknown') lastArrivalAt = 0
      })
      written.set(target.id, 'replicated')
    }
    return { plan, written, commands, error: null }
  } catch (thrown) {
    const error = thrown instanceof HsmFailure ? errorOfFailure(thrown, signal) : thrown
    const isExpected = error instanceof LockstepError
    if (plan === undefined || written.size === 0 || !isExpected) throw error
    return { plan, written, commands, error }
  } finally {
    await session?.close()
    // A syncUser without an answer may still arrive, and would overwrite what the next run sets.
    const leftMs = lastArrivalAt - clock.now().getTime()
    if (client.utility === 'cmu' && leftMs > 0) await clock.wait(leftMs, signal)
    await lock?.release()
  }
}

const chosenTargets = ({ origins, destinations }: SyncChoice): readonly Target[] => [
  ...new Set([...origins, ...destinations]),
]

/** Asks, and then makes sure that the plan is still right, because the answer may take hours. */
const confirmPlan = async (
  plan: SyncPlan,
  choice: SyncChoice,
  session: HsmSession,
  ports: SyncPorts,
): Promise<void> => {
  const answer = await ports.confirm(plan)
  if (!answer)
    throw new LockstepError({ code: answer === null ? 'CONFIRMATION_REQUIRED' : 'DECLINED' })
  const now = planSync(
    ports.client.utility,
    choice,
    await readUserLists(session, chosenTargets(choice)),
  )
  if (fingerprintOf(now) !== fingerprintOf(plan)) throw new LockstepError({ code: 'USERS_CHANGED' })
}

const errorOfFailure = (failure: HsmFailure, signal: AbortSignal): LockstepError =>
  new LockstepError(signal.aborted ? { code: 'INTERRUPTED' } : problemOfFailure(failure))

const fingerprintOf = ({ user, from, to }: SyncPlan): string =>
  JSON.stringify([user.userId, from.id, to.map(({ exists, obstacle }) => [exists, obstacle])])

interface Sources {
  /** Without it, only this host's journals are read. */
  readonly store: Store | null
  /** Whose secrets to read, besides those that the store lists. */
  readonly users: readonly UserKey[]
  readonly journals: Journals
  readonly notify: Notify
}

/**
 * A replicated user could bring back a password that an open rotation has already replaced.
 * @throws {LockstepError} `ROTATION_IN_PROGRESS`
 */
export const refuseOpenRotation = async (
  clusterIds: readonly ClusterId[],
  sources: Sources,
): Promise<void> => {
  const { store, users } = sources
  const records =
    store === null
      ? await openInJournals(sources)
      : await findOpenRecords(store, [...users, ...(await store.users())])
  const open = records.find(({ clusters }) =>
    clusters.some(({ clusterId }) => clusterIds.includes(clusterId)),
  )
  if (open === undefined) return
  throw new LockstepError({
    code: 'ROTATION_IN_PROGRESS',
    rotationId: open.rotationId,
    user: firstUserOf(open),
  })
}

const openInJournals = async ({ journals, notify }: Sources): Promise<readonly PendingRecord[]> =>
  (await readRotations(journals, notify))
    .filter(({ begun, finished, record }) => begun && !finished && !record.ofAdmin)
    .map(({ record }) => record)

/** Runs a plan of `users sync`, as the admin of each cluster. */
class Replicator {
  readonly destinations: readonly Target[]
  readonly #quorums = new Map<TargetId, number>()

  constructor(
    private readonly session: HsmSession,
    private readonly plan: SyncPlan,
    private readonly ports: SyncPorts,
  ) {
    this.destinations = plan.to
      .filter(({ obstacle }) => obstacle === null)
      .map(({ target }) => target)
  }

  /** Checks the signers, then logs in as the admin, on one target after the other. */
  async preflight(lists: readonly UserList[]): Promise<void> {
    const { approvals, adminOf, gate } = this.ports
    for (const target of this.destinations) {
      const admin = adminOf(target.clusterId).user
      if (sameUser(admin, this.plan.user)) {
        throw new LockstepError({
          code: 'USER_NOT_ROTATABLE',
          user: userKey(admin),
          reason: 'admin',
        })
      }
      this.#quorums.set(target.id, (await this.session.quorum(target)).replicate)
    }
    const used = lists.filter(
      ({ target }) => target === this.plan.from || this.destinations.includes(target),
    )
    const missingSigners = ({ target, users }: UserList) =>
      signerProblems(
        approvals,
        adminOf(target.clusterId).user,
        target,
        users,
        this.#quorums.get(target.id) ?? 0,
      )
    stopAt(used.flatMap(missingSigners))
    for (const { target } of used) await gate.checkAdmin(adminOf(target.clusterId).user, target)
    for (const list of used) await this.#logIn(list)
  }

  /** @throws {LockstepError} unless the target answers with success */
  async replicate(
    target: Target,
    beforeSend: WriteOptions['beforeSend'],
    onAnswer: (answer: Answer) => void,
  ): Promise<void> {
    const { session, plan, ports } = this
    const admin = ports.adminOf(target.clusterId).user
    const subject: Subject = {
      operation: 'replicate',
      target,
      user: plan.user,
      password: null,
      admin,
    }
    const write = ports.approvals.withQuorum(
      session,
      subject,
      this.#quorums.get(target.id) ?? 0,
      async (approval) => {
        const answer = await session.replicate(plan.from, target, plan.user, {
          beforeSend,
          approval,
        })
        onAnswer(answer)
        return answer
      },
    )
    const answer = await approved(target, write)
    if (answer.kind === 'done') return
    const facts = { user: userKey(plan.user), where: whereOf(target) }
    const isLoggedIn = answer.kind === 'refused' && answer.reason === 'user-logged-in'
    throw new LockstepError(
      isLoggedIn
        ? { code: 'USER_LOGGED_IN', ...facts }
        : { code: 'CHANGE_FAILED', ...facts, detail: answer.text },
    )
  }

  async #logIn({ target, users }: UserList): Promise<void> {
    const { approvals, adminOf, gate } = this.ports
    const admin = adminOf(target.clusterId)
    const answer = await approved(
      target,
      gate.login(this.session, adminLogin(approvals, admin, target, users)),
    )
    if (loginResult(answer, target) === 'refused') {
      throw new LockstepError({
        code: 'ADMIN_LOGIN_FAILED',
        where: whereOf(target),
        admin: admin.user.name,
        at: null,
      })
    }
    requireClear(answer, target)
  }
}

const approved = <T>(target: Target, work: Promise<T>): Promise<T> =>
  work.catch((error: unknown) => {
    if (!(error instanceof NotApproved)) throw error
    throw new LockstepError({ code: 'NOT_APPROVED', where: whereOf(target), detail: error.message })
  })
