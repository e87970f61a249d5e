import { GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts'
import type { AwsAccess } from './access.js'
import { clientOptions } from './client-options.js'
import { toFailure } from './failure.js'
import { readProfiles, selectedProfile, usesEnvironmentKeys } from './profiles.js'
import type { SignIn } from './sign-in/credentials.js'
import { within } from './timeout.js'

interface Session {
  /** Null if the credentials don't expire, or don't say when. */
  readonly endsAt: Date | null
  /** Whether new ones are fetched without a prompt. */
  readonly isRenewed: boolean
}

/** A network may have a route to CloudHSM, and none to STS. */
const CALLER_MS = 10_000

/**
 * The caller's ARN. `GetCallerIdentity` needs no permission.
 * @throws {ApiFailure}
 */
export const callerOf = async (signIn: SignIn, access: AwsAccess): Promise<string> => {
  const client = new STSClient(await clientOptions(signIn, 'sts', access, { maxAttempts: 2 }))
  const command = new GetCallerIdentityCommand({})
  try {
    return (
      (await within(CALLER_MS, (abortSignal) => client.send(command, { abortSignal }))).Arn ??
      'unknown'
    )
  } catch (error) {
    throw toFailure(error)
  } finally {
    client.destroy()
  }
}

/**
 * When the profile's credentials expire. Until then, a role that is assumed with them can be
 * renewed.
 * @throws {ApiFailure}
 */
export const sessionOf = async (
  signIn: SignIn,
  { profile, region, endpointUrl }: AwsAccess,
): Promise<Session> => {
  try {
    const { expiration } = await signIn.credentialsFor({ profile, region, endpointUrl })()
    return {
      endsAt: expiration ?? null,
      isRenewed: !usesEnvironmentKeys(profile) && !(await needsMfa(profile)),
    }
  } catch (error) {
    throw toFailure(error)
  }
}

const needsMfa = async (profile: string | null): Promise<boolean> => {
  const profiles = await readProfiles()
  // The loop also visits the names that it adds, each once.
  const chain = new Set([selectedProfile(profile) ?? 'default'])
  for (const name of chain) chain.add(profiles[name]?.['source_profile'] ?? name)
  return [...chain].some((name) => profiles[name]?.['mfa_serial'])
}
