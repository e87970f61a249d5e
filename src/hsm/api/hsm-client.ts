// What the rest of lockstep knows about AWS's two utilities: clients, sessions, results and errors.
// The drivers in `cmu/` (`cloudhsm_mgmt_util`) and `cloudhsm-cli/` implement these interfaces.
import type { ZodType } from 'zod'
import { type Detail, type ErrorCode, LockstepError, Message } from '../../core/errors/errors.js'
import type { ClusterId } from '../../core/ids.js'
import type { Io } from '../../core/io/io.js'
import type { Cluster } from '../../core/model/cluster.js'
import type { HsmUser, HsmUserRef } from '../../core/model/hsm-user.js'
import type { UtilityName } from '../../core/model/utility.js'
import type { Secret } from '../../core/text/secret.js'
import type { Installation } from '../client-config/installation.js'
import { formatLocation, type HsmLocation, type Target } from './target.js'
import type { Transcript } from './transcript.js'

/** Opens sessions with one of AWS's two utilities, CloudHSM CLI or CMU. */
export interface HsmClient<Session = HsmSession> {
  readonly utility: UtilityName
  /**
   * How long to wait for the answer to a command. lockstep assumes that no command takes effect
   * later than that.
   */
  readonly responseTimeoutMs: number
  /**
   * Returns the utility's version, such as `5.17.1`, or null if the program doesn't print one.
   * @throws {LockstepError} if the program is missing, or CloudHSM CLI is too old, can't run or
   *   doesn't answer
   */
  readVersion(): Promise<string | null>
  /**
   * Checks that CMU is new enough to ask for passwords at a prompt. CMU's `-v` doesn't tell the
   * versions apart, so this starts a login for a user that doesn't exist. Sessions run this check
   * themselves before their first login.
   * @throws {LockstepError} `UTILITY_FAILED`, and the errors of `open`
   */
  requirePasswordPrompt?(target: Target, signal: AbortSignal): Promise<void>
  /**
   * Returns the path of the host's client config if the utility reads no other, and otherwise null.
   * That is known only after a call of `open`. `describeRequiredHostConfig` words the warning.
   */
  requiredHostConfig?(): string | null
  /**
   * Connects to these targets and checks that their HSMs are the ones that AWS lists.
   * @param signal interrupts connecting and reading at once, with an `interrupted` failure, and
   *   keeps new logins and writes from starting. A login or write that was already sent is
   *   interrupted only if the utility goes silent (see `SILENT_AFTER_MS`).
   * @throws {HsmFailure}
   * @throws {LockstepError} if the program is missing, is too old, can't run or doesn't answer
   */
  open(targets: readonly Target[], signal: AbortSignal): Promise<Session>
}

/** The utility to run, where it's installed, and the clusters that it may reach. */
export interface ClientOptions extends Installation {
  readonly utility: UtilityName
  readonly io: Io
  /**
   * Returns the clusters that AWS has listed so far, which may be none. It's a function because the
   * list grows while a command runs.
   */
  readonly listedClusters: () => readonly Cluster[]
  /**
   * The IDs of the family's clusters, with the source first. Clones share their certificates, and
   * this list identifies the clones even if a Region is lost.
   */
  readonly family?: readonly ClusterId[] | undefined
  /**
   * The family as lockstep.yaml has it, so that a suggested command can name it. Without this, such
   * a command names the listed clusters of `family`, or else all listed clusters.
   */
  readonly familyInFile?:
    | { readonly name: string; readonly members: readonly Pick<Cluster, 'clusterId' | 'region'>[] }
    | undefined
  /** How long to wait for the answer to a command. Each utility has its own default. */
  readonly responseTimeoutMs?: number | undefined
  /** Where to record the dialogs with the utility, for `--transcript`. */
  readonly transcript?: Transcript | undefined
}

/**
 * A running utility that is connected to some targets. Commands run one at a time, and are retried
 * for a while if an HSM is busy.
 * @throws {HsmFailure} from every method but `close`, if the session breaks. A broken session can
 *   only be closed.
 * @throws {LockstepError} `USAGE` for a password with a control character, or a name that isn't a
 *   single word
 */
export interface HsmSession {
  /**
   * Lists a target's users, without a login. CloudHSM CLI shows one merged list for each cluster.
   */
  listUsers(target: Target): Promise<readonly HsmUser[]>
  /** The commands for keys. Undefined with CMU, which has none. */
  readonly keys?: KeyCommands | undefined
  /** Checks that every HSM of a target still answers, with one command and without a login. */
  ping(target: Target): Promise<void>
  /** Reads how many approvals a target needs, without a login. */
  readQuorum(target: Target): Promise<Quorum>
  /**
   * Logs in. If the login fails after the password was typed, and every HSM still answers, the
   * result is `login-refused`, whatever the utility's message says. The exception is `busy`, for
   * the messages that AWS documents for a busy HSM. A busy login is never retried on a target with
   * several HSMs, because the other HSMs may have counted it as a failed login.
   */
  login(
    target: Target,
    user: HsmUserRef,
    password: Secret,
    options: LoginOptions,
  ): Promise<UtilityResult>
  /** Ends every login of this session. */
  logout(): Promise<void>
  /**
   * Checks in advance that writes to this target can be approved, and throws if they can't. It
   * needs an admin login. Only sessions from `withApprovals` have this method, because only they
   * collect signatures.
   */
  prepareWrites?(target: Target): Promise<void>
  /** Sends `user change-password` or `changePswd`. It needs an admin login. */
  setPassword(
    target: Target,
    user: HsmUserRef,
    password: Secret,
    options: WriteOptions,
  ): Promise<UtilityResult>
  /**
   * Sends `user create` or `createUser`. It needs an admin login. If some HSMs of the cluster
   * already have the user, the user stays unchanged on those HSMs.
   */
  createUser(
    target: Target,
    user: HsmUserRef,
    password: Secret,
    options: WriteOptions,
  ): Promise<UtilityResult>
  /**
   * Copies a user with `user replicate` or `syncUser`. It needs an admin login on both targets.
   * @param user the user as `from` lists it, because `syncUser` needs the user's ID there
   */
  replicate(from: Target, to: Target, user: HsmUser, options: WriteOptions): Promise<UtilityResult>
  /** Ends the utility, and waits until it has exited. It never throws, and can be called twice. */
  close(): Promise<void>
}

/**
 * A session's commands for keys. They need the login of a crypto user, and throw as the session's
 * other methods do. To be sure of what `replicate` or `share` has done, list the keys again.
 */
export interface KeyCommands {
  /**
   * Lists the keys that the user owns or shares, and all public keys, but no session keys.
   * @param beforePage is awaited before each page. If it throws, the session ends.
   */
  list(target: Target, beforePage?: () => Promise<void>): Promise<readonly TokenKey[]>
  /** Sends `key replicate`. The key's owner must be logged in on both clusters. */
  replicate(from: Target, to: Target, key: TokenKey, options: SendOptions): Promise<UtilityResult>
  /** Sends `key share`. The key's owner must be logged in. */
  share(
    target: Target,
    key: TokenKey,
    user: HsmUserRef,
    options: SendOptions,
  ): Promise<UtilityResult>
}

/**
 * A session as a driver implements it, with the commands for quorum tokens. `withApprovals` wraps
 * it and runs those commands, so other code only needs `HsmSession`.
 */
export interface UtilitySession extends HsmSession {
  /**
   * Checks that no other admin's open token would block `requestApproval`. It needs an admin login.
   * @throws {LockstepError} `APPROVAL_NEEDED`
   */
  requireNoBlockingToken?(target: Target, admin: HsmUserRef): Promise<void>
  /**
   * Deletes the admin's earlier quorum token, and generates a new one. The token doesn't outlive
   * the admin's login. Only CMU has tokens for `replicate`.
   * @throws {LockstepError} `APPROVAL_NEEDED`
   */
  requestApproval(
    target: Target,
    operation: keyof Quorum,
    admin: HsmUserRef,
  ): Promise<ApprovalToken>
  /** Submits signatures. The HSMs may not check them until the operation is sent. */
  approve(
    target: Target,
    token: ApprovalToken,
    signatures: readonly ApproverSignature[],
  ): Promise<UtilityResult>
}

/** Lists the users of these targets in turn. It throws as `listUsers` does. */
export async function readListings(
  session: HsmSession,
  targets: readonly Target[],
): Promise<UserListing[]> {
  const listings: UserListing[] = []
  for (const target of targets) listings.push({ target, users: await session.listUsers(target) })
  return listings
}

/** Options for any command that an HSM acts on, such as a login or a write. */
export interface SendOptions {
  /**
   * Runs before the command is sent, and can cancel it by throwing. It's awaited just before the
   * last input of each try, after any MFA signature, when no HSM has received the command yet. If
   * `beforeSend` or `signMfa` throws, the session is closed and the error is rethrown.
   */
  readonly beforeSend: () => Promise<void>
}

/** Callbacks for one login. */
export interface LoginOptions extends SendOptions {
  /** Signs an MFA token, with one signature for each digest. The utility waits meanwhile. */
  readonly signMfa?: (token: UnsignedToken) => Promise<readonly Uint8Array[]>
}

/**
 * Options for one write. `beforeSend` works as in `SendOptions`, and also receives the utility's
 * command and the names of the admins who approved it.
 */
export interface WriteOptions {
  readonly beforeSend: (command: string, approvedBy?: readonly string[]) => Promise<void>
  /** The signed quorum token, if the write needs one. `withApprovals` supplies it. */
  readonly approval?: ApprovalToken
  /** Set when a failed write is repeated, so that approvers aren't asked again if it fails again. */
  readonly reusesApproval?: boolean
}

/** A target's users, as the utility lists them without a login. */
export interface UserListing {
  readonly target: Target
  readonly users: readonly HsmUser[]
}

/**
 * A key that is stored on the HSMs, as one crypto user sees it. "Token key" is
 * AWS's term for a key that outlives its session, and has nothing to do with quorum tokens.
 */
export interface TokenKey {
  /** Identifies the key within its cluster, e.g. 0x00000000000e0006. */
  readonly reference: string
  /**
   * The key's label. It's safe to print, because control characters and invisible characters are
   * replaced by `?`.
   */
  readonly label: string
  /**
   * The key's class: `secret-key`, `private-key` or `public-key`. Each half of a key pair is a key
   * of its own.
   */
  readonly keyClass: string
  /** The owner's name, or null if the listing doesn't show it to this user. */
  readonly owner: string | null
  /**
   * The key's class, type, check value, label and ID in one string. Unlike `reference`, it can be
   * compared between clones to see whether they have the same key.
   */
  readonly identity: string
  /**
   * The key check value (KCV) in hexadecimal, or null if the key has none, as with HMAC keys.
   * `identity` then says nothing about the key's value.
   */
  readonly checkValue: string | null
  /** The usage attributes that are true, such as `sign`. */
  readonly uses: readonly string[]
  /** The usage attributes on which the cluster's HSMs disagree. */
  readonly inconsistent: readonly string[]
  /** True unless the listing shows that only some HSMs have the key. */
  readonly isOnEveryHsm: boolean
  /**
   * The key's owner, and the users that the key is shared with. `isEverywhere` is true if the
   * user's `key-coverage` is full.
   */
  readonly users: readonly { readonly name: string; readonly isEverywhere: boolean }[]
}

/** How many admins must approve each kind of operation. 0 and 1 mean that no approval is needed. */
export interface Quorum {
  /** The quorum for changing a password and for creating a user. */
  readonly change: number
  /** The quorum for copying a user to this target. */
  readonly replicate: number
}

/**
 * The outcome of a login or a write. `text` is the utility's own message, without secrets.
 *
 * `kind` depends on what lockstep observed. The wording of a message can only make it more
 * cautious, such as `unknown` instead of `failed`. After `refused` and `failed`, every HSM of the
 * target has answered again, so the command can't take effect later. It may already have changed
 * some HSMs, though: CloudHSM CLI can show one HSM's refusal while the others accepted the write.
 */
export type UtilityResult =
  /** The utility reported success, and was still connected to every HSM of the target. */
  | { readonly kind: 'done' }
  /**
   * The command failed for a reason that callers act on. For a write, the reason is only a hint.
   */
  | { readonly kind: 'refused'; readonly reason: RefusalReason; readonly text: string }
  /** The command failed, for any other reason. */
  | {
      readonly kind: 'failed'
      readonly text: string
      /**
       * Set if the message says that the write failed on only some of the target's HSMs. With a
       * quorum, the others have used up its approval.
       */
      readonly isPartial?: true
      /** With a quorum, until when the write's approval can be reused, in milliseconds since 1970. */
      readonly approvedUntil?: number
    }
  /** The command may have taken effect, and still may. */
  | { readonly kind: 'unknown'; readonly text: string }

/** Tells whether a write was refused because its user is logged in. */
export function isRefusedAsLoggedIn(result: UtilityResult | null): boolean {
  return result?.kind === 'refused' && result.reason === 'user-logged-in'
}

/**
 * Tells whether a write failed in words that lockstep doesn't know. They may mean that the user is
 * logged in, since AWS hasn't published that message.
 */
export function isUnexplainedFailure(
  result: UtilityResult | null,
): result is UtilityResult & { kind: 'failed'; isPartial?: never } {
  return result?.kind === 'failed' && !result.isPartial
}

/**
 * Tells whether the message of a failed login suggests a wrong password or a locked user.
 * Source: CMU says `RET_USER_LOGIN_FAILURE`. CloudHSM CLI's message isn't known, but the same SDK
 * in Java says "Incorrect authentication credentials".
 */
export function indicatesBadPassword(text: string): boolean {
  return /credential|password|authenticat|login.?failure|\blocked\b/i.test(text)
}

/** Why an HSM refused a command. */
export type RefusalReason =
  /** Most likely the password is wrong or the user is locked. It counts as a failed login. */
  | 'login-refused'
  | 'user-logged-in'
  /** The operation needs approvals, and got none or the wrong ones. */
  | 'quorum'
  /** An HSM was busy. That HSM has done nothing, and hasn't counted a failed login. */
  | 'busy'

/** A quorum or MFA token: a file that the utility wrote to be signed. */
export interface UnsignedToken {
  /** The content of the file. */
  readonly file: Uint8Array
  /** The SHA-256 digests to sign, 32 bytes each: one for all HSMs, or one for each HSM. */
  readonly digests: readonly Uint8Array[]
}

/**
 * The default lifetime of a quorum token.
 * Source: AWS CloudHSM User Guide, `quorum-auth-chsm-cli`.
 */
export const TOKEN_LIFETIME_SECONDS = 600

/** A quorum token, which approvers sign to allow one operation. */
export interface ApprovalToken extends UnsignedToken {
  /** The name of the token's file in the session's folder. */
  readonly id: string
  /** How much of the token's lifetime was left when `requestApproval` returned it. */
  readonly leftMs: number
}

/** One admin's signature of a quorum token's digest. */
export interface ApproverSignature {
  readonly name: string
  readonly signature: Uint8Array
}

/**
 * The ways in which a session can break. Each has an error code and the start of its message, to
 * which the name of the HSM or cluster is appended.
 */
const FAILURES = {
  /** An HSM accepts no connections. */
  unreachable: ['HSM_UNREACHABLE', "can't reach"],
  /**
   * The response timeout passed, or an HSM that accepts connections is missing from the session.
   */
  'not-responding': ['HSM_UNREACHABLE', 'no answer from'],
  /** The utility ended or lost a connection. A new session may work. */
  disconnected: ['HSM_UNREACHABLE', 'lost the connection to'],
  /** The port accepts connections, but the utility was disconnected before its first answer. */
  'turned-away': ['CLIENT_CONFIG_UNUSABLE', "the utility's connection was rejected by"],
  'weak-ca': ['UTILITY_FAILED', "the utility finds the CA's key too weak for"],
  busy: ['HSM_UNREACHABLE', 'an HSM stayed busy for too long:'],
  /** An address leads to another HSM, or the cluster has more HSMs than AWS listed. */
  'hsms-changed': ['CLUSTER_UNUSABLE', "connected HSMs don't match AWS's list for"],
  'shared-address': ['CLUSTER_UNUSABLE', 'another cluster shares an IP address with'],
  /** The utility printed something unknown, or runs in limited commands mode. */
  'not-understood': ['UTILITY_FAILED', 'unexpected output from the utility for'],
  interrupted: ['INTERRUPTED', 'interrupted while working on'],
} as const satisfies Record<string, readonly [ErrorCode, string]>

/** Why a session broke. `FAILURES` explains the values. */
export type HsmFailureKind = keyof typeof FAILURES

/** The default remedy for each kind of failure that has one. */
const REMEDIES: Partial<Record<HsmFailureKind, string>> = {
  'not-responding': 'If the HSMs are only slow, raise response-timeout in lockstep.yaml.',
  'turned-away':
    "If the cluster enforces mutual TLS, the host's client config needs a client certificate and its key.",
  'weak-ca': 'That is a known issue of CloudHSM CLI 5.17.0 and 5.17.1. Upgrade to 5.17.2 or newer.',
  'hsms-changed': "AWS may be adding or replacing an HSM. If it isn't, check this host's routes.",
  'not-understood': "To record the utility's output for a bug report, add --transcript FILE.",
}

/**
 * The error for a broken session. If `beforeSend` was already called, the command may have taken
 * effect, and still may.
 */
export class HsmFailure extends LockstepError {
  override readonly name = 'HsmFailure'

  /**
   * Creates the error, with the code and the headline that `FAILURES` has for its kind.
   * @param details what was seen
   * @param where the cluster, and only those HSMs that are known to be at fault, which may be none
   */
  constructor(
    readonly kind: HsmFailureKind,
    details: readonly Detail[],
    readonly where: HsmLocation,
    remedy = REMEDIES[kind],
  ) {
    const [code, headline] = FAILURES[kind]
    super(code, new Message(`${headline} ${formatLocation(where)}`, ...details), remedy)
  }
}

/**
 * Tells whether an error means that the HSMs have answered, but with nothing usable. That can happen
 * on HSMs that work, for example if applications keep deleting keys while those are listed.
 */
export function isUnusableAnswer(error: unknown): error is HsmFailure {
  return error instanceof HsmFailure && (error.kind === 'busy' || error.code === 'UTILITY_FAILED')
}

/**
 * The error that parsers throw for output in an unknown format, because lockstep never guesses what
 * output means. `Dialog` turns it into the `HsmFailure` `not-understood`.
 */
export class UnexpectedOutputError extends Error {
  override readonly name = 'UnexpectedOutputError'
}

/**
 * Validates what a utility printed or wrote against a schema, and returns the parsed data.
 * @throws {UnexpectedOutputError} with `errorPrefix` and the first field that doesn't match
 */
export function parseOutput<T>(schema: ZodType<T>, data: unknown, errorPrefix: string): T {
  const result = schema.safeParse(data)
  if (result.success) return result.data
  const [issue] = result.error.issues
  throw new UnexpectedOutputError(
    `${errorPrefix}: ${['data', ...(issue?.path ?? [])].join('.')}: ${issue?.message}`,
  )
}

/** Starts the utility for one target, lists its users, and ends the utility. */
export async function readUsers(
  client: HsmClient,
  target: Target,
  signal: AbortSignal,
): Promise<readonly HsmUser[]> {
  const session = await client.open([target], signal)
  return session.listUsers(target).finally(() => session.close())
}
