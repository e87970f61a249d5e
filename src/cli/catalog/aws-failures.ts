import { REGIONS } from '../../aws/regions.js'
import type {
  AwsError,
  AwsFailure,
  ConnectionCause,
  FailureCause,
  HttpHost,
  NamedCaBundle,
  NamedProxy,
  ProcessFault,
  ResponseCause,
  SignInCause,
} from '../../common/problems/aws-failure.js'
import { refusalOf } from '../../common/problems/aws-failure.js'
import { nearest, shellWord } from '../../common/text.js'
import type { Advice } from '../error-report.js'
import { formatFault } from './file-faults.js'
import type { RefusedCall } from './refusals.js'
import { adviceOnRefusal } from './refusals.js'
import type { Said } from './row.js'

type Causes<Cause extends FailureCause> = {
  readonly [Reason in Cause['reason']]: (cause: Cause & { readonly reason: Reason }) => Said
}

/** Says in one line why a call to AWS failed, and what to do about it. */
export const wordsOfFailure = (failure: AwsFailure, call: RefusedCall = {}): Said => {
  const { cause } = failure
  // What the call itself needs is no help if the sign-in before it was denied.
  const refused = cause.reason === 'role-denied' ? assuming(cause.roleArn) : call
  return [...wordsOfCause(failure), ...adviceOnRefusal(refusalOf(failure), refused)]
}

const assuming = (roleArn: string): RefusedCall => ({
  allow: [`Allow sts:AssumeRole on ${roleArn}, and check its trust policy.`],
})

const wordsOfCause = ({ cause, signIn }: AwsFailure): Said => {
  const say = CAUSES[cause.reason] as (cause: FailureCause) => Said
  const [message, ...next] = say(cause)
  if (signIn === undefined) return [message, ...next]
  const { profile, roleArn } = signIn
  const credentials = profile === null ? 'default credentials' : `profile "${profile}"`
  const identity = roleArn === undefined ? credentials : `${credentials}, assuming ${roleArn}`
  return [message.startsWith(identity) ? message : `${identity}: ${message}`, ...next]
}

/** Suggests the Regions whose names are close to this text. */
export const guessRegion = (text: string): string[] => nearest(text, REGIONS).map(didYouMean)

const didYouMean = (name: string): string => `Did you mean ${name}?`

const formatError = ({ name, message }: AwsError): string => {
  if (name === null) return message || 'no reason given'
  return message === '' ? name : `${name}: ${message}`
}

const formatField = (field: string, ownerId: string | null): string =>
  ownerId === null ? field : `${field} in ${ownerId}`

const RESPONSE_CAUSES: Causes<ResponseCause> = {
  error: ({ error }) => [formatError(error)],
  'wrong-clock': ({ error }) => [
    `this host's clock differs from AWS's (${formatError(error)})`,
    "Correct this host's clock.",
  ],
  'not-json': ({ status }) => [`the response isn't JSON (HTTP ${status})`],
  'repeated-token': () => ['the same page token came twice'],
  'many-pages': ({ limit }) => [`the list has more than ${limit} pages`],
  'missing-field': ({ field, ownerId }) => [`the response has no ${formatField(field, ownerId)}`],
  'invalid-field': ({ field, ownerId, value }) => [
    `the response has an invalid ${formatField(field, ownerId)}: ${value}`,
  ],
  'no-answer': ({ ms }) => [`no answer within ${Math.round(ms / 100) / 10} s`],
  'later-than-others': ({ ms }) => [`gave up ${ms / 1000} s after the other Regions`],
}

const formatHost = ({ hostname, port }: HttpHost): string =>
  port === null ? hostname : `${hostname}:${port}`

const formatProxy = ({ protocol, host, variable }: NamedProxy): string =>
  `the proxy ${protocol}//${host} (${variable})`

const bypassProxy = ({ hostname }: HttpHost): Advice => ({
  text: 'Or bypass the proxy',
  command: `export NO_PROXY=${hostname}`,
})

const formatSetting = ({ setting }: NamedCaBundle): string =>
  setting === 'ca_bundle' ? "the profile's ca_bundle" : setting

const unusableBundle = (caBundle: NamedCaBundle, why: string): Said => [
  `the CA bundle ${caBundle.file} ${why}`,
  `Correct ${formatSetting(caBundle)}, or remove it.`,
]

const CONNECTION_CAUSES: Causes<ConnectionCause> = {
  'no-connection': ({ host, message, isAws }) => [
    message ?? `${formatHost(host)} timed out`,
    ...(isAws ? ['If this host needs a proxy to reach AWS, set HTTPS_PROXY.'] : []),
  ],
  'unknown-region': ({ hostname, region }) => [
    `can't find ${hostname}`,
    `Check that ${region} is a Region.`,
    ...guessRegion(region),
  ],
  'invalid-proxy': ({ variable }) => [`${variable} isn't the URL of an HTTP proxy`],
  'proxy-unreachable': ({ host, proxy, message }) => [
    `can't reach ${formatHost(host)} through ${formatProxy(proxy)}: ${message ?? 'timed out'}`,
    `Check ${proxy.variable}.`,
    bypassProxy(host),
  ],
  'proxy-refused': ({ host, proxy, status }) => [
    `${formatProxy(proxy)} refused ${formatHost(host)} (HTTP ${status})`,
    'Allow it there.',
    bypassProxy(host),
  ],
  'proxy-login': ({ proxy, hasLogin }) => [
    `${formatProxy(proxy)} ${hasLogin ? 'rejected the' : 'requires a'} login (HTTP 407)`,
    `Set ${proxy.variable} to ${proxy.protocol}//USER:PASSWORD@${proxy.host}, with the password URL-encoded.`,
  ],
  untrusted: ({ host, message, caBundle }) => [
    `can't verify the TLS certificate of ${formatHost(host)}: ${message}`,
    caBundle === null
      ? 'Set AWS_CA_BUNDLE to a PEM file with the CA of your proxy or endpoint.'
      : `Add its CA to ${caBundle.file} (${formatSetting(caBundle)}).`,
  ],
  'certificate-dates': ({ host, message }) => [
    `the TLS certificate of ${formatHost(host)} isn't valid now: ${message}`,
    { text: 'Check the clock', command: 'date -u' },
  ],
  'ca-bundle-unreadable': ({ caBundle, fault }) => unusableBundle(caBundle, formatFault(fault)),
  'ca-bundle-empty': ({ caBundle }) => unusableBundle(caBundle, 'contains no certificate'),
  'ca-bundle-invalid': ({ caBundle }) =>
    unusableBundle(caBundle, 'contains an invalid certificate'),
}

const LIST_PROFILES = { text: 'See your profiles', command: 'aws configure list-profiles' }

const onProfile = (text: string, command: string, profile: string): Advice => ({
  text,
  command: `aws ${command} --profile ${shellWord(profile)}`,
})

const formatProcessFault = (fault: ProcessFault): string => {
  switch (fault.kind) {
    case 'failed':
      return fault.error
    case 'no-json':
      return 'printed no JSON with "Version": 1'
    case 'no-keys':
      return 'printed no AccessKeyId or no SecretAccessKey'
    case 'invalid-expiration':
      return 'printed an invalid Expiration'
    case 'expired':
      return `printed keys that expired at ${fault.at}`
  }
}

const SIGN_IN_CAUSES: Causes<SignInCause> = {
  'no-credentials': ({ message }) => [message, 'Add --profile, or set AWS_PROFILE.', LIST_PROFILES],
  'unknown-profile': ({ profile, usedBy, similar }) => [
    usedBy === null
      ? `profile "${profile}" doesn't exist`
      : `source_profile "${profile}" of profile "${usedBy}" doesn't exist`,
    ...similar.map(didYouMean),
    LIST_PROFILES,
  ],
  'profile-loop': ({ profiles }) => [
    `source_profile has a loop: ${profiles.join(' -> ')}`,
    'Give one of these profiles a source_profile that has credentials.',
  ],
  'invalid-profile': ({ profile, isSso, message }) => [
    message,
    onProfile('Correct the profile', isSso ? 'configure sso' : 'configure', profile),
  ],
  'no-session': ({ profile, isSso, isExpired }) => {
    const session = `the ${isSso ? 'SSO' : 'login'} session of profile "${profile}"`
    return [
      isExpired ? `${session} has expired` : `${session} is missing or invalid`,
      onProfile('Sign in', isSso ? 'sso login' : 'login', profile),
    ]
  },
  'login-denied': ({ message }) => [message, 'Allow signin:CreateOAuth2Token.'],
  'sso-role-denied': ({ profile, role, account, message }) => [
    `profile "${profile}" has no access to ${role} in account ${account}: ${message}`,
    onProfile('Correct the profile', 'configure sso', profile),
  ],
  'role-denied': ({ error }) => [formatError(error)],
  'mfa-not-asked': ({ profile, device }) => [
    `can't read the MFA code of ${device} from a terminal`,
    {
      text: 'Sign in first, and then run lockstep without --profile',
      command: `eval "$(aws configure export-credentials --profile ${shellWord(profile)} --format env)"`,
    },
  ],
  'mfa-malformed': ({ device }) => [`the MFA code of ${device} must have six digits`],
  'mfa-rejected': ({ error }) => [
    formatError(error),
    'Try again with the next code. AWS accepts each code once.',
  ],
  'credential-process': ({ profile, fault, lastLine }) => {
    const message = `the credential_process of profile "${profile}" ${formatProcessFault(fault)}`
    return [
      lastLine === '' ? message : `${message}: ${lastLine}`,
      'Run its command yourself. It must print credentials as JSON.',
    ]
  },
}

const CAUSES: Causes<FailureCause> = { ...RESPONSE_CAUSES, ...CONNECTION_CAUSES, ...SIGN_IN_CAUSES }

/** A failure in one line, for a journal. It has the advice that no `Refusal` gives. */
export const formatFailure = (failure: AwsFailure): string =>
  wordsOfCause(failure).map(formatAdvice).join('; ')

const formatAdvice = (advice: Advice): string => {
  if (typeof advice === 'string') return advice
  return 'command' in advice ? `${advice.text}: ${advice.command}` : advice.text
}
