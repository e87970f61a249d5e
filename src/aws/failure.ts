import type { MetadataBearer } from '@smithy/types'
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

type SdkError = NodeJS.ErrnoException & Partial<MetadataBearer>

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

const NETWORK_CODE =
  /^(E(CONN(REFUSED|RESET|ABORTED)|TIMEDOUT|(HOST|NET)UNREACH|AI_AGAIN|PIPE|PROTO|NOTFOUND)|CERT_|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO|ERR_TLS)/
const WRONG_TIME = /Signature (expired|not yet current)|RequestTimeTooSkewed/

/** The SDK adds this for programmers. */
const PARSER_HINT = /\s*Deserialization error: .*/s

const MAX_MESSAGE_LENGTH = 300

/** Classifies what a client of the SDK threw, after its retries. */
export const toFailure = (error: unknown): ApiFailure => {
  if (error instanceof ApiFailure) return error
  const kind = kindOf(error as SdkError)
  const reason = reasonOf(error as SdkError)
  if (!WRONG_TIME.test(reason)) return new ApiFailure(kind, reason, error, adviceOf(error))
  return new ApiFailure(kind, `this host's clock differs from AWS's (${reason})`, error, [
    "Correct this host's clock.",
  ])
}

const kindOf = ({ name, code = '' }: SdkError): FailureKind => {
  const byName = KINDS.find(([, names]) => names.test(name))
  if (byName !== undefined) return byName[0]
  return NETWORK_CODE.test(code) ? 'unreachable' : 'failed'
}

const reasonOf = ({ name, message, code, $metadata }: SdkError): string => {
  const status = $metadata?.httpStatusCode
  if (name === 'SyntaxError') return `the response isn't JSON (HTTP ${status})`
  if (name === 'Unknown' && message === 'UnknownError') return `HTTP ${status}: no reason given`
  const text = oneLine(String(message).replace(PARSER_HINT, '')) || code || 'no reason given'
  return PLAIN_NAMES.includes(name) ? text : `${name}: ${text}`
}

/** AWS or a proxy may send anything. Control characters are escaped when the text is printed. */
const oneLine = (text: string): string =>
  truncate(text.replace(/\s+/g, ' ').trim(), MAX_MESSAGE_LENGTH)

/** What a problem keeps of a failed call. */
export const failureOf = (error: unknown): AwsFailure => {
  const { kind, message, advice } = toFailure(error)
  return { kind, message, advice }
}
