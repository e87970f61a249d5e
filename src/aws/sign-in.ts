import type { AssumeRoleRequest, ServiceInputTypes, ServiceOutputTypes } from '@aws-sdk/client-sts'
import {
  fromEnv,
  fromIni,
  fromNodeProviderChain,
  fromTemporaryCredentials,
} from '@aws-sdk/credential-providers'
import type { AwsCredentialIdentity as Credentials } from '@smithy/types'
import pLimit from 'p-limit'
import { CommandLine, hasCode, LockstepError, Message, Quotation } from '../common/errors.js'
import type { Operator } from '../common/operator.js'
import { nearest } from '../common/text.js'
import type { AwsScope } from './aws.js'
import type { Connections } from './connections.js'
import { awsError, isNetworkError, messageOf, signInHints } from './errors.js'
import { profileName, readProfiles } from './profiles.js'

const RENEW_BEFORE_MS = 60_000

const CREDENTIAL_SETTINGS =
  /^(aws_access_key_id|role_arn|credential_process|sso_\w+|login_session)$/

/** One sign-in, which may still be in progress. If it needs STS, it calls STS in `region`. */
interface PendingSignIn {
  readonly region: string
  readonly credentials: Promise<Credentials>
}

/**
 * Signs in to AWS as the AWS CLI does. All Regions share an identity's credentials, so that an MFA
 * code is entered only once. The credentials are fetched through the first Region that needs them.
 * If that Region doesn't answer, the next Region tries for itself.
 */
export class SignIn {
  readonly #sessions = new Map<string, PendingSignIn>()
  /**
   * Queues MFA prompts. Two profiles may need a code at once, but a terminal can show only one
   * prompt at a time.
   */
  readonly #inTurn = pLimit(1)

  constructor(
    private readonly operator: Operator,
    private readonly connections: Connections,
  ) {}

  /**
   * Returns the credentials of the scope's identity, and signs in again if they expire soon.
   * @throws {LockstepError} `AWS_SIGN_IN_FAILED`, `AWS_UNREACHABLE`, or an error of
   * `Operator.askSecret`
   */
  async credentialsFor(scope: AwsScope): Promise<Credentials> {
    const key = JSON.stringify([scope.profile, scope.roleArn])
    const earlier = this.#sessions.get(key)
    const session = earlier ?? { region: scope.region, credentials: this.#signIn(scope) }
    this.#sessions.set(key, session)
    try {
      const credentials = await session.credentials
      if (earlier === undefined || !expiresSoon(credentials)) return credentials
      this.#forget(key, session)
    } catch (error) {
      this.#forget(key, session)
      if (session.region === scope.region || !hasCode(error, 'AWS_UNREACHABLE')) throw error
    }
    return this.credentialsFor(scope)
  }

  #forget(key: string, session: PendingSignIn): void {
    if (this.#sessions.get(key) === session) this.#sessions.delete(key)
  }

  async #signIn(scope: AwsScope): Promise<Credentials> {
    const { roleArn, ...base } = scope
    try {
      if (roleArn === undefined) return await this.#fromProfile(scope)
      return await fromTemporaryCredentials({
        masterCredentials: await this.credentialsFor(base),
        params: { RoleArn: roleArn, RoleSessionName: 'lockstep' },
        clientConfig: await this.connections.optionsFor('sts', scope),
        clientPlugins: [this.connections.silenceWatcher(scope)],
      })()
    } catch (error) {
      throw signInError(error, scope)
    }
  }

  async #fromProfile(scope: AwsScope): Promise<Credentials> {
    const profile = profileName(scope)
    const profiles = await readProfiles()
    if (profile !== 'default' && profiles[profile] === undefined) {
      const guesses = nearest(profile, Object.keys(profiles)).map((name) => `Did you mean ${name}?`)
      throw new LockstepError('AWS_SIGN_IN_FAILED', `the AWS profile "${profile}" doesn't exist`, [
        ...guesses,
        'To see your profiles:',
        new CommandLine('aws configure list-profiles'),
      ])
    }
    // As in the AWS CLI, keys in the environment override AWS_PROFILE, but not a named profile.
    if (scope.profile === undefined && process.env['AWS_ACCESS_KEY_ID']) return fromEnv()()

    const sts = await this.connections.optionsFor('sts', scope)
    const init = {
      profile,
      // No Region is set here, because the SSO client gets these options too, and has its own.
      clientConfig: { requestHandler: sts.requestHandler },
      // The SDK would warn on stderr that a named profile overrides keys in the environment.
      logger: { debug() {}, info() {}, warn() {}, error() {} },
      mfaCodeProvider: (device: string) => this.#askMfaCode(device),
      ...(await this.#roleAssumers(scope)),
    }
    // A profile with its own credentials bypasses the SDK's provider chain. If those credentials
    // failed, the chain would move on to another identity.
    const hasOwn = Object.keys(profiles[profile] ?? {}).some((key) => CREDENTIAL_SETTINGS.test(key))
    return hasOwn ? fromIni(init)() : fromNodeProviderChain(init)()
  }

  /**
   * Returns functions that assume a profile's roles through STS in the scope's Region. By default,
   * the SDK would call STS in the profile's Region, which may be the one that is down.
   */
  async #roleAssumers(scope: AwsScope) {
    const sts = await import('@aws-sdk/client-sts')
    const options = await this.connections.optionsFor('sts', scope)
    const plugins = [this.connections.silenceWatcher<ServiceInputTypes, ServiceOutputTypes>(scope)]
    return {
      // An assumer keeps the first source credentials that it's given, so each role in a chain
      // needs a new assumer.
      roleAssumer: (source: Credentials, role: AssumeRoleRequest) =>
        sts.getDefaultRoleAssumer(options, plugins)(source, role),
      roleAssumerWithWebIdentity: sts.getDefaultRoleAssumerWithWebIdentity(options, plugins),
    }
  }

  async #askMfaCode(device: string): Promise<string> {
    const answer = await this.#inTurn(() => this.operator.askSecret(`MFA code of ${device}`))
    const code = answer.reveal().trim()
    // Validate the code here. AWS quotes a malformed code in its error, and the text may be a
    // password that was typed at the wrong prompt.
    if (/^\d{6}$/.test(code)) return code
    throw new LockstepError('AWS_SIGN_IN_FAILED', `the MFA code of ${device} must have six digits`)
  }
}

function expiresSoon({ expiration }: Credentials): boolean {
  return expiration !== undefined && expiration.getTime() - Date.now() < RENEW_BEFORE_MS
}

function signInError(error: unknown, scope: AwsScope): LockstepError {
  if (error instanceof LockstepError || isNetworkError(error))
    return awsError(error, 'the sign-in', scope)
  const headline = scope.roleArn
    ? `can't assume ${scope.roleArn}`
    : `can't sign in to AWS with the profile "${profileName(scope)}"`
  // If `credential_process` fails, the SDK's error quotes the command and its output, which may
  // contain keys. So that text is replaced, and the SDK's error isn't kept as the `cause`.
  const words = messageOf(error).replace(/Command failed: .*/, 'Its credential_process failed.')
  return new LockstepError(
    'AWS_SIGN_IN_FAILED',
    new Message(headline, new Quotation(words)),
    signInHints(scope),
  )
}
