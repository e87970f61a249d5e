import type { AssumeRoleRequest, ServiceInputTypes, ServiceOutputTypes } from '@aws-sdk/client-sts'
import type { AwsCredentialIdentity as Credentials } from '@smithy/types'
import pLimit from 'p-limit'
import { ExternalCommand } from '../core/errors/command.js'
import { catchExpected, hasCode, LockstepError, Message, Quotation } from '../core/errors/errors.js'
import type { Io } from '../core/io/io.js'
import { isSessionOf, parseArn } from './arn.js'
import { type Aws, type AwsScope, findCaller, type Identity } from './aws.js'
import type { AwsConnections } from './connections.js'
import {
  awsError,
  describeCredentialSource,
  isNetworkError,
  mayBeDisabledRegion,
  sdkErrorMessage,
  signInRemedy,
} from './errors.js'
import { profileName, readProfile, readProfiles } from './profiles.js'

const RENEW_BEFORE_MS = 60_000
/** A hook can't renew the credentials that it has got, so they must outlast a slow stage. */
const RENEW_FOR_HOOKS_BEFORE_MS = 30 * 60_000
/** Right after an MFA code, a second sign-in would gain nothing, and AWS refuses a repeated code. */
const MFA_IS_RECENT_MS = 5 * 60_000

/** The longest name of a role's session. Source: AWS STS API, `AssumeRole`. */
const MAX_SESSION_NAME_LENGTH = 64

/** Removes the shell's own credentials. Some SDKs prefer keys to a profile, and others a profile. */
const NO_CREDENTIALS = {
  AWS_ACCESS_KEY_ID: undefined,
  AWS_SECRET_ACCESS_KEY: undefined,
  AWS_SESSION_TOKEN: undefined,
  AWS_SECURITY_TOKEN: undefined,
  AWS_PROFILE: undefined,
  AWS_DEFAULT_PROFILE: undefined,
}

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
 * A `roleArn` is different: each Region assumes it through its own STS. A check on a good day thus
 * tries the same sign-in that a failover will need.
 *
 * A profile's own `role_arn` doesn't get that test, since it's assumed in only one Region. If STS
 * refuses it there, we don't try another Region.
 */
export class SignIn {
  readonly #sessions = new Map<string, PendingSignIn>()
  /**
   * Queues MFA prompts. Two profiles may need a code at once, but a terminal can show only one
   * prompt at a time.
   */
  readonly #inTurn = pLimit(1)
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
    const earlier = this.#sessions.get(key)
    const session = earlier ?? { region: scope.region, credentials: this.#signIn(scope) }
    this.#sessions.set(key, session)
    try {
      const credentials = await session.credentials
      if (earlier === undefined || !expiresWithin(RENEW_BEFORE_MS, credentials)) return credentials
      this.#forget(key, session)
    } catch (error) {
      this.#forget(key, session)
      if (session.region === scope.region || !hasCode(error, 'AWS_UNREACHABLE')) throw error
    }
    return this.credentialsFor(scope)
  }

  /**
   * See `Aws.variablesForHook`. An undefined value removes a variable. A hook that gets our keys
   * has no `AWS_PROFILE`, so its `aws` loses that profile's endpoints. Its `lockstep` can reach
   * another account only from those keys, or through a `profile` setting.
   */
  async variablesForHook(scope: AwsScope): Promise<NodeJS.ProcessEnv> {
    if (!this.#isGivenToHooks(scope)) return {}
    const needsPerson = !scope.roleArn && this.#mfaTimes.has(profileName(scope))
    // An earlier hook of the stage may have taken long.
    const canSignIn =
      !needsPerson &&
      !((await catchExpected(this.renewCredentials(scope))) instanceof LockstepError)
    const credentials = await this.credentialsFor(scope)
    // Some profiles only ever give short credentials. With the profile itself, a hook renews them.
    // That fails with `credential_source = Environment`, because we remove the keys that it needs.
    if (canSignIn && !scope.roleArn && expiresWithin(RENEW_FOR_HOOKS_BEFORE_MS, credentials))
      return { ...NO_CREDENTIALS, AWS_PROFILE: scope.profile }
    const { accessKeyId, secretAccessKey, sessionToken, expiration } = credentials
    return {
      ...NO_CREDENTIALS,
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
      AWS_SESSION_TOKEN: sessionToken,
      AWS_CREDENTIAL_EXPIRATION: expiration?.toISOString(),
      AWS_CA_BUNDLE: process.env['AWS_CA_BUNDLE'] || (await readProfile(scope))['ca_bundle'],
      LOCKSTEP_SIGNED_IN: signedInMark(scope, accessKeyId),
    }
  }

  /** See `Aws.renewCredentials`. */
  async renewCredentials(scope: AwsScope): Promise<number> {
    const old = await this.credentialsFor(scope)
    if (!expiresWithin(RENEW_FOR_HOOKS_BEFORE_MS, old)) return Infinity
    const mfaTime = this.#mfaTimes.get(profileName(scope)) ?? 0
    if (scope.roleArn === undefined && Date.now() - mfaTime < MFA_IS_RECENT_MS) return Infinity
    const fresh = await this.#signIn(scope)
    this.#sessions.set(sessionKey(scope), {
      region: scope.region,
      credentials: Promise.resolve(fresh),
    })
    const end = Number(fresh.expiration)
    const isSame = fresh.accessKeyId === old.accessKeyId && end === Number(old.expiration)
    return isSame ? end - Date.now() : Infinity
  }

  /** Tells whether a hook would find a different identity, or need an MFA code. */
  #isGivenToHooks(identity: Identity): boolean {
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
      // In a hook, the lockstep that runs it has signed in already.
      if (LOCKSTEP_SIGNED_IN === signedInMark(scope, AWS_ACCESS_KEY_ID)) return await fromEnv()()
      if (scope.roleArn === undefined) return await this.#fromProfile(scope)
      return await this.#assumeRole(scope.roleArn, scope)
    } catch (error) {
      throw signInError(error, scope)
    }
  }

  async #assumeRole(roleArn: string, scope: AwsScope): Promise<Credentials> {
    const { fromTemporaryCredentials } = await import('@aws-sdk/credential-providers')
    const base = { ...scope, region: scope.stsRegion ?? scope.region, roleArn: undefined }
    const masterCredentials = await this.credentialsFor(base)
    const caller = await findCaller(this.aws, base)
    // A role can't assume itself unless its trust says so. So only a new sign-in renews it.
    if (isSessionOf(roleArn, caller)) {
      const endsSoon = expiresWithin(RENEW_FOR_HOOKS_BEFORE_MS, masterCredentials)
      return endsSoon && !this.#mfaTimes.has(profileName(base))
        ? this.#signIn(base)
        : masterCredentials
    }
    return fromTemporaryCredentials({
      masterCredentials,
      params: { RoleArn: roleArn, RoleSessionName: sessionNameOf(caller) },
      clientConfig: await this.connections.optionsFor('sts', base),
      clientPlugins: [this.connections.timeoutPlugin(base)],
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
      // By default, the SDK would call STS in the profile's Region, which may be the one that is down.
      // An assumer keeps the first source credentials that it's given, so each role in a chain
      // needs a new assumer.
      roleAssumer: (source: Credentials, role: AssumeRoleRequest) =>
        sts.getDefaultRoleAssumer(options, plugins)(source, role),
      roleAssumerWithWebIdentity: sts.getDefaultRoleAssumerWithWebIdentity(options, plugins),
    }
    // A profile with its own credentials bypasses the SDK's provider chain. If those credentials
    // failed, the chain would move on to another identity.
    const hasOwn = Object.keys(profiles[profile] ?? {}).some((key) => CREDENTIAL_SETTINGS.test(key))
    return hasOwn ? fromIni(init)() : fromNodeProviderChain(init)()
  }

  async #askMfaCode(profile: string, device: string): Promise<string> {
    const answer = await this.#inTurn(() => this.io.askSecret(`MFA code of ${device}`))
    this.#mfaTimes.set(profile, Date.now())
    const code = answer.reveal().trim()
    // Validate the code here. AWS quotes a malformed code in its error, and the text may be a
    // password that was typed at the wrong prompt.
    if (/^\d{6}$/.test(code)) return code
    throw new LockstepError('AWS_SIGN_IN_FAILED', `the MFA code of ${device} must have six digits`)
  }
}

function sessionKey({ profile, roleArn, region, stsRegion = region }: AwsScope): string {
  return JSON.stringify([profile, roleArn, roleArn && stsRegion])
}

/** Returns the text that tells a lockstep in a hook whose keys the environment has. */
function signedInMark({ profile, roleArn }: Identity, accessKeyId: string | undefined): string {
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
  if (error instanceof LockstepError || isNetworkError(error))
    return awsError(error, 'the sign-in', scope)
  const headline = scope.roleArn
    ? `can't assume ${scope.roleArn} in ${scope.stsRegion ?? scope.region}`
    : `can't sign in to AWS with the profile "${profileName(scope)}"`
  // If `credential_process` fails, the SDK's error quotes the command and its output, which may
  // contain keys. So that text is replaced, and the SDK's error isn't kept as the `cause`.
  const words = sdkErrorMessage(error).replace(
    /Command failed: .*/,
    'Its credential_process failed.',
  )
  const optIn =
    mayBeDisabledRegion(error) &&
    'If this is an opt-in Region, the account that you sign in to must have enabled it too.'
  return new LockstepError(
    'AWS_SIGN_IN_FAILED',
    new Message(headline, new Quotation(words), optIn, describeCredentialSource(scope)),
    signInRemedy(scope),
  )
}
