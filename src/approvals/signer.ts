import type { NamedKey } from './signature.js'
import type { SigningRequest } from './signing-request.js'

/** `command:CMD`. */
export interface ProgramSigner {
  /**
   * @returns what the program printed for all digests, not yet checked
   * @throws {OperatorError} `SIGNER_FAILED`, also soon after `signal` aborts
   */
  sign(request: SigningRequest, name: string, signal: AbortSignal): Promise<Uint8Array>
}

/** `dir:DIR`. Approvers who share a directory share this object. */
export interface DirectorySigner {
  /**
   * @param token the file as the utility wrote it
   * @throws {OperatorError} `REQUEST_UNWRITABLE`
   */
  post(request: SigningRequest, token: Uint8Array): Promise<PostedRequest>
}

/** A signing request that people can find. Its methods never throw. */
export interface PostedRequest {
  readonly folder: string
  /** The content of each `NAME.sig` by NAME, not yet checked. */
  answers(): Promise<ReadonlyMap<string, Uint8Array>>
  /** Marks the request as one that needs no more signatures. */
  close(reason: 'signed' | 'expired' | 'canceled'): Promise<void>
}

export type Signer = ProgramSigner | DirectorySigner

/** An admin who approves, or the owner of an MFA key. */
export interface Approver extends NamedKey {
  readonly signer: Signer
}
