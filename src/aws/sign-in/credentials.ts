import { fromNodeProviderChain } from '@aws-sdk/credential-providers'
import { parseKnownFiles } from '@smithy/core/config'
import { NoAccess } from '../failure.js'
import { AwsHttpHandler } from '../http/handler.js'
import { profileName, unknownProfile } from '../profiles.js'
import { within } from '../timeout.js'
import { assumeRole, fromProfile, type SignIn } from './profile.js'

/** Keys as the SDK hands them over; never printed, never stored. */
export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
  readonly expiration?: Date
}

export type CredentialsProvider = () => Promise<Credentials>

/** As whom AWS is asked. */
export interface Identity {
  /** Null: the default provider chain. */
  readonly profile: string | null
  readonly roleArn?: string
  readonly externalId?: string
}

/** Where the Security Token Service is asked, and how long each step may take; a person at a question has all the time. */
export interface SignInPlace {
  readonly region?: string | undefined
  readonly endpointUrl?: string | undefined
  readonly stepMs?: number
}

/** Asked for again this long before they expire. */
const RENEW_BEFORE_MS = 5 * 60_000

/** A failure is kept this long: it spares the other Regions the same wait, and a later call may find a new login. */
const KEEP_FAILURE_MS = 2_000

const providers = new Map<string, CredentialsProvider>()

/**
 * Credentials of one identity, the same for every client of this run: a session that took an MFA code is begun once.
 * STS goes to `endpointUrl` as well, unless `AWS_ENDPOINT_URL_STS` names another.
 * @throws {NoAccess} from the provider, with what mends it
 */
export const credentialsFor = (who: Identity, place: SignInPlace = {}): CredentialsProvider => {
  const env = [
    ...['AWS_PROFILE', 'AWS_ACCESS_KEY_ID', 'AWS_CREDENTIAL_EXPIRATION'],
    ...['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE', 'HOME'],
  ]
  const { roleArn, externalId } = who
  const profile = who.profile ?? (process.env['AWS_PROFILE'] || null)
  const key = JSON.stringify([profile, roleArn, externalId, place.endpointUrl, env.map((name) => process.env[name])])
  const known = providers.get(key) ?? shared(() => signIn({ ...who, profile }, place))
  providers.set(key, known)
  return known
}

const signIn = async (who: Identity, place: SignInPlace): Promise<Credentials> => {
  const { region, endpointUrl, stepMs = 60_000 } = place
  const handler = new AwsHttpHandler(who.profile)
  const by: SignIn = {
    profiles: await parseKnownFiles({}),
    handler,
    stsEndpoint: process.env['AWS_ENDPOINT_URL_STS'] || endpointUrl,
    region: region ?? (process.env['AWS_REGION'] || process.env['AWS_DEFAULT_REGION'] || undefined),
    stepMs,
  }
  try {
    const { profile, roleArn, externalId } = who
    if (roleArn === undefined) return await ownCredentials(profile, by)
    const own = await credentialsFor({ profile }, place)()
    return await assumeRole(own, { RoleArn: roleArn, RoleSessionName: 'lockstep', ExternalId: externalId }, by)
  } finally {
    handler.destroy()
  }
}

/** What a profile says of its credentials counts alone; where it says nothing, or there is none, the SDK looks around. */
const ownCredentials = (profile: string | null, by: SignIn): Promise<Credentials> => {
  const name = profileName(profile)
  const isNamed = profile !== null
  const data = by.profiles[name]
  if (data === undefined && isNamed) throw unknownProfile(name, by.profiles)
  const hasKeys = !isNamed && process.env['AWS_ACCESS_KEY_ID'] && process.env['AWS_SECRET_ACCESS_KEY']
  if (!hasKeys && data !== undefined && Object.keys(data).some((key) => SIGNS_IN.test(key)))
    return fromProfile(name, by)
  const chain = fromNodeProviderChain({
    ...(profile !== null && { profile }),
    clientConfig: { requestHandler: by.handler },
  })
  return within(by.stepMs, () => chain()).catch((error: Error) => {
    throw by.handler.failure ?? new NoAccess(error.message, NO_CREDENTIALS_ADVICE, { cause: error })
  })
}

const SIGNS_IN = /^(aws_access_key_id|role_arn|web_identity_token_file|credential_process|sso_\w+|login_session)$/

const NO_CREDENTIALS_ADVICE = ['set AWS_PROFILE, or name a profile with --profile', 'aws configure list-profiles']

/** One answer for all who ask at the same time, kept until it is about to expire. */
export const shared = (load: CredentialsProvider): CredentialsProvider => {
  let current: { readonly answer: Promise<Credentials>; validUntil: number } | undefined
  return () => {
    if (current !== undefined && Date.now() < current.validUntil) return current.answer
    const entry = { answer: load(), validUntil: Number.POSITIVE_INFINITY }
    entry.answer.then(
      ({ expiration }) => {
        if (expiration) entry.validUntil = expiration.getTime() - RENEW_BEFORE_MS
      },
      () => {
        entry.validUntil = Date.now() + KEEP_FAILURE_MS
      },
    )
    current = entry
    return entry.answer
  }
}
