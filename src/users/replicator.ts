import { type Approvals, NotApproved, type Subject } from '../approvals/approvals.js'
import { findUser, sameUser, userKey } from '../common/hsm-user.js'
import { type Answer, HsmFailure, type HsmSession } from '../hsm/hsm-client.js'
import { type Target, type TargetId, whereOf } from '../hsm/target.js'
import type { LoginGate } from '../rotation/login-gate.js'
import type { RotationPorts } from '../rotation/ports.js'
import { ProblemError } from '../rotation/problem.js'
import type { UserList } from './list.js'
import type { SyncPlan } from './sync-plan.js'

export interface ReplicatorPorts extends Pick<RotationPorts, 'adminOf'> {
  readonly gate: LoginGate
  readonly approvals: Approvals
}

/** Does what a plan of `users sync` says, as the admin of each cluster. */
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

  /** Checks the quorums, then logs in as the admin, on one target after the other. */
  async preflight(lists: readonly UserList[]): Promise<void> {
    const { approvals, adminOf, gate } = this.ports
    for (const target of this.destinations) {
      const admin = adminOf(target.clusterId).user
      if (sameUser(admin, this.plan.user)) {
        throw new ProblemError({ code: 'USER_NOT_ROTATABLE', user: userKey(admin), reason: 'admin' })
      }
      const needed = (await this.session.quorum(target)).replicate
      const approvers = approvals.approvers(target.clusterId, admin)
      if (needed > 1 && approvers.length < needed) {
        throw new ProblemError({ code: 'QUORUM_REQUIRED', where: whereOf(target), needed, approvers })
      }
      this.#quorums.set(target.id, needed)
    }
    const used = lists.filter(({ target }) => target === this.plan.from || this.destinations.includes(target))
    for (const { target } of used) await gate.checkAdmin(adminOf(target.clusterId).user, target)
    for (const list of used) await this.#logIn(list)
  }

  /** @throws {ProblemError} unless the target answers with success */
  async replicate(target: Target, beforeSend: () => Promise<void>, onAnswer: (answer: Answer) => void): Promise<void> {
    const { session, plan, ports } = this
    const subject = { ...this.#subject(target), operation: 'replicate', user: plan.user } as const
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
    const { user: admin, password } = adminOf(target.clusterId)
    const facts = { where: whereOf(target), admin: admin.name }
    const user = findUser(users, admin)
    if (user === undefined) throw new ProblemError({ code: 'ADMIN_NOT_FOUND', ...facts })
    const signer = user.mfa ? approvals.mfa(this.#subject(target)) : undefined
    if (user.mfa && signer === undefined) throw new ProblemError({ code: 'ADMIN_NEEDS_MFA', ...facts })

    const mfa = signer && { ...signer, isQuorumKey: false }
    const answer = await approved(target, gate.login(this.session, { target, user, password, mfa, isAdmin: true }))
    if (answer.kind === 'done') return
    const reason = answer.kind === 'refused' ? answer.reason : null
    if (reason === 'login-refused') throw new ProblemError({ code: 'ADMIN_LOGIN_FAILED', ...facts, at: null })
    throw new HsmFailure(reason === 'busy' ? 'busy' : 'not-understood', answer.text, facts.where)
  }

  #subject(target: Target): Subject {
    const admin = this.ports.adminOf(target.clusterId).user
    return { operation: 'login', target, user: admin, password: null, admin }
  }
}

const approved = <T>(target: Target, work: Promise<T>): Promise<T> =>
  work.catch((error: unknown) => {
    if (!(error instanceof NotApproved)) throw error
    throw new ProblemError({ code: 'NOT_APPROVED', where: whereOf(target), detail: error.message })
  })
