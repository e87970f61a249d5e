import type { ListedKey } from './key.js'
import type { User, UserName } from './user.js'

// What the simulated utilities and HSMs send each other. The real protocol isn't documented.

/** The port that CMU connects to. */
export const CMU_PORT = 2225

/** The port that CloudHSM CLI connects to. */
export const CLIENT_PORT = 2223

/** Services that a quorum can protect, by AWS's numbers. */
export const SERVICE = { cloning: 2, userManagement: 3 } as const

/** The service of a crypto user's token for a key. Its number is made up. */
export const KEY_USAGE = 100

/** The first line that an HSM sends. */
export interface HsmHello {
  readonly hsmId: string
  /**
   * Whether the HSM is in limited commands mode, because end-to-end encryption couldn't be set up.
   */
  readonly limited: boolean
  readonly enforcesMtls: boolean
  readonly hsmType: string
  /** `FIPS` or `NON_FIPS`; null on old clusters. */
  readonly mode: string | null
  /** Addresses of the running HSMs in its cluster, including its own. */
  readonly peers: readonly string[]
}

/** An approver's signature, in base64, over the token data of all HSMs. */
export interface Approval extends UserName {
  readonly signature: string
}

/** A login to one HSM. */
export interface LoginRequest extends UserName {
  readonly password: string
  /** The MFA signature over the session's challenge, in base64. */
  readonly signature?: string | undefined
}

/** A user with its new password. */
export interface ChangePasswordRequest extends UserName {
  readonly password: string
}

/** A request about keys. A filter has CloudHSM CLI's form. */
export type KeyRequest =
  | { readonly op: 'list-keys'; readonly filter: readonly string[] }
  | { readonly op: 'extract-keys'; readonly filter: readonly string[] }
  | { readonly op: 'describe-keys'; readonly references: readonly string[] }
  | { readonly op: 'create-key'; readonly key: ListedKey }
  | { readonly op: 'insert-key'; readonly key: ListedKey }
  | { readonly op: 'delete-key'; readonly reference: string }
  | { readonly op: 'share' | 'unshare'; readonly reference: string; readonly name: string }

/** One line from a utility to an HSM. An `object` is a masked user. */
export type HsmRequest =
  | KeyRequest
  | ({ readonly op: 'login' } & LoginRequest)
  | ({ readonly op: 'change' | 'create' } & ChangePasswordRequest)
  | ({ readonly op: 'delete' } & UserName)
  | { readonly op: 'extract'; readonly userId: number }
  | { readonly op: 'insert'; readonly object: string }
  | { readonly op: 'replicate'; readonly object: string; readonly locked: boolean }
  | { readonly op: 'quorum' | 'token'; readonly service: number }
  | { readonly op: 'approve'; readonly data: string; readonly approvals: readonly Approval[] }
  | { readonly op: 'delete-tokens'; readonly scope: 'user' | 'all' }
  | { readonly op: 'logout' | 'list' | 'challenge' | 'tokens' | 'e2e' }

/** The last line of a utility that ends in an orderly way. It gets no reply, and meets no fault. */
export interface QuitNotice {
  readonly op: 'quit'
}

/** The names of an HSM's operations. Each can have a latency and be the target of a fault. */
export const OPERATIONS = [
  'connect',
  'login',
  'logout',
  'list',
  'change',
  'create',
  'delete',
  'extract',
  'insert',
  'replicate',
  'quorum',
  'challenge',
  'token',
  'approve',
  'tokens',
  'delete-tokens',
  'e2e',
  'list-keys',
  'describe-keys',
  'create-key',
  'extract-keys',
  'insert-key',
  'delete-key',
  'share',
  'unshare',
] as const

/** A value of `--operation`, or a key of `latencyMs`. */
export type Operation = (typeof OPERATIONS)[number]

/**
 * A user as an HSM lists it, without its password and keys. CloudHSM CLI shows the lock. CMU shows
 * the ID and the failed logins.
 */
export type ListedUser = Readonly<Omit<User, 'password' | 'quorumKey' | 'mfaKey'>>

/** A quorum token as one HSM lists it. */
export interface TokenListing {
  readonly user: string
  readonly service: number
  readonly secondsLeft: number
  readonly required: number
  readonly approvers: readonly string[]
}
