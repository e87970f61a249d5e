import type { ClusterInRegion } from './clusters.js'
import type { FileFault } from './host.js'

/** A signer failed, or what it returned isn't its signature of this request. */
export type SignerProblem = { code: 'SIGNER_FAILED' } & (
  | { reason: 'ended'; ending: string }
  | { reason: 'no-signature' | 'hashed-again' | 'other-request' }
  | { reason: 'length'; signatures: number; bytesEach: number; bytes: number }
  /** `name` owns the key that was used, or the one that should have been. */
  | { reason: 'other-key' | 'unknown-key'; name: string }
  | { reason: 'misnamed'; name: string; signers: readonly string[] }
)

/**
 * Why signatures are missing. A rotation keeps the words for it as the `detail` of its own
 * `NOT_APPROVED`. `request` is the first sentence of `REQUEST.txt`.
 */
export type NotApprovedProblem = { code: 'NOT_APPROVED' } & (
  | { reason: 'too-few'; cluster: ClusterInRegion; needed: number; named: number }
  | { reason: 'approvals-late'; cluster: ClusterInRegion; needed: number; waitMs: number }
  | { reason: 'mfa-late'; cluster: ClusterInRegion; name: string; waitMs: number }
  /** `detail` is the utility's message. */
  | { reason: 'rejected'; cluster: ClusterInRegion; names: readonly string[]; detail: string }
  | { reason: 'interrupted'; request: string }
  | { reason: 'signers-failed'; request: string; rejections: readonly string[] }
)

/** A signing request that can still be signed, and the first sentence of its `REQUEST.txt`. */
export interface OpenRequest {
  readonly folder: string
  readonly request: string
}

/** The problems of signing and approvals. */
export type ApprovalsProblem =
  | SignerProblem
  | NotApprovedProblem
  /** `inside` are the requests that the folder contains, instead of being one. */
  | {
      code: 'REQUEST_UNREADABLE'
      /** It's null if nothing has that name, since it may be a misplaced password. */
      folder: string | null
      file: string
      fault: FileFault
      inside: readonly OpenRequest[]
    }
  | { code: 'REQUEST_CLOSED' }
  | { code: 'REQUEST_EXPIRED'; expiresAt: string }
  | { code: 'REQUEST_MODIFIED'; part: 'json' | 'text' | 'token' | 'digests' }
  | { code: 'REQUEST_UNWRITABLE'; reason: 'requests' | 'signature'; path: string; fault: FileFault }
  | { code: 'NOT_ASKED'; name: string; signers: readonly string[] }
  | { code: 'KEY_UNREADABLE'; path: string; fault: FileFault }
  | { code: 'KEY_IS_PRIVATE'; path: string }
  | { code: 'KEY_IS_PUBLIC'; path: string }
  | { code: 'KEY_INVALID'; reason: 'public' | 'private' | 'passphrase'; path: string }
  | { code: 'KEY_INVALID'; reason: 'algorithm'; path: string; bits: number }
