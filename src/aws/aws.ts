import type { CloudHSMV2Client } from '@aws-sdk/client-cloudhsm-v2'
import type { SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import type { SNSClient } from '@aws-sdk/client-sns'
import { getOrCreate } from '../core/collections.js'
import type { RegionName } from '../core/ids.js'
import { shellQuote } from '../core/text/format.js'
import type { ListingCache } from './listing-cache.js'

/**
 * The AWS identity that signs requests. Without a profile, the environment decides, as it does for
 * the AWS CLI.
 */
export interface Identity {
  readonly profile?: string | undefined
  /** The settings file that names `profile`, for errors. Undefined if a flag names it. */
  readonly profileFile?: string | undefined
  /** A role to assume with the profile's credentials. */
  readonly roleArn?: string | undefined
}

/** A Region, and the identity with which to call it. */
export interface AwsScope extends Identity {
  readonly region: RegionName
  /** The Region whose STS assumes `roleArn`, if that isn't `region` itself. */
  readonly stsRegion?: RegionName | undefined
}

/**
 * A run's access to AWS. Each method depends only on the Region of its `scope`, even for signing
 * in, so it works while other Regions are down. A scope with `stsRegion` depends on that Region
 * too.
 */
export interface Aws {
  /** The lists of clusters, backups and Regions that the families of `status` or `check` share. */
  readonly listingCache: ListingCache
  /** The answers of `fetchCallerOrUnknown`, by `scopeKey`. */
  readonly callerCache: Map<string, Promise<string>>
  /** The lost Regions that haven't answered in time, and that this command no longer waits for. */
  readonly timedOutRegions: ReadonlySet<RegionName>
  /** Adds a lost Region to `timedOutRegions`. */
  markTimedOut(region: RegionName): void
  /**
   * Signs in, and returns a CloudHSM client for the scope's Region.
   * @param options.retries false for a call that must not be repeated, whatever the profile says
   */
  cloudHsm(scope: AwsScope, options?: { retries: boolean }): Promise<CloudHSMV2Client>
  /** Signs in, and returns a Secrets Manager client for the scope's Region. */
  secretsManager(scope: AwsScope): Promise<SecretsManagerClient>
  /** Signs in, and returns an SNS client for the scope's Region. */
  sns(scope: AwsScope): Promise<SNSClient>
  /**
   * Returns the ARN of the signed-in identity.
   * @throws {LockstepError} one of the `AWS_` codes
   */
  fetchCallerArn(scope: AwsScope): Promise<string>
  /** Returns the Regions that the account has enabled, or none if they can't be listed. */
  listEnabledRegions(scope: AwsScope): Promise<readonly RegionName[]>
  /**
   * Tells whether the endpoint is lockstep's simulator.
   * @throws {LockstepError} `AWS_UNREACHABLE` if a plain HTTP endpoint, which may be the simulator,
   * doesn't answer
   */
  isSimulated(scope: AwsScope): Promise<boolean>
  /**
   * Returns the environment variables with which a hook acts as this identity. There are none if
   * the hook finds the same identity by itself.
   * @throws {LockstepError} one of the `AWS_` codes
   */
  variablesForHook(scope: AwsScope): Promise<NodeJS.ProcessEnv>
  /**
   * Signs in again if the credentials expire within 30 minutes.
   * @returns Infinity, unless the sign-in returned the same credentials again. In that case, the
   *   milliseconds until they expire.
   * @throws {LockstepError} one of the `AWS_` codes. The earlier credentials then stay in use.
   */
  renewAwsCredentials(scope: AwsScope): Promise<number>
  /** Runs `work`. Until it ends, an interruption such as Ctrl-C doesn't abort slow requests. */
  uninterrupted<T>(work: () => Promise<T>): Promise<T>
}

/** Returns a map key that is equal for scopes with the same Region and identity. */
export function scopeKey({ region, profile, roleArn }: AwsScope): string {
  return JSON.stringify([region, profile, roleArn])
}

/**
 * Returns the caller's ARN, or `unknown` on any error. The ARN is only informational, and a private
 * network may have no route to STS. So a run asks only once, and waits only once.
 */
export function fetchCallerOrUnknown(aws: Aws, scope: AwsScope): Promise<string> {
  return getOrCreate(aws.callerCache, scopeKey(scope), () =>
    aws.fetchCallerArn(scope).catch(() => 'unknown'),
  )
}

/**
 * Returns the ARN of the person or job that assumes the scope's role, or `unknown` on any error.
 */
export function fetchCallerBehindRole(aws: Aws, scope: AwsScope): Promise<string> {
  return fetchCallerOrUnknown(aws, { ...scope, roleArn: undefined })
}

/** Returns each scope's caller and, if the scope has a role, the person or job that assumes it. */
export function fetchCallers(
  aws: Aws,
  scopes: readonly AwsScope[],
): Promise<{ arn: string; behindRole: string | null }[]> {
  return Promise.all(
    scopes.map(async (scope) => {
      const [arn, behindRole] = await Promise.all([
        fetchCallerOrUnknown(aws, scope),
        scope.roleArn === undefined ? null : fetchCallerBehindRole(aws, scope),
      ])
      return { arn, behindRole }
    }),
  )
}

/**
 * Returns who acts, for the history: the caller's ARN, followed by the role that it has assumed.
 */
export async function fetchCallerLabel(aws: Aws, scope: AwsScope): Promise<string> {
  const caller = await fetchCallerBehindRole(aws, scope)
  return scope.roleArn === undefined ? caller : `${caller} as ${scope.roleArn}`
}

/**
 * Returns an ID or an enum value from AWS, such as a state or a Region, in a form that is safe to
 * print. Anything that looks like a name is unchanged, since AWS adds new values. Other text
 * becomes `unknown`.
 */
export function sanitizeAwsName<Text extends string | undefined>(text: Text): Text | 'unknown' {
  return text === undefined || /^[\w.-]{0,64}$/.test(text) ? text : 'unknown'
}

/**
 * Returns the AWS CLI's `--region` and `--profile` flags for a scope. If the scope has a role, the
 * profile is left out, because lockstep only uses that profile to assume the role.
 */
export function awsFlags({ region, profile, roleArn }: AwsScope): string {
  return profile && !roleArn
    ? `--region ${region} --profile ${shellQuote(profile)}`
    : `--region ${region}`
}
