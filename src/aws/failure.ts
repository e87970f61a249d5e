import type { MetadataBearer } from '@smithy/types'
import type { AwsError, AwsFailure, FailureCause } from '../common/problems/aws-failure.js'
import { refusalOf } from '../common/problems/aws-failure.js'
import type { Refusal } from '../common/problems/refusal.js'
import { truncate } from '../common/text.js'
import { readRefusal } from './refusal.js'
import { TimedOut } from './timeout.js'

/** A request didn't reach AWS, because of the credentials or the network. It contains no secret. */
export class NoAccess extends Error {
  override readonly name: string
  /** The system's or TLS's error code. The SDK uses it and `name` to decide whether to retry. */
  readonly code: string | undefined

  constructor(
    readonly why: FailureCause,
    options: { name?: string; code?: string | undefined; cause?: unknown } = {},
  ) {
    super(JSON.stringify(why), options.cause === undefined ? undefined : { cause: options.cause })
    this.name = options.name ?? 'CredentialsProviderError'
    this.code = options.code
  }
}

/** Any failed call to AWS. Its `message` only lists the facts: `cli/catalog` has the words. */
export class ApiFailure extends Error {
  override readonly name = 'ApiFailure'

  constructor(
    readonly failure: AwsFailure,
    cause?: unknown,
  ) {
    super(JSON.stringify(failure), cause === undefined ? undefined : { cause })
  }

  get kind(): AwsFailure['kind'] {
    return this.failure.kind
  }
}

type SdkError = NodeJS.ErrnoException & Partial<MetadataBearer> & { readonly $fault?: string }

/** By name, because errors outside a client's model have no class. */
const KINDS: readonly (readonly [AwsFailure['kind'], RegExp])[] = [
  ['denied', /AccessDenied|Signature|MissingAuthenticationToken/],
  [
    'not-enabled',
    /UnrecognizedClient|InvalidClientTokenId|RegionDisabled|AuthFailure|OptInRequired/,
  ],
  ['no-credentials', /(Credentials|Token)ProviderError/],
  ['unreachable', /TimedOut|TimeoutError|ProxyRefusal/],
]

/** The cause that AWS gave counts for more than the name and the status of its error. */
const KIND_BY_CAUSE: Readonly<Record<Refusal['why'], AwsFailure['kind'] | null>> = {
  throttled: 'throttled',
  expired: 'no-credentials',
  // Only the name tells a wrong signature from a Region that may not be enabled.
  'bad-credentials': null,
  'not-allowed': 'denied',
  'explicit-deny': 'denied',
  'key-denied': 'denied',
  'key-disabled': 'rejected',
  'key-pending-deletion': 'rejected',
  'key-missing': 'rejected',
  'key-unusable': 'rejected',
  'secret-deleted': 'rejected',
  'name-taken': 'rejected',
}

const NETWORK_CODE =
  /^E(CONN(REFUSED|RESET|ABORTED)|TIMEDOUT|(HOST|NET)UNREACH|AI_AGAIN|PIPE|PROTO|NOTFOUND)/
const TLS_CODE = /^(CERT_|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO|ERR_TLS)/
const WRONG_TIME = /Signature (expired|not yet current)|RequestTimeTooSkewed/

/** These names add nothing to the message. */
const PLAIN_NAMES = ['Error', 'TimedOut', 'TimeoutError', 'CredentialsProviderError']

/** The SDK adds this for programmers. */
const PARSER_HINT = /Deserialization error: .*/s

/** A denial names its policy last, after two ARNs. */
const MAX_MESSAGE_LENGTH = 600

/** Classifies what a client of the SDK threw after its retries, for a problem to keep. */
export const failureOf = (error: unknown): AwsFailure => {
  if (error instanceof ApiFailure) return error.failure
  const failure = { kind: kindOf(error as SdkError), cause: causeOf(error as SdkError) }
  const why = refusalOf(failure)?.why
  return { ...failure, kind: (why && KIND_BY_CAUSE[why]) ?? failure.kind }
}

/** Like `failureOf`, but returns an error to throw. */
export const toFailure = (error: unknown): ApiFailure =>
  error instanceof ApiFailure ? error : new ApiFailure(failureOf(error), error)

/** Whether a Region is silent or broken. A refusal is an answer, and no reason to ask another. */
export const isOutage = (error: unknown): boolean => {
  const status = (error as SdkError).$metadata?.httpStatusCode ?? 0
  return status >= 500 || failureOf(error).kind === 'unreachable'
}

const kindOf = ({ name, code = '', $fault }: SdkError): AwsFailure['kind'] => {
  const byName = KINDS.find(([, names]) => names.test(name))
  if (byName !== undefined) return byName[0]
  // AWS's model blames the client for that error, but it names no mistake.
  if ($fault === 'client' && name !== 'CloudHsmServiceException') return 'rejected'
  return NETWORK_CODE.test(code) || TLS_CODE.test(code) ? 'unreachable' : 'failed'
}

/** Says why a call failed, if nothing is known but its error. */
export const causeOf = (thrown: SdkError): FailureCause => {
  if (thrown instanceof NoAccess) return thrown.why
  if (thrown instanceof TimedOut) return { reason: 'no-answer', ms: thrown.ms }
  const status = thrown.$metadata?.httpStatusCode ?? null
  if (thrown.name === 'SyntaxError' && status !== 429) return { reason: 'not-json', status }
  const error = awsErrorOf(thrown)
  const isClock = WRONG_TIME.test(`${error.name} ${error.message}`)
  return isClock ? { reason: 'wrong-clock', error } : { reason: 'error', error }
}

/** Returns an error's own words. AWS or a proxy may send anything, even a number. */
export const awsErrorOf = ({ name, message, code = '', $metadata }: SdkError): AwsError => {
  const status = $metadata?.httpStatusCode
  const line = String(message).replace(PARSER_HINT, '').replace(/\s+/g, ' ').trim()
  const refusal = readRefusal(String(name), line, status)
  // The SDK makes these up for a response that has neither a name nor a message.
  if ((name === 'Unknown' && message === 'UnknownError') || (name === 'SyntaxError' && status))
    return { name: `HTTP ${status}`, message: '', ...(refusal && { refusal }) }
  return {
    name: PLAIN_NAMES.includes(name) ? null : String(name),
    message: truncate(line, MAX_MESSAGE_LENGTH) || code,
    ...(refusal && { refusal }),
  }
}
