import { POLICIES, type Refusal } from '../common/problems/refusal.js'

/**
 * The first match counts. Each is tried on `Name: message`. A message also has the names of roles
 * and secrets, so a pattern matches either the error's name or several words.
 * Sources: IAM User Guide, "Troubleshoot access denied error messages"; KMS Developer Guide, "Key
 * states" and "Throttling"; the errors in the API references of Secrets Manager, DynamoDB and SNS.
 */
const PATTERNS: readonly (readonly [Refusal['why'], RegExp])[] = [
  ['throttled', /^\w*(Throttl|TooManyRequests|RequestLimitExceeded|ThroughputExceeded|SlowDown)/],
  ['throttled', /rate exceeded|exceeded the rate|too many requests|Error Code: Throttling/i],
  ['expired', /^(ExpiredToken|RequestExpired)|security token .* is expired/],
  ['bad-credentials', /^(UnrecognizedClient|InvalidClientTokenId|AuthFailure|\w*Signature)/],
  ['key-pending-deletion', /kms.* pending (replica )?deletion/i],
  ['key-disabled', /^KMSDisabled|kms.* is disabled|KMS key disabled/i],
  ['explicit-deny', /with an explicit deny/],
  // No change to a key's policy helps against these.
  ['not-allowed', /because no (\w+ control|permissions|session|VPC endpoint) /],
  ['key-denied', /^KMSAccessDenied|Access to KMS|KMS key access denied|perform: kms:/i],
  ['key-missing', /^KMSNotFound|:kms:\S+ (does not exist|is not found)/],
  ['key-unusable', /^(KMS|(De|En)cryptionFailure)|KMS \w+ error|(de|en)crypt the secret value/],
  ['secret-deleted', /(marked|scheduled) for deletion|marked deleted/],
  ['name-taken', /Secret name .*(already exists|currently replicated)/],
  ['not-allowed', /^\w*(AccessDenied|UnauthorizedOperation|AuthorizationError)|not authorized to/],
]

const ACTION = /to perform: ([\w-]{1,30}:\w{1,60})/
const KEY_ARN = /arn:aws[a-z-]*:kms:[a-z0-9-]+:\d{12}:key\/[\w-]{1,64}/

/** It bounds the work of the patterns. */
const MAX_LENGTH = 4_000

/** Finds the cause in an error of any AWS service, or in the status message of a replica. */
export const readRefusal = (name: string, message: string, status?: number): Refusal | null => {
  const text = `${name}: ${message}`.slice(0, MAX_LENGTH)
  const why = status === 429 ? 'throttled' : PATTERNS.find(([, words]) => words.test(text))?.[0]
  if (why === undefined) return null
  const policy = POLICIES.find((kind) =>
    new RegExp(` ${kind.replaceAll('-', '[- ]')}`, 'i').test(text),
  )
  const action = ACTION.exec(text)?.[1]
  const keyArn = KEY_ARN.exec(text)?.[0]
  return { why, ...(policy && { policy }), ...(action && { action }), ...(keyArn && { keyArn }) }
}
