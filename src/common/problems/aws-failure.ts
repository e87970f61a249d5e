import type { FileFault } from './host.js'
import type { Refusal } from './refusal.js'

/** A failed call to AWS, as a fact of another problem. It has no secret. */
export interface AwsFailure {
  /**
   * `not-enabled`: the account hasn't enabled the Region, or CloudHSM isn't offered there.
   * `rejected`: the service works, but the request or the state of a resource is wrong.
   */
  readonly kind:
    | 'denied'
    | 'rejected'
    | 'throttled'
    | 'not-enabled'
    | 'no-credentials'
    | 'unreachable'
    | 'failed'
  readonly cause: FailureCause
  /** The identity, if it was the sign-in that failed, and not the call itself. */
  readonly signIn?: { readonly profile: string | null; readonly roleArn?: string }
}

/** Why a call to AWS failed. */
export type FailureCause = Readonly<ResponseCause | ConnectionCause | SignInCause>

/** The own words of AWS, its SDK or the network, in one line. */
export interface AwsError {
  /** Such as `AccessDeniedException`; null if the name adds nothing to the message. */
  readonly name: string | null
  readonly message: string
  readonly refusal?: Refusal
}

/** Returns the cause that AWS gave for a failure, if lockstep knows that cause. */
export const refusalOf = (failure: AwsFailure | undefined): Refusal | undefined => {
  const cause = failure?.cause
  return cause?.reason === 'error' || cause?.reason === 'role-denied'
    ? cause.error.refusal
    : undefined
}

/** The response is an error, can't be used, or didn't come in time. */
export type ResponseCause =
  | { reason: 'error'; error: AwsError }
  | { reason: 'wrong-clock'; error: AwsError }
  | { reason: 'not-json'; status: number | null }
  | { reason: 'repeated-token' }
  | { reason: 'many-pages'; limit: number }
  | { reason: 'missing-field'; field: string; ownerId: string | null }
  | { reason: 'invalid-field'; field: string; ownerId: string | null; value: string }
  | { reason: 'no-answer'; ms: number }
  | { reason: 'later-than-others'; ms: number }

/** Where a request was sent. */
export interface HttpHost {
  readonly hostname: string
  readonly port: number | null
}

/** A proxy without its login, and the environment variable that names it. */
export interface NamedProxy {
  readonly protocol: string
  readonly host: string
  readonly variable: string
}

/** A file of certificate authorities, and what names it. */
export interface NamedCaBundle {
  readonly file: string
  readonly setting: 'AWS_CA_BUNDLE' | 'ca_bundle'
}

/** The request didn't reach AWS. `message` is the system's, and null after a timeout. */
export type ConnectionCause =
  | { reason: 'no-connection'; host: HttpHost; message: string | null; isAws: boolean }
  | { reason: 'unknown-region'; hostname: string; region: string }
  | { reason: 'invalid-proxy'; variable: string }
  | { reason: 'proxy-unreachable'; host: HttpHost; proxy: NamedProxy; message: string | null }
  | { reason: 'proxy-refused'; host: HttpHost; proxy: NamedProxy; status: number }
  | { reason: 'proxy-login'; proxy: NamedProxy; hasLogin: boolean }
  | { reason: 'untrusted'; host: HttpHost; message: string; caBundle: NamedCaBundle | null }
  | { reason: 'certificate-dates'; host: HttpHost; message: string }
  | { reason: 'ca-bundle-unreadable'; caBundle: NamedCaBundle; fault: FileFault }
  | { reason: 'ca-bundle-empty'; caBundle: NamedCaBundle }
  | { reason: 'ca-bundle-invalid'; caBundle: NamedCaBundle }

/** What went wrong with a `credential_process`. */
export type ProcessFault =
  | { readonly kind: 'failed'; readonly error: string }
  | { readonly kind: 'no-json' | 'no-keys' | 'invalid-expiration' }
  | { readonly kind: 'expired'; readonly at: string }

/** There are no credentials to sign the request with. `message` is the SDK's. */
export type SignInCause =
  | { reason: 'no-credentials'; message: string }
  /** `usedBy` has it as its `source_profile`. */
  | {
      reason: 'unknown-profile'
      profile: string
      usedBy: string | null
      similar: readonly string[]
    }
  | { reason: 'profile-loop'; profiles: readonly string[] }
  | { reason: 'invalid-profile'; profile: string; isSso: boolean; message: string }
  | { reason: 'no-session'; profile: string; isSso: boolean; isExpired: boolean }
  | { reason: 'login-denied'; message: string }
  | { reason: 'sso-role-denied'; profile: string; role: string; account: string; message: string }
  | { reason: 'role-denied'; roleArn: string; error: AwsError }
  | { reason: 'mfa-not-asked'; profile: string; device: string }
  | { reason: 'mfa-malformed'; device: string }
  | { reason: 'mfa-rejected'; error: AwsError }
  /** `lastLine` is that of its stderr, less anything that looks like a secret. */
  | { reason: 'credential-process'; profile: string; fault: ProcessFault; lastLine: string }
