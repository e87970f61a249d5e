import { type AssumeRoleRequest, GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts'
import {
  fromEnv,
  fromIni,
  fromNodeProviderChain,
  fromTemporaryCredentials,
  fromTokenFile,
} from '@aws-sdk/credential-providers'
import type { AwsCredentialIdentity as Credentials } from '@smithy/types'
import type { FailureCause } from '../../common/problems/aws-failure.js'
import type { Secret } from '../../common/secret.js'
import type { AwsAccess } from '../access.js'
import { endpointOptions } from '../endpoint.js'
import { awsErrorOf, causeOf, NoAccess } from '../failure.js'
import { CaBundles } from '../http/ca-bundle.js'
import { AwsHttpHandler } from '../http/handler.js'
import {
  type Profile,
  readProfiles,
  selectedProfile,
  signInProfile,
  unknownProfile,
  usesEnvironmentKeys,
} from '../profiles.js'
import { regionFor } from '../regions.js'
import { within } from '../timeout.js'
import { fromCredentialProcess } from './credential-process.js'
import { StsRegions } from './sts-regions.js'

type Provider = () => Promise<Credentials>

const RENEW_BEFORE_MS = 5 * 60_000

/**
 * Long enough that the other Regions don't wait too, and short enough that a later call finds a new
 * login.
 */
const KEEP_FAILURE_MS = 2_000

const CREDENTIAL_SETTINGS =
  /^(aws_access_key_id|role_arn|web_identity_token_file|credential_process|sso_\w+|login_session)$/

/** Asks a person for the current code of an MFA device, which is named by its ARN. */
export type AskMfaCode = (device: string) => Promise<Secret>

/**
 * Signs in to AWS as the AWS CLI does. All clients with the same identity share one provider, so
 * that an MFA code is entered once.
 */
export class SignIn {
  /** The certificate authorities that all clients of this sign-in share. */
  readonly caBundles = new CaBundles()
  readonly #providers = new Map<string, Provider>()
  #lastPrompt: Promise<unknown> = Promise.resolve()

  /** @param askMfaCode is absent if no person can be asked */
  constructor(
    private readonly askMfaCode?: AskMfaCode,
    private readonly sts = new StsRegions(),
  ) {}

  /** Returns the provider of an identity. It throws `NoAccess`. */
  credentialsFor(access: AwsAccess): Provider {
    const { profile, roleArn, externalId, endpointUrl } = access
    const key = JSON.stringify([signInProfile(profile), roleArn, externalId, endpointUrl])
    const provider = this.#providers.get(key) ?? cached(() => this.#signIn(access))
    this.#providers.set(key, provider)
    return provider
  }

  async #signIn(access: AwsAccess): Promise<Credentials> {
    const { profile, region, endpointUrl, roleArn, externalId } = access
    const context: Attempt = {
      access: { profile, region, endpointUrl },
      caBundles: this.caBundles,
      sts: this.sts,
      ask: (device) => this.#ask(device),
    }
    if (roleArn === undefined) return baseCredentials(context)
    const base = await this.credentialsFor(context.access)()
    const role = { RoleArn: roleArn, RoleSessionName: 'lockstep', ExternalId: externalId }
    return assumeRole(base, role, context)
  }

  /** Two profiles may need a code at the same time, and a terminal shows one prompt at a time. */
  #ask(device: string): Promise<Secret | undefined> {
    const prompt = this.#lastPrompt.then(() => this.askMfaCode?.(device))
    this.#lastPrompt = prompt.catch(() => undefined)
    return prompt
  }
}

/**
 * If a profile configures credentials and they fail, the SDK's chain would move on to another
 * identity.
 */
const baseCredentials = async (context: Attempt): Promise<Credentials> => {
  const { access } = context
  const profiles = await readProfiles()
  const selected = selectedProfile(access.profile)
  if (selected !== null && profiles[selected] === undefined)
    throw unknownProfile(selected, profiles)
  if (usesEnvironmentKeys(access.profile)) return fromEnv()()

  const profile = selected ?? 'default'
  if (Object.keys(profiles[profile] ?? {}).some((key) => CREDENTIAL_SETTINGS.test(key))) {
    return fromProfile(profile, context)
  }
  const load: Step = (clientConfig) => fromNodeProviderChain({ profile, clientConfig })()
  const roleArn = process.env['AWS_WEB_IDENTITY_TOKEN_FILE'] && process.env['AWS_ROLE_ARN']
  const loading = roleArn
    ? runAtSts(load, context, await regionFor({ profile, roleArn }))
    : run(load, context)
  return loading.catch((cause: Error) => {
    if (cause instanceof NoAccess) throw cause
    throw new NoAccess({ reason: 'no-credentials', message: awsErrorOf(cause).message }, { cause })
  })
}

const cached = (load: Provider): Provider => {
  let current: { readonly credentials: Promise<Credentials>; validUntil: number } | undefined
  return () => {
    if (current !== undefined && Date.now() < current.validUntil) return current.credentials
    const entry = { credentials: load(), validUntil: Number.POSITIVE_INFINITY }
    entry.credentials.then(
      ({ expiration }) => {
        if (expiration) entry.validUntil = expiration.getTime() - RENEW_BEFORE_MS
      },
      () => {
        entry.validUntil = Date.now() + KEEP_FAILURE_MS
      },
    )
    current = entry
    return entry.credentials
  }
}

/** The limit for each step of a sign-in. A prompt has none. */
const STEP_MS = 60_000

interface Attempt {
  readonly access: AwsAccess
  readonly caBundles: CaBundles
  readonly sts: StsRegions
  /** Resolves to undefined if no person can be asked. */
  ask(device: string): Promise<Secret | undefined>
}

/** One step of a sign-in, which gets the options for its client. */
type Step<T = Credentials> = (client: {
  requestHandler: AwsHttpHandler
  region?: string
}) => Promise<T>

/** @throws {NoAccess} if a request got no response, or else the step's own error */
const run = async <T>(
  step: Step<T>,
  { access, caBundles }: Attempt,
  region?: string,
  done?: AbortSignal,
): Promise<T> => {
  const requestHandler = new AwsHttpHandler(access.profile, process.env, undefined, caBundles, done)
  try {
    return await within(STEP_MS, () => step({ requestHandler, ...(region && { region }) }))
  } catch (error) {
    throw requestHandler.failure ?? error
  } finally {
    requestHandler.destroy()
  }
}

/** Like `run`, for a step that calls STS and may be repeated in another Region. */
const runAtSts = <T>(step: Step<T>, context: Attempt, home: string): Promise<T> =>
  context.sts.ask(home, (region, done) => run(step, context, region, done))

type Role = AssumeRoleRequest & { readonly RoleArn: string; readonly RoleSessionName: string }

/**
 * Follows `source_profile` itself, so that an error names the profile that failed. The SDK does the
 * rest.
 * @param chain the profiles that led here
 * @throws {NoAccess}
 */
const fromProfile = async (
  name: string,
  context: Attempt,
  chain: string[] = [],
): Promise<Credentials> => {
  const profiles = await readProfiles()
  const profile = profiles[name]
  if (profile === undefined) throw unknownProfile(name, profiles, chain.at(-1))
  const {
    role_arn: RoleArn,
    source_profile: source,
    credential_process: command,
    mfa_serial: device,
  } = profile
  const hasKeys =
    profile['aws_access_key_id'] !== undefined && profile['aws_secret_access_key'] !== undefined

  // A profile with both keys and a role can be its own source.
  if (RoleArn !== undefined && source !== undefined && !(hasKeys && chain.length > 0)) {
    if (chain.includes(name)) {
      throw new NoAccess({ reason: 'profile-loop', profiles: [...chain, name] })
    }
    const base = await fromProfile(source, context, [...chain, name])
    const role = {
      RoleArn,
      RoleSessionName: profile['role_session_name'] || 'lockstep',
      ExternalId: profile['external_id'],
      DurationSeconds: Number(profile['duration_seconds'] || 3600),
      ...(device && { SerialNumber: device, TokenCode: await mfaCode(device, name, context) }),
    }
    const region = profile['region'] ?? context.access.region
    return assumeRole(base, role, { ...context, access: { ...context.access, region } })
  }
  if (command !== undefined && !hasKeys && profile['web_identity_token_file'] === undefined) {
    return fromCredentialProcess(name, command, STEP_MS)
  }
  const loading =
    RoleArn === undefined || hasKeys
      ? run((clientConfig) => fromIni({ profile: name, clientConfig })(), context)
      : roleOfHost(name, profile, RoleArn, context)
  return loading.catch((error: Error) => {
    throw error instanceof NoAccess ? error : signInError(error, name, profile)
  })
}

/** Assumes the role of a profile that has a `credential_source` or a web identity. */
const roleOfHost = async (name: string, profile: Profile, roleArn: string, context: Attempt) => {
  const { web_identity_token_file: webIdentityTokenFile, region } = profile
  const roleSessionName = profile['role_session_name'] || 'lockstep'
  // For a web identity, `fromIni` would drop the client's options.
  const load: Step = (clientConfig) =>
    webIdentityTokenFile === undefined
      ? fromIni({ profile: name, clientConfig })()
      : fromTokenFile({ webIdentityTokenFile, roleArn, roleSessionName, clientConfig })()
  return runAtSts(load, context, await regionFor({ profile: name, region }))
}

/** @throws {NoAccess} */
const assumeRole = async (
  base: Credentials,
  role: Role,
  context: Attempt,
): Promise<Credentials> => {
  const { TokenCode: code, ...params } = role
  const endpoint = await endpointOptions('sts', context.access)
  const home = await regionFor({ ...context.access, roleArn: role.RoleArn })
  const assume: Step = (client) =>
    fromTemporaryCredentials({
      masterCredentials: base,
      params,
      ...(code !== undefined && { mfaCodeProvider: async () => code }),
      clientConfig: { ...endpoint, ...client },
    })()
  const probe: Step<string | undefined> = async (client) => {
    const sts = new STSClient({ ...endpoint, ...client, credentials: base })
    await sts.send(new GetCallerIdentityCommand({}))
    return client.region
  }
  try {
    if (code === undefined || context.sts.choicesFor(home).length === 1)
      return await runAtSts(assume, context, home)
    // A code works once, and a Region that is failing may use it up without an answer.
    return await run(assume, context, await runAtSts(probe, context, home))
  } catch (cause) {
    if (cause instanceof NoAccess) throw cause
    throw new NoAccess(explainRole(cause as Error, role), { name: (cause as Error).name, cause })
  }
}

const explainRole = (thrown: Error, { RoleArn }: Role): FailureCause => {
  const error = awsErrorOf(thrown)
  if (/MultiFactorAuthentication/.test(error.message)) return { reason: 'mfa-rejected', error }
  if (error.name === 'AccessDenied') return { reason: 'role-denied', roleArn: RoleArn, error }
  return causeOf(thrown)
}

const signInError = (cause: Error, name: string, profile: Profile): NoAccess => {
  if (profile['role_arn'] !== undefined || profile['web_identity_token_file'] !== undefined)
    return new NoAccess(causeOf(cause), { name: cause.name, cause })
  return new NoAccess(explainProfile(awsErrorOf(cause).message, name, profile), { cause })
}

/** The SDK's credential providers tell their failures apart only by the message. */
const explainProfile = (message: string, profile: string, settings: Profile): FailureCause => {
  const isExpired = /expired|cannot refresh/i.test(message)
  if (settings['login_session'] !== undefined) {
    if (/insufficient permissions/i.test(message)) return { reason: 'login-denied', message }
    return { reason: 'no-session', profile, isSso: false, isExpired }
  }
  const isSso = Object.keys(settings).some((key) => key.startsWith('sso_'))
  if (isSso && /Forbidden|No access/i.test(message)) {
    const { sso_role_name: role = '', sso_account_id: account = '' } = settings
    return { reason: 'sso-role-denied', profile, role, account, message }
  }
  if (isSso && /aws sso login|expired|Unauthorized|session token/i.test(message))
    return { reason: 'no-session', profile, isSso, isExpired }
  return { reason: 'invalid-profile', profile, isSso, message }
}

const mfaCode = async (device: string, profile: string, { ask }: Attempt): Promise<string> => {
  const answer = await ask(device)
  if (answer === undefined) throw new NoAccess({ reason: 'mfa-not-asked', profile, device })
  const code = answer.reveal().trim()
  // AWS repeats a malformed code in its error, and it may be a password typed at the wrong prompt.
  if (!/^\d{6}$/.test(code)) throw new NoAccess({ reason: 'mfa-malformed', device })
  return code
}
