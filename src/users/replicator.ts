import { type Approvals, NotApproved, type Subject } from '../approvals/approvals.js'
import { sameUser, userKey } from '../common/hsm-user.js'
import type { Answer, HsmSession } from '../hsm/hsm-client.js'
import { type Target, type TargetId, whereOf } from '../hsm/target.js'
import { adminLogin, loginResult, requireClear, signerProblems } from '../rotation/admin-login.js'
import type { LoginGate } from '../rotation/login-gate.js'
import type { RotationPorts } from '../rotation/ports.js'
import { ProblemError, stopAt } from '../rotation/problem.js'
import type { UserList } from './list.js'
import type { SyncPlan } from './sync-plan.js'

export interface ReplicatorPorts extends Pick<RotationPorts, 'adminOf'> {
  readonly gate: LoginGate
  readonly approvals: Approvals
}

/** Carries out a plan of `users sync`, as the admin of each cluster. */
export class Replicator {
  readonly destinations: readonly Target[]
  readonly #quorums = new Map<TargetId, number>()

  constructor(
    private readonly session: HsmSession,
    private readonly plan: SyncPlan,
    private readonly ports: ReplicatorPorts,
  ) {
    this.destinations = plan.to.filter(({ obstacle }) => obstacle === null).map(({ target }) => target)
  }

  /** Checks the signers, then logs in as the admin, on one target after the other. */
  async preflight(lists: readonly UserList[]): Promise<void> {
    const { approvals, adminOf, gate } = this.ports
    for (const target of this.destinations) {
      const admin = adminOf(target.clusterId).user
      if (sameUser(admin, this.plan.user)) {
        throw new ProblemError({ code: 'USER_NOT_ROTATABLE', user: userKey(admin), reason: 'admin' })
      }
      this.#quorums.set(target.id, (await this.session.quorum(target)).replicate)
    }
    const used = lists.filter(({ target }) => target === this.plan.from || this.destinations.includes(target))
    const missingSigners = ({ target, users }: UserList) =>
      signerProblems(approvals, adminOf(target.clusterId).user, target, users, this.#quorums.get(target.id) ?? 0)
    stopAt(used.flatMap(missingSigners))
    for (const { target } of used) await gate.checkAdmin(adminOf(target.clusterId).user, target)
    for (const list of used) await this.#logIn(list)
  }

  /** @throws {ProblemError} unless the target answers with success */
  async replicate(target: Target, beforeSend: () => Promise<void>, onAnswer: (answer: Answer) => void): Promise<void> {
    const { session, plan, ports } = this
    const admin = ports.adminOf(target.clusterId).user
    const subject: Subject = { operation: 'replicate', target, user: plan.user, password: null, admin }
    const write = ports.approvals.withQuorum(session, subject, this.#quorums.get(target.id) ?? 0, async (approval) => {
      const answer = await session.replicate(plan.from, target, plan.user, { beforeSend, approval })
      onAnswer(answer)
      return answer
    })
    const answer = await approved(target, write)
    if (answer.kind === 'done') return
    const facts = { user: userKey(plan.user), where: whereOf(target) }
    const isLoggedIn = answer.kind === 'refused' && answer.reason === 'user-logged-in'
    throw new ProblemError(
      isLoggedIn ? { code: 'USER_LOGGED_IN', ...facts } : { code: 'CHANGE_FAILED', ...facts, detail: answer.text },
    )
  }

  async #logIn({ target, users }: UserList): Promise<void> {
    const { approvals, adminOf, gate } = this.ports
    const admin = adminOf(target.clusterId)
    const answer = await approved(target, gate.login(this.session, adminLogin(approvals, admin, target, users)))
    if (loginResult(answer, target) === 'refused') {
      throw new ProblemError({ code: 'ADMIN_LOGIN_FAILED', where: whereOf(target), admin: admin.user.name, at: null })
    }
    requireClear(answer, target)
  }
}

const approved = <T>(target: Target, work: Promise<T>): Promise<T> =>
  work.catch((error: unknown) => {
    if (!(error instanceof NotApproved)) throw error
    throw new ProblemError({ code: 'NOT_APPROVED', where: whereOf(target), detail: error.message })
  })
