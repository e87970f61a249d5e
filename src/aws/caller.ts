import { GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts'
import { parseKnownFiles } from '@smithy/core/config'
import type { DiscoveryScope } from '../clusters/discovery/ports.js'
import { toFailure } from './failure.js'
import { AwsHttpHandler } from './http/handler.js'
import { profileName } from './profiles.js'
import { credentialsFor, type Identity } from './sign-in/credentials.js'
import { within } from './timeout.js'

type Where = Pick<DiscoveryScope, 'regions' | 'endpointUrl'>

interface Session {
  /** Null if the credentials don't expire, or don't say when. */
  readonly endsAt: Date | null
  /** Whether the SDK fetches new ones without a prompt. */
  readonly isRenewed: boolean
}

/** How long AWS may take to say it, in milliseconds: a network may have no way to this service alone. */
const CALLER_MS = 10_000

/**
 * Whom AWS takes us for, as an ARN; needs no permission. Source: AWS Security Token Service API, `GetCallerIdentity`.
 * @throws {ApiFailure}
 */
export const callerOf = async (who: Identity, { regions: [region], endpointUrl }: Where): Promise<string> => {
  const endpoint = process.env['AWS_ENDPOINT_URL_STS'] || endpointUrl
  const client = new STSClient({
    region: region ?? (process.env['AWS_REGION'] || process.env['AWS_DEFAULT_REGION'] || 'us-east-1'),
    ...(endpoint !== undefined && { endpoint }),
    credentials: credentialsFor(who, { region, endpointUrl }),
    requestHandler: new AwsHttpHandler(who.profile),
    maxAttempts: 2,
  })
  try {
    const asked = await within(CALLER_MS, (abortSignal) =>
      client.send(new GetCallerIdentityCommand({}), { abortSignal }),
    )
    return asked.Arn ?? 'unknown'
  } catch (error) {
    throw toFailure(error)
  } finally {
    client.destroy()
  }
}

/**
 * When the credentials end that a profile leads to. Roles that are assumed with them are renewed for as long.
 * @throws {ApiFailure}
 */
export const sessionOf = async (
  { profile }: Pick<Identity, 'profile'>,
  { regions: [region], endpointUrl }: Where,
): Promise<Session> => {
  try {
    const { expiration } = await credentialsFor({ profile }, { region, endpointUrl })()
    return { endsAt: expiration ?? null, isRenewed: await isRenewed(profile) }
  } catch (error) {
    throw toFailure(error)
  }
}

/** Keys of the environment stay as they are, and an MFA code is good for one session. */
const isRenewed = async (profile: string | null, env: NodeJS.ProcessEnv = process.env): Promise<boolean> => {
  if (profile === null && !env['AWS_PROFILE'] && env['AWS_ACCESS_KEY_ID']) return false
  const profiles = await parseKnownFiles({})
  const seen = new Set<string>()
  for (let name: string | undefined = profileName(profile, env); name !== undefined && !seen.has(name); ) {
    if (profiles[name]?.['mfa_serial']) return false
    seen.add(name)
    name = profiles[name]?.['source_profile']
  }
  return true
}
