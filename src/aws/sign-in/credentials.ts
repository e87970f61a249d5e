import type { AssumeRoleRequest } from '@aws-sdk/client-sts'
import {
  fromEnv,
  fromIni,
  fromNodeProviderChain,
  fromTemporaryCredentials,
} from '@aws-sdk/credential-providers'
import type { AwsCredentialIdentity as Credentials } from '@smithy/types'
import type { Advice } from '../../common/errors.js'
import type { Secret } from '../../common/secret.js'
import { shellWord } from '../../common/text.js'
import type { AwsAccess } from '../access.js'
import { endpointOptions } from '../endpoint.js'
import { NoAccess } from '../failure.js'
import { CaBundles } from '../http/ca-bundle.js'
import { AwsHttpHandler } from '../http/handler.js'
import {
  LIST_PROFILES,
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
  constructor(private readonly askMfaCode?: AskMfaCode) {}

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
      handler: new AwsHttpHandler(profile, process.env, undefined, this.caBundles),
      ask: (device) => this.#ask(device),
    }
    try {
      if (roleArn === undefined) return await baseCredentials(context)
      const base = await this.credentialsFor(context.access)()
      const role = { RoleArn: roleArn, RoleSessionName: 'lockstep', ExternalId: externalId }
      return await assumeRole(base, role, context)
    } finally {
      context.handler.destroy()
    }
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
  const { access, handler } = context
  const profiles = await readProfiles()
  const selected = selectedProfile(access.profile)
  if (selected !== null && profiles[selected] === undefined)
    throw unknownProfile(selected, profiles)
  if (usesEnvironmentKeys(access.profile)) return fromEnv()()

  const profile = selected ?? 'default'
  if (Object.keys(profiles[profile] ?? {}).some((key) => CREDENTIAL_SETTINGS.test(key))) {
    return fromProfile(profile, context)
  }
  const chain = fromNodeProviderChain({ profile, clientConfig: { requestHandler: handler } })
  return within(STEP_MS, () => chain()).catch((cause: Error) => {
    throw (
      handler.failure ??
      new NoAccess(cause.message, ['Add --profile, or set AWS_PROFILE.', LIST_PROFILES], { cause })
    )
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
  readonly handler: AwsHttpHandler
  /** Resolves to undefined if no person can be asked. */
  ask(device: string): Promise<Secret | undefined>
}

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
      throw new NoAccess(`source_profile has a loop: ${[...chain, name].join(' -> ')}`, [
        'Give one of these profiles a source_profile that has credentials.',
      ])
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
  const load = fromIni({ profile: name, clientConfig: { requestHandler: context.handler } })
  return within(STEP_MS, () => load()).catch((error: Error) => {
    throw context.handler.failure ?? signInError(error, name, profile)
  })
}

/** @throws {NoAccess} */
const assumeRole = async (
  base: Credentials,
  role: Role,
  { access, handler }: Attempt,
): Promise<Credentials> => {
  const { TokenCode: code, ...params } = role
  const load = fromTemporaryCredentials({
    masterCredentials: base,
    params,
    ...(code !== undefined && { mfaCodeProvider: async () => code }),
    clientConfig: {
      ...(await endpointOptions('sts', access)),
      region: await regionFor({ ...access, roleArn: role.RoleArn }),
      requestHandler: handler,
    },
  })
  return within(STEP_MS, () => load()).catch((cause: Error) => {
    throw (
      handler.failure ??
      new NoAccess(cause.message, roleAdvice(cause, role), { name: cause.name, cause })
    )
  })
}

const roleAdvice = ({ name, message }: Error, { RoleArn }: Role): Advice[] => {
  if (/MultiFactorAuthentication/.test(message))
    return ['Try again with the next code. AWS accepts each code once.']
  return name === 'AccessDenied'
    ? [`Allow sts:AssumeRole on ${RoleArn}, and check its trust policy.`]
    : []
}

const signInError = (cause: Error, name: string, profile: Profile): NoAccess => {
  const has = (prefix: string) => Object.keys(profile).some((key) => key.startsWith(prefix))
  const reason = cause.message.replace(/\s+/g, ' ').trim()
  const fixWith = (message: string, text: string, command: string) =>
    new NoAccess(message, [{ text, command: `aws ${command} --profile ${shellWord(name)}` }], {
      cause,
    })
  const state = /expired|cannot refresh/i.test(reason) ? 'has expired' : 'is missing or invalid'

  if (has('role_arn') || has('web_identity_token_file'))
    return new NoAccess(reason, [], { name: cause.name, cause })
  if (has('login_session')) {
    if (/insufficient permissions/i.test(reason))
      return new NoAccess(reason, ['Allow signin:CreateOAuth2Token.'])
    return fixWith(`the login session of profile "${name}" ${state}`, 'Sign in', 'login')
  }
  if (!has('sso_')) return fixWith(reason, 'Correct the profile', 'configure')
  if (/Forbidden|No access/i.test(reason)) {
    const role = `${profile['sso_role_name']} in account ${profile['sso_account_id']}`
    return fixWith(
      `profile "${name}" has no access to ${role}: ${reason}`,
      'Correct the profile',
      'configure sso',
    )
  }
  return /aws sso login|expired|Unauthorized|session token/i.test(reason)
    ? fixWith(`the SSO session of profile "${name}" ${state}`, 'Sign in', 'sso login')
    : fixWith(reason, 'Correct the profile', 'configure sso')
}

const mfaCode = async (device: string, profile: string, { ask }: Attempt): Promise<string> => {
  const what = `MFA code of ${device}`
  const answer = await ask(device)
  if (answer === undefined) {
    const command = `eval "$(aws configure export-credentials --profile ${shellWord(profile)} --format env)"`
    throw new NoAccess(`can't read the ${what} from a terminal`, [
      { text: 'Sign in first, and then run lockstep without --profile', command },
    ])
  }
  const code = answer.reveal().trim()
  // AWS repeats a malformed code in its error, and it may be a password typed at the wrong prompt.
  if (!/^\d{6}$/.test(code)) throw new NoAccess(`the ${what} must have six digits`, [])
  return code
}
