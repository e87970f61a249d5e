import { fromEnv, fromNodeProviderChain } from '@aws-sdk/credential-providers'
import type { AwsCredentialIdentity as Credentials } from '@smithy/types'
import type { AwsAccess } from '../access.js'
import { NoAccess } from '../failure.js'
import { AwsHttpHandler } from '../http/handler.js'
import {
  LIST_PROFILES,
  readProfiles,
  selectedProfile,
  signInProfile,
  unknownProfile,
  usesEnvironmentKeys,
} from '../profiles.js'
import { within } from '../timeout.js'
import { assumeRole, fromProfile, type SignIn, STEP_MS } from './profile.js'

type Provider = () => Promise<Credentials>

const RENEW_BEFORE_MS = 5 * 60_000

/** Long enough to spare the other Regions the same wait, and short enough that a later call finds a new login. */
const KEEP_FAILURE_MS = 2_000

const CREDENTIAL_SETTINGS =
  /^(aws_access_key_id|role_arn|web_identity_token_file|credential_process|sso_\w+|login_session)$/

const providers = new Map<string, Provider>()

/**
 * All clients with the same identity share one provider, so that an MFA code is entered once.
 * The provider throws `NoAccess`.
 */
export const credentialsFor = (access: AwsAccess): Provider => {
  const { profile, roleArn, externalId, endpointUrl } = access
  const variables = Object.entries(process.env).filter(([name]) => /^(AWS_(?!SDK_)|HOME$)/.test(name))
  const key = JSON.stringify([signInProfile(profile), roleArn, externalId, endpointUrl, variables])
  const provider = providers.get(key) ?? cached(() => signIn(access))
  providers.set(key, provider)
  return provider
}

const signIn = async (access: AwsAccess): Promise<Credentials> => {
  const { profile, region, endpointUrl, roleArn, externalId } = access
  const context = { access: { profile, region, endpointUrl }, handler: new AwsHttpHandler(profile) }
  try {
    if (roleArn === undefined) return await baseCredentials(context)
    const base = await credentialsFor(context.access)()
    return await assumeRole(base, { RoleArn: roleArn, RoleSessionName: 'lockstep', ExternalId: externalId }, context)
  } finally {
    context.handler.destroy()
  }
}

/** If a profile configures credentials and they fail, the SDK's chain would move on to another identity. */
const baseCredentials = async (context: SignIn): Promise<Credentials> => {
  const { access, handler } = context
  const profiles = await readProfiles()
  const selected = selectedProfile(access.profile)
  if (selected !== null && profiles[selected] === undefined) throw unknownProfile(selected, profiles)
  if (usesEnvironmentKeys(access.profile)) return fromEnv()()

  const profile = selected ?? 'default'
  if (Object.keys(profiles[profile] ?? {}).some((key) => CREDENTIAL_SETTINGS.test(key))) {
    return fromProfile(profile, context)
  }
  const chain = fromNodeProviderChain({ profile, clientConfig: { requestHandler: handler } })
  return within(STEP_MS, () => chain()).catch((cause: Error) => {
    throw (
      handler.failure ?? new NoAccess(cause.message, ['Add --profile, or set AWS_PROFILE.', LIST_PROFILES], { cause })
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
