import { LockstepError } from '../core/errors/errors.js'
import type { Identity } from './aws.js'

/** One section of the AWS config and credentials files. */
type Section = Readonly<Record<string, string | undefined>>

/** A service, as a `services` section of the AWS config file names it. */
export type AwsService = 'cloudhsm_v2' | 'secrets_manager' | 'sns' | 'sts' | 'account'

/**
 * Reads the sections of the AWS config and credentials files, by name. The SDK caches the files.
 */
export async function readProfiles(): Promise<Readonly<Record<string, Section>>> {
  const { parseKnownFiles } = await import('@smithy/core/config')
  return parseKnownFiles({})
}

/**
 * Returns the name of the profile that version 2 of the AWS CLI would use. Version 1 prefers
 * `AWS_DEFAULT_PROFILE`.
 */
export function profileName({ profile }: Identity): string {
  return profile ?? (process.env['AWS_PROFILE'] || process.env['AWS_DEFAULT_PROFILE'] || 'default')
}

/**
 * Refuses an empty `AWS_PROFILE`, which may have been meant to name another account than the default.
 * It's harmless beside keys in the environment, which override it, and without a named profile.
 * @throws {LockstepError} `USAGE`
 */
export async function requireNoEmptyProfile(): Promise<void> {
  if (process.env['AWS_PROFILE'] !== '' || process.env['AWS_ACCESS_KEY_ID']) return
  const sections = Object.keys(await readProfiles())
  if (sections.every((name) => /^(default$|sso-session\.|services\.)/.test(name))) return
  throw new LockstepError(
    'USAGE',
    "AWS_PROFILE is empty, so lockstep can't tell which account to search",
    'Set it to a profile, or add --profile NAME. For the default account, unset AWS_PROFILE.',
  )
}

/** Reads a profile's settings, which apply even if the keys come from the environment. */
export async function readProfile(identity: Identity): Promise<Section> {
  return (await readProfiles())[profileName(identity)] ?? {}
}

/**
 * Finds a service's custom endpoint, with the same precedence as the AWS CLI. The SDK's own lookup
 * would ignore a named profile.
 * Source: AWS SDKs and Tools Reference Guide, "Service-specific endpoints".
 * @throws {LockstepError} `USAGE`
 */
export async function findEndpoint(
  service: AwsService,
  identity: Identity,
): Promise<string | undefined> {
  const { env } = process
  const profile = await readProfile(identity)
  const ignore =
    env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'] || profile['ignore_configured_endpoint_urls']
  if (ignore?.toLowerCase() === 'true') return undefined

  const services = (await readProfiles())[`services.${profile['services']}`]
  const endpoint =
    env[`AWS_ENDPOINT_URL_${service.toUpperCase()}`] ||
    env['AWS_ENDPOINT_URL'] ||
    services?.[`${service}.endpoint_url`] ||
    profile['endpoint_url']
  if (!endpoint) return undefined
  if (/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)) return endpoint
  throw new LockstepError(
    'USAGE',
    "the AWS endpoint isn't an http or https URL",
    "Check the AWS_ENDPOINT_URL variables, and the profile's endpoint_url.",
  )
}
