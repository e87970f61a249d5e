import type { Advice } from '../common/errors.js'
import type { AwsFailure } from '../common/problems/aws.js'
import { truncate } from '../common/text.js'

/** A request didn't reach AWS, because of the credentials or the network. It contains no secret. */
export class NoAccess extends Error {
  override readonly name: string
  /** The system's or TLS's error code. The SDK uses it and `name` to decide whether to retry. */
  readonly code: string | undefined

  constructor(
    message: string,
    readonly advice: readonly Advice[],
    options: { name?: string; code?: string | undefined; cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    this.name = options.name ?? 'CredentialsProviderError'
    this.code = options.code
  }
}

export const adviceOf = (error: unknown): readonly Advice[] =>
  error instanceof NoAccess ? error.advice : []

/** `not-enabled`: the account hasn't enabled the Region, or CloudHSM isn't offered there. */
type FailureKind = 'denied' | 'not-enabled' | 'no-credentials' | 'unreachable' | 'failed'

/** Any failed AWS call. The message is one line, and contains no secret. */
export class ApiFailure extends Error {
  override readonly name = 'ApiFailure'

  constructor(
    readonly kind: FailureKind,
    message: string,
    cause?: unknown,
    readonly advice: readonly Advice[] = [],
  ) {
    super(message, cause === undefined ? undefined : { cause })
  }
}

/** If the response isn't JSON, only `$response` has its status. */
interface SdkError extends Error {
  readonly code?: unknown
  readonly $metadata?: { readonly httpStatusCode?: number }
  readonly $response?: { readonly statusCode?: number }
}

/** By name, because errors outside a client's model have no class. */
const KINDS: readonly (readonly [FailureKind, RegExp])[] = [
  ['denied', /AccessDenied|UnauthorizedOperation|Signature|MissingAuthenticationToken/],
  [
    'not-enabled',
    /UnrecognizedClient|InvalidClientTokenId|RegionDisabled|AuthFailure|OptInRequired/,
  ],
  ['no-credentials', /(Credentials|Token)ProviderError|ExpiredToken|RequestExpired/],
  ['unreachable', /TimedOut|TimeoutError|ProxyRefusal/],
]

/** These names add nothing to the message. */
const PLAIN_NAMES = [
  'Error',
  'TimedOut',
  'TimeoutError',
  'ProxyRefusal',
  'CredentialsProviderError',
]

const TRANSIENT_NAME = /TimedOut|TimeoutError|CloudHsm(Service|InternalFailure)Exception/
const TRANSIENT_CODE =
  /^E(CONN(REFUSED|RESET|ABORTED)|TIMEDOUT|(HOST|NET)UNREACH|AI_AGAIN|PIPE|PROTO)/
const PERMANENT_CODE = /^(ENOTFOUND|CERT_|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO|ERR_TLS)/
const WRONG_TIME = /Signature (expired|not yet current)|RequestTimeTooSkewed/
const THROTTLED = /Throttl|TooManyRequests|RequestLimitExceeded|SlowDown|PriorRequestNotComplete/

const MAX_MESSAGE_LENGTH = 300

const statusOf = (error: unknown): number | undefined => {
  const { $metadata, $response } = error as SdkError
  return $metadata?.httpStatusCode ?? $response?.statusCode
}

const codeOf = (error: unknown): string => {
  const { code, message } = error as SdkError
  if (typeof code === 'string') return code
  // The SDK wraps errors from other realms, and keeps only their text.
  return /^AWS SDK error wrapper for .*?\b(E[A-Z_]{3,})\b/.exec(message)?.[1] ?? ''
}

export const isThrottled = (error: unknown): boolean =>
  THROTTLED.test((error as Error).name) || statusOf(error) === 429

/** Whether the same request may succeed a moment later. */
export const isTransient = (error: unknown): boolean =>
  isThrottled(error) ||
  (statusOf(error) ?? 0) >= 500 ||
  TRANSIENT_NAME.test((error as Error).name) ||
  TRANSIENT_CODE.test(codeOf(error))

export const toFailure = (error: unknown): ApiFailure => {
  if (error instanceof ApiFailure) return error
  const { name, message } = error as Error
  const code = codeOf(error)
  if (name === 'SyntaxError')
    return new ApiFailure('failed', `the response isn't JSON (HTTP ${statusOf(error)})`, error)

  const isNetwork = TRANSIENT_CODE.test(code) || PERMANENT_CODE.test(code)
  const kind =
    KINDS.find(([, names]) => names.test(name))?.[0] ?? (isNetwork ? 'unreachable' : 'failed')
  const text =
    oneLine(message.replace(/^AWS SDK error wrapper for (\w*Error: )?/, '')) ||
    code ||
    'no reason given'
  const reason = PLAIN_NAMES.includes(name) ? text : `${name}: ${text}`
  if (!WRONG_TIME.test(reason)) return new ApiFailure(kind, reason, error, adviceOf(error))
  return new ApiFailure(kind, `this host's clock differs from AWS's (${reason})`, error, [
    "Correct this host's clock.",
  ])
}

/** AWS or a proxy may send anything. Control characters are escaped when the text is printed. */
const oneLine = (text: string): string =>
  truncate(text.replace(/\s+/g, ' ').trim(), MAX_MESSAGE_LENGTH)

/** What a problem keeps of a failed call. */
export const failureOf = (error: unknown): AwsFailure => {
  const { kind, message, advice } = toFailure(error)
  return { kind, message, advice }
}
