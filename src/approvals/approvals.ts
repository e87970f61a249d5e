import type { HsmUserRef, UserKey } from '../common/hsm-user.js'
import type { ClusterId, RotationId } from '../common/ids.js'
import type { Describe } from '../common/recorded-problems.js'
import type { Answer, ApprovalToken, HsmSession, Mfa } from '../hsm/hsm-client.js'
import type { Target, Where } from '../hsm/target.js'

/** What is signed. */
export interface Subject {
  readonly operation: 'login' | 'set-password' | 'create-user' | 'replicate'
  readonly target: Target
  readonly user: HsmUserRef
  /** Which password the user gets; null for a login and for `users sync`. */
  readonly password: 'new' | 'old' | null
  /** The admin who makes the change. */
  readonly admin: HsmUserRef
}

/** Collects the signatures that a quorum or MFA needs, for one run of a command. */
export interface Approvals {
  /** The admins who can approve what `admin` does on a cluster. */
  approvers(clusterId: ClusterId, admin: HsmUserRef): readonly string[]
  /** Whether the settings name a signer for this user's MFA key. */
  hasMfaSigner(clusterId: ClusterId, user: HsmUserRef): boolean
  /** The MFA of `subject.user`; undefined without a signer. Its `sign` throws `NotApproved`. */
  mfa(subject: Subject): Pick<Mfa, 'publicKey' | 'sign'> | undefined
  /**
   * Runs `write` once `needed` admins have approved it, or at once if `needed` is less than 2. An
   * approval that the HSMs didn't use, because the user was logged in for example, is reused by the
   * next call. One that expired is requested again. After a `quorum` refusal it reads the quorum
   * again and repeats `write`, and returns the third such refusal.
   * @throws {NotApproved}
   */
  withQuorum(
    session: HsmSession,
    subject: Subject,
    needed: number,
    write: (approval: ApprovalToken | undefined) => Promise<Answer>,
  ): Promise<Answer>
}

/** Starts the approvals of one run. */
export type OpenApprovals = (run: {
  /** Null for a command that isn't part of a rotation. */
  readonly rotationId: RotationId | null
  /** Ends any wait for signatures with `NotApproved`. */
  readonly signal: AbortSignal
  readonly onEvent: (event: ApprovalEvent) => Promise<void>
  /**
   * Words what a journal keeps as text: the `detail` of an event, and the message of `NotApproved`.
   * Without it, they list a code and its facts.
   */
  readonly describe?: Describe | undefined
}) => Approvals

/**
 * `request` numbers the signing requests of one run, from 1. A request is announced a second time,
 * with `folders`, if people have to sign instead of a program.
 */
export type ApprovalEvent =
  | {
      readonly type: 'signing-requested'
      readonly request: number
      readonly kind: 'quorum' | 'mfa'
      readonly operation: Subject['operation']
      readonly user: UserKey
      readonly where: Where
      /** Who may sign, and how many of them must. */
      readonly signers: readonly string[]
      readonly needed: number
      /** The folders in which people find the request; empty if only programs sign. */
      readonly folders: readonly string[]
      /** What operator and approver compare before signing. */
      readonly code: string
      /** UTC, ISO 8601. */
      readonly expiresAt: string
    }
  | { readonly type: 'signed'; readonly request: number; readonly by: string }
  /** A signer failed or returned a wrong signature. Others may still sign. */
  | {
      readonly type: 'signature-rejected'
      readonly request: number
      readonly by: string
      readonly detail: string
    }

/** Signatures are missing, or the HSMs rejected them. Nothing was changed. */
export class NotApproved extends Error {
  override readonly name = 'NotApproved'
}
