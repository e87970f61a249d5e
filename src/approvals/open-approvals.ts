import type { Clock } from '../common/clock.js'
import { LockstepError } from '../common/errors.js'
import { type HsmUserRef, sameName, userKey } from '../common/hsm-user.js'
import type { ClusterId } from '../common/ids.js'
import type { NotApprovedProblem } from '../common/problems/approvals.js'
import type { Describe } from '../common/recorded-problems.js'
import type { Answer, ApprovalToken, HsmSession, UnsignedToken } from '../hsm/hsm-client.js'
import { whereOf } from '../hsm/target.js'
import { type Approvals, NotApproved, type OpenApprovals, type Subject } from './approvals.js'
import { collectSignatures, type Signatures } from './collect-signatures.js'
import type { Approver } from './signers.js'

/** Who signs what. */
interface Signers {
  /** In the order in which they are asked. */
  readonly approvers: (clusterId: ClusterId) => readonly Approver[]
  /** The owner of the MFA key of an admin or a rotated user. */
  readonly mfa: (clusterId: ClusterId, user: HsmUserRef) => Approver | undefined
  /** The limit for each approval or MFA signature. */
  readonly waitMs: number
  readonly allowSelfApproval: boolean
}

/** A token can expire between signing and use, or an HSM can join after it was generated. */
const MAX_ATTEMPTS = 3

/** A token that expires this soon isn't used again. */
const MARGIN_MS = 5_000

interface Approval {
  readonly token: ApprovalToken
  /** What it was signed for, as JSON. */
  readonly subject: string
  readonly signedBy: readonly string[]
  /** Milliseconds since 1970. */
  readonly expiresAt: number
}

export const openApprovals =
  (signers: Signers, clock: Clock): OpenApprovals =>
  (run) =>
    new RunApprovals(signers, clock, run)

class RunApprovals implements Approvals {
  readonly #unused = new WeakMap<HsmSession, Approval>()
  #requests = 0

  constructor(
    private readonly signers: Signers,
    private readonly clock: Clock,
    private readonly run: Parameters<OpenApprovals>[0],
  ) {}

  approvers(clusterId: ClusterId, admin: HsmUserRef): readonly string[] {
    return this.#approvers(clusterId, admin).map(({ name }) => name)
  }

  hasMfaSigner(clusterId: ClusterId, user: HsmUserRef): boolean {
    return this.signers.mfa(clusterId, user) !== undefined
  }

  mfa(subject: Subject): ReturnType<Approvals['mfa']> {
    const owner = this.signers.mfa(subject.target.clusterId, subject.user)
    if (owner === undefined) return undefined
    const sign = async (token: UnsignedToken) => {
      const signed = await this.#request(
        'mfa',
        subject,
        token,
        [owner],
        1,
        this.#now() + this.signers.waitMs,
      )
      const signatures = signed?.get(owner.name)
      if (signatures !== undefined) return signatures
      const { waitMs } = this.signers
      throw this.#notApproved({ ...on(subject), reason: 'mfa-late', name: owner.name, waitMs })
    }
    return { publicKey: owner.publicKey, sign }
  }

  withQuorum: Approvals['withQuorum'] = async (session, subject, knownQuorum, write) => {
    let needed = knownQuorum
    for (let attempt = 1; ; attempt += 1) {
      const approval = needed < 2 ? null : await this.#approval(session, subject, needed)
      const answer = await write(approval?.token)
      if (answer.kind !== 'refused') return answer
      if (approval !== null) this.#noteRefusal(session, subject, approval, answer)
      if (answer.reason !== 'quorum' || attempt === MAX_ATTEMPTS) return answer
      needed = (await session.quorum(subject.target))[quorumOf(subject)]
      if (needed < 2) return answer
    }
  }

  /** An approval can be used again if the write was refused for another reason than its quorum. */
  #noteRefusal(
    session: HsmSession,
    subject: Subject,
    approval: Approval,
    { reason, text }: Extract<Answer, { kind: 'refused' }>,
  ): void {
    if (reason !== 'quorum') this.#unused.set(session, approval)
    else if (/signature/i.test(text)) throw this.#rejected(subject, approval.signedBy, text)
  }

  /** Null if the utility takes no approval for this operation. */
  async #approval(session: HsmSession, subject: Subject, needed: number): Promise<Approval | null> {
    const { target, admin } = subject
    const unused = this.#unused.get(session)
    this.#unused.delete(session)
    if (unused?.subject === JSON.stringify(subject) && unused.expiresAt > this.#now() + MARGIN_MS)
      return unused
    const approvers = this.#approvers(target.clusterId, admin)
    if (approvers.length < needed) {
      const named = approvers.length
      throw this.#notApproved({ ...on(subject), reason: 'too-few', needed, named })
    }
    const deadline = this.#now() + this.signers.waitMs
    do {
      const token = await session.requestApproval(target, quorumOf(subject), admin)
      if (token === null) return null
      const expiresAt = this.#now() + token.leftMs
      const signed = await this.#request(
        'quorum',
        subject,
        token,
        approvers,
        needed,
        Math.min(expiresAt, deadline),
      )
      if (signed === null) continue
      const signatures = [...signed].flatMap(([name, all]) =>
        all.map((signature) => ({ name, signature })),
      )
      const answer = await session.approve(target, token, signatures)
      const signedBy = [...signed.keys()]
      if (answer.kind !== 'done') throw this.#rejected(subject, signedBy, answer.text)
      return { token, subject: JSON.stringify(subject), signedBy, expiresAt }
    } while (this.#now() < deadline)
    const { waitMs } = this.signers
    throw this.#notApproved({ ...on(subject), reason: 'approvals-late', needed, waitMs })
  }

  #request(
    kind: 'quorum' | 'mfa',
    { operation, target, user, password, admin }: Subject,
    token: UnsignedToken,
    approvers: readonly Approver[],
    needed: number,
    expiresAt: number,
  ): Promise<Signatures | null> {
    const { rotationId, signal, onEvent } = this.run
    this.#requests += 1
    const request = {
      number: this.#requests,
      rotationId,
      kind,
      operation,
      user: userKey(user),
      password,
      ...whereOf(target),
      requester: operation === 'login' ? user.name : admin.name,
      signers: approvers.map(({ name }) => name),
      needed,
      digests: token.digests.map(({ hsmId, digest }) => ({
        hsmId,
        sha256: Buffer.from(digest).toString('hex'),
      })),
      expiresAt: new Date(expiresAt).toISOString(),
    }
    return collectSignatures({
      request,
      token: token.file,
      approvers,
      clock: this.clock,
      signal,
      onEvent,
      describe: this.#describe,
    })
  }

  #approvers(clusterId: ClusterId, admin: HsmUserRef): readonly Approver[] {
    const { approvers, allowSelfApproval } = this.signers
    return approvers(clusterId).filter(
      ({ name }) => allowSelfApproval || !sameName(name, admin.name),
    )
  }

  #rejected(subject: Subject, names: readonly string[], detail: string): NotApproved {
    return this.#notApproved({ ...on(subject), reason: 'rejected', names, detail })
  }

  #notApproved(problem: NotApprovedProblem): NotApproved {
    return new NotApproved(this.#describe(problem))
  }

  readonly #describe: Describe = (problem) =>
    this.run.describe?.(problem) ?? new LockstepError(problem).message

  #now(): number {
    return this.clock.now().getTime()
  }
}

const quorumOf = ({ operation }: Subject) => (operation === 'replicate' ? 'replicate' : 'change')

const on = ({ target: { clusterId, region } }: Subject) =>
  ({ code: 'NOT_APPROVED', cluster: { clusterId, region } }) as const
