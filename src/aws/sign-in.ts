import type { AssumeRoleRequest, ServiceInputTypes, ServiceOutputTypes } from '@aws-sdk/client-sts'
import type { AwsCredentialIdentity as Credentials } from '@smithy/types'
import pLimit from 'p-limit'
import { catchExpected, hasCode, LockstepError, Message, Quotation } from '../core/errors/errors.js'
import type { Io } from '../core/io/io.js'
import { ExternalCommand } from '../core/steps/command.js'
import { isSessionOf, parseArn } from './arn.js'
import { type Aws, type AwsScope, fetchCallerOrUnknown, type Identity } from './aws.js'
import type { AwsConnections } from './connections.js'
import {
  awsError,
  describeCredentialSource,
  isClockSkew,
  isNetworkError,
  mayBeDisabledRegion,
  sdkErrorMessage,
  signInRemedy,
} from './errors.js'
import { profileName, readProfile, readProfiles } from './profiles.js'

/** The least time that credentials must have left for our own calls. With less, we renew them. */
const RENEW_BEFORE_MS = 60_000
/**
 * The least time that credentials should have left when a hook gets them. A hook can't renew the
 * keys that it's given, so they must outlast a slow stage.
 */
const RENEW_FOR_HOOKS_BEFORE_MS = 30 * 60_000
/**
 * How long an MFA code counts as recent, so that `renewAwsCredentials` doesn't sign in again. A second
 * sign-in would gain nothing that soon, and AWS refuses a repeated code.
 */
const MFA_IS_RECENT_MS = 5 * 60_000

/** The longest name of a role's session. Source: AWS STS API, `AssumeRole`. */
const MAX_SESSION_NAME_LENGTH = 64

/**
 * The overrides that remove the shell's own credentials from a hook's environment. Both the keys
 * and the profile must go, because SDKs differ in which of the two they prefer.
 */
const NO_CREDENTIALS = {
  AWS_ACCESS_KEY_ID: undefined,
  AWS_SECRET_ACCESS_KEY: undefined,
  AWS_SESSION_TOKEN: undefined,
  AWS_SECURITY_TOKEN: undefined,
  AWS_PROFILE: undefined,
  AWS_DEFAULT_PROFILE: undefined,
}

/** Matches the settings with which a profile supplies credentials of its own. */
const CREDENTIAL_SETTINGS =
  /^(aws_access_key_id|role_arn|credential_process|sso_\w+|login_session)$/

/** One sign-in, which may still be in progress. If it needs STS, it calls STS in `region`. */
interface PendingSignIn {
  readonly region: string
  readonly credentials: Promise<Credentials>
}

/**
 * Signs in to AWS as the AWS CLI does. All Regions share a profile's credentials, so that an MFA
 * code is entered only once. They are fetched through the first Region that needs them, and if that
 * Region doesn't answer, the next Region tries for itself.
 *
 * A `roleArn` is different: each Region assumes it through its own STS. A routine `check` thus
 * tests the same sign-in that a failover will need.
 *
 * A profile's own `role_arn` doesn't get that test, since it's assumed in only one Region. If STS
 * refuses it there, we don't try another Region.
 */
export class SignIn {
  readonly #sessions = new Map<string, PendingSignIn>()
  /**
   * Queues MFA prompts. Two profiles may need a code at the same time, but a terminal can show only
   * one prompt at a time.
   */
  readonly #enqueuePrompt = pLimit(1)
  /** When each profile last asked for an MFA code, in milliseconds since 1970. */
  readonly #mfaTimes = new Map<string, number>()

  constructor(
    private readonly io: Io,
    private readonly connections: AwsConnections,
    private readonly aws: Aws,
  ) {}

  /**
   * Returns the credentials of the scope's identity, and signs in again if they expire soon.
   * @throws {LockstepError} `AWS_SIGN_IN_FAILED`, `AWS_UNREACHABLE`, or an error of
   * `Io.askSecret`
   */
  async credentialsFor(scope: AwsScope): Promise<Credentials> {
    const key = sessionKey(scope)
    const cachedSession = this.#sessions.get(key)
    const session = cachedSession ?? { region: scope.region, credentials: this.#signIn(scope) }
    this.#sessions.set(key, session)
    try {
      const credentials = await session.credentials
      if (cachedSession === undefined || !expiresWithin(RENEW_BEFORE_MS, credentials))
        return credentials
      this.#forget(key, session)
    } catch (error) {
      this.#forget(key, session)
      if (session.region === scope.region || !hasCode(error, 'AWS_UNREACHABLE')) throw error
    }
    return this.credentialsFor(scope)
  }

  /**
   * Returns the environment variables with which a hook acts as this identity, as
   * `Aws.variablesForHook` describes. An undefined value removes a variable.
   *
   * A hook that gets our keys has no `AWS_PROFILE`. So the AWS CLI in that hook doesn't use the
   * profile's custom endpoints, and a `lockstep` in it can reach another account only by starting
   * from those keys, or through a `profile` setting.
   */
  async variablesForHook(scope: AwsScope): Promise<NodeJS.ProcessEnv> {
    if (!this.#mustPassToHooks(scope)) return {}
    const needsMfa = !scope.roleArn && this.#mfaTimes.has(profileName(scope))
    // Renew before each hook, because an earlier hook of the stage may have taken a long time.
    const canSignIn =
      !needsMfa &&
      !((await catchExpected(this.renewAwsCredentials(scope))) instanceof LockstepError)
    const credentials = await this.credentialsFor(scope)
    // Some profiles only ever give short-lived credentials. Pass on the profile itself then, so
    // that the hook can renew them. That fails with `credential_source = Environment`, because we
    // remove the keys that such a profile needs.
    if (canSignIn && !scope.roleArn && expiresWithin(RENEW_FOR_HOOKS_BEFORE_MS, credentials))
      return { ...NO_CREDENTIALS, AWS_PROFILE: scope.profile }
    const { accessKeyId, secretAccessKey, sessionToken, expiration } = credentials
    const { env } = process
    const profile = await readProfile(scope)
    return {
      ...NO_CREDENTIALS,
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
      AWS_SESSION_TOKEN: sessionToken,
      AWS_CREDENTIAL_EXPIRATION: expiration?.toISOString(),
      AWS_CA_BUNDLE: env['AWS_CA_BUNDLE'] || profile['ca_bundle'],
      AWS_USE_FIPS_ENDPOINT:
        env['AWS_USE_FIPS_ENDPOINT'] || onlyIfTrue(profile['use_fips_endpoint']),
      AWS_USE_DUALSTACK_ENDPOINT:
        env['AWS_USE_DUALSTACK_ENDPOINT'] || onlyIfTrue(profile['use_dualstack_endpoint']),
      LOCKSTEP_SIGNED_IN: signedInMarker(scope, accessKeyId),
    }
  }

  /**
   * Signs in again if the credentials expire too soon for a hook. See `Aws.renewAwsCredentials` for
   * the result.
   */
  async renewAwsCredentials(scope: AwsScope): Promise<number> {
    const oldCredentials = await this.credentialsFor(scope)
    if (!expiresWithin(RENEW_FOR_HOOKS_BEFORE_MS, oldCredentials)) return Infinity
    const mfaTime = this.#mfaTimes.get(profileName(scope)) ?? 0
    if (scope.roleArn === undefined && Date.now() - mfaTime < MFA_IS_RECENT_MS) return Infinity
    const newCredentials = await this.#signIn(scope)
    this.#sessions.set(sessionKey(scope), {
      region: scope.region,
      credentials: Promise.resolve(newCredentials),
    })
    const expiresAt = Number(newCredentials.expiration)
    const isSame =
      newCredentials.accessKeyId === oldCredentials.accessKeyId &&
      expiresAt === Number(oldCredentials.expiration)
    return isSame ? expiresAt - Date.now() : Infinity
  }

  /**
   * Tells whether hooks must be given our credentials. They must if a hook would otherwise find a
   * different identity, or need an MFA code.
   */
  #mustPassToHooks(identity: Identity): boolean {
    return (
      Boolean(identity.profile ?? identity.roleArn) || this.#mfaTimes.has(profileName(identity))
    )
  }

  #forget(key: string, session: PendingSignIn): void {
    if (this.#sessions.get(key) === session) this.#sessions.delete(key)
  }

  async #signIn(scope: AwsScope): Promise<Credentials> {
    const { fromEnv } = await import('@aws-sdk/credential-providers')
    const { LOCKSTEP_SIGNED_IN, AWS_ACCESS_KEY_ID } = process.env
    try {
      // If this process runs in a hook, the parent lockstep may have passed on these credentials.
      if (LOCKSTEP_SIGNED_IN === signedInMarker(scope, AWS_ACCESS_KEY_ID)) return await fromEnv()()
      if (scope.roleArn === undefined) return await this.#fromProfile(scope)
      return await this.#assumeRole(scope.roleArn, scope)
    } catch (error) {
      throw signInError(error, scope)
    }
  }

  async #assumeRole(roleArn: string, scope: AwsScope): Promise<Credentials> {
    const { fromTemporaryCredentials } = await import('@aws-sdk/credential-providers')
    const baseScope = { ...scope, region: scope.stsRegion ?? scope.region, roleArn: undefined }
    const masterCredentials = await this.credentialsFor(baseScope)
    const caller = await fetchCallerOrUnknown(this.aws, baseScope)
    // If the caller already has this role, don't assume it again: a role can't assume itself unless
    // its trust policy allows that. Only a new sign-in can then renew the credentials.
    if (isSessionOf(roleArn, caller)) {
      const endsSoon = expiresWithin(RENEW_FOR_HOOKS_BEFORE_MS, masterCredentials)
      return endsSoon && !this.#mfaTimes.has(profileName(baseScope))
        ? this.#signIn(baseScope)
        : masterCredentials
    }
    return fromTemporaryCredentials({
      masterCredentials,
      params: { RoleArn: roleArn, RoleSessionName: sessionNameOf(caller) },
      clientConfig: await this.connections.optionsFor('sts', baseScope),
      clientPlugins: [this.connections.timeoutPlugin(baseScope)],
    })()
  }

  async #fromProfile(scope: AwsScope): Promise<Credentials> {
    const { fromEnv, fromIni, fromNodeProviderChain } = await import(
      '@aws-sdk/credential-providers'
    )
    const profile = profileName(scope)
    const profiles = await readProfiles()
    if (profile !== 'default' && profiles[profile] === undefined) {
      const message = new Message(
        `the AWS profile "${profile}" doesn't exist`,
        describeCredentialSource(scope),
      )
      throw new LockstepError('AWS_SIGN_IN_FAILED', message, {
        instruction: 'See your profiles:',
        command: ExternalCommand.of('aws configure list-profiles'),
      })
    }
    // As in the AWS CLI, keys in the environment override AWS_PROFILE, but not a named profile.
    if (scope.profile === undefined && process.env['AWS_ACCESS_KEY_ID']) return fromEnv()()

    const sts = await import('@aws-sdk/client-sts')
    const options = await this.connections.optionsFor('sts', scope)
    const plugins = [this.connections.timeoutPlugin<ServiceInputTypes, ServiceOutputTypes>(scope)]
    const init = {
      profile,
      // No Region is set here, because the SSO client gets these options too, and has its own.
      clientConfig: { requestHandler: options.requestHandler },
      // The SDK would warn on stderr that a named profile overrides keys in the environment.
      logger: { debug() {}, info() {}, warn() {}, error() {} },
      mfaCodeProvider: (device: string) => this.#askMfaCode(profile, device),
      // By default, the SDK would call STS in the profile's Region, which may be down.
      // An assumer keeps the first source credentials that it's given, so each role in a chain
      // needs a new assumer.
      roleAssumer: (source: Credentials, role: AssumeRoleRequest) =>
        sts.getDefaultRoleAssumer(options, plugins)(source, role),
      roleAssumerWithWebIdentity: sts.getDefaultRoleAssumerWithWebIdentity(options, plugins),
    }
    // A profile with its own credentials bypasses the SDK's provider chain. If those credentials
    // failed, the chain would move on to another identity.
    const hasOwnCredentials = Object.keys(profiles[profile] ?? {}).some((key) =>
      CREDENTIAL_SETTINGS.test(key),
    )
    return hasOwnCredentials ? fromIni(init)() : fromNodeProviderChain(init)()
  }

  async #askMfaCode(profile: string, device: string): Promise<string> {
    const answer = await this.#enqueuePrompt(() => this.io.askSecret(`MFA code of ${device}`))
    this.#mfaTimes.set(profile, Date.now())
    const code = answer.reveal().trim()
    // Validate the code here. AWS quotes a malformed code in its error, and the text may be a
    // password that was typed at the wrong prompt.
    if (/^\d{6}$/.test(code)) return code
    throw new LockstepError('AWS_SIGN_IN_FAILED', `the MFA code of ${device} must have six digits`)
  }
}

/** Drops a profile's `false`, which as a variable would override the `true` of a hook's own profile. */
function onlyIfTrue(setting: string | undefined): string | undefined {
  return setting?.toLowerCase() === 'true' ? setting : undefined
}

function sessionKey({ profile, roleArn, region, stsRegion = region }: AwsScope): string {
  return JSON.stringify([profile, roleArn, roleArn && stsRegion])
}

/**
 * Returns the value of `LOCKSTEP_SIGNED_IN`. It tells a lockstep that runs in a hook which identity
 * the keys in its environment belong to.
 */
function signedInMarker({ profile, roleArn }: Identity, accessKeyId: string | undefined): string {
  return JSON.stringify({ profile, roleArn, accessKeyId })
}

/**
 * Names a role's session after its caller, so that CloudTrail in the role's account shows the
 * person. A caller's ARN ends in the name of a user, or in that of a session, as with SSO.
 */
function sessionNameOf(callerArn: string): string {
  const name = parseArn(callerArn)?.resource.split('/').at(-1)
  const text = name ? `lockstep-${name}` : 'lockstep'
  return text.replaceAll(/[^\w+=,.@-]/g, '-').slice(0, MAX_SESSION_NAME_LENGTH)
}

function expiresWithin(ms: number, { expiration }: Credentials): boolean {
  return expiration !== undefined && expiration.getTime() - Date.now() < ms
}

function signInError(error: unknown, scope: AwsScope): LockstepError {
  if (error instanceof LockstepError || isNetworkError(error) || isClockSkew(error))
    return awsError(error, 'the sign-in', scope)
  const headline = scope.roleArn
    ? `can't assume ${scope.roleArn} in ${scope.stsRegion ?? scope.region}`
    : `can't sign in to AWS with the profile "${profileName(scope)}"`
  // If `credential_process` fails, the SDK's error quotes the command and its output, which may
  // contain keys. So that text is replaced, and the SDK's error isn't kept as the `cause`.
  const reason = sdkErrorMessage(error).replace(
    /Command failed: .*/,
    'Its credential_process failed.',
  )
  const optInHint =
    mayBeDisabledRegion(error) &&
    'If this is an opt-in Region, the account that you sign in to must have enabled it too.'
  return new LockstepError(
    'AWS_SIGN_IN_FAILED',
    new Message(headline, new Quotation(reason), optInHint, describeCredentialSource(scope)),
    signInRemedy(scope),
  )
}
