import { once } from 'node:events'
import { get } from 'node:http'
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { getOrCreate } from '../core/collections.js'
import { LockstepError } from '../core/errors/errors.js'
import { isRegionName, type RegionName } from '../core/ids.js'
import { type GuardedIo, withInterruptGuard } from '../core/io/interrupt-guard.js'
import type { Io } from '../core/io/io.js'
import { type Aws, type AwsScope, scopeKey } from './aws.js'
import { loadCloudHsmSdk } from './cloudhsm-sdk.js'
import { AwsConnections } from './connections.js'
import { awsError, timeoutSignal } from './errors.js'
import { ListingCache } from './listing-cache.js'
import { type AwsService, findEndpoint } from './profiles.js'
import { SignIn } from './sign-in.js'

/**
 * Short time limits for the Account service and STS. A private network may have a route to CloudHSM
 * but none to these two, and every run would otherwise wait for them.
 */
const LIST_REGIONS_TIMEOUT_MS = 2_000
const CALLER_TIMEOUT_MS = 5_000

/** The response header by which the simulator identifies itself. */
const SIMULATOR_HEADER = 'x-lockstep-simulator'

/**
 * Creates the `Aws` for a run. Does no I/O: most parts of the SDK are loaded at their first use.
 */
export function openAws(io: Io): Aws {
  // Otherwise the SDK warns on stderr that its future versions will need a newer Node.js.
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] = 'true'
  return new SdkAws(withInterruptGuard(io))
}

/** Implements `Aws` with the AWS SDK. */
class SdkAws implements Aws {
  readonly listingCache = new ListingCache()
  readonly callerCache = new Map<string, Promise<string>>()
  readonly timedOutRegions = new Set<RegionName>()
  readonly #connections: AwsConnections
  readonly #signIn: SignIn
  readonly #secretsClients = new Map<string, SecretsManagerClient>()

  constructor(private readonly io: GuardedIo) {
    this.#connections = new AwsConnections(io, this.timedOutRegions)
    this.#signIn = new SignIn(io, this.#connections, this)
  }

  markTimedOut(region: RegionName): void {
    this.timedOutRegions.add(region)
  }

  uninterrupted<T>(work: () => Promise<T>): Promise<T> {
    return this.io.interruptGuard.during(work)
  }

  async cloudHsm(scope: AwsScope, { retries } = { retries: true }) {
    const { CloudHSMV2Client } = await loadCloudHsmSdk()
    const client = new CloudHSMV2Client({
      ...(await this.#clientOptions('cloudhsm_v2', scope)),
      ...(!retries && { maxAttempts: 1 }),
    })
    client.middlewareStack.use(this.#connections.timeoutPlugin(scope))
    return client
  }

  async secretsManager(scope: AwsScope) {
    const options = await this.#clientOptions('secrets_manager', scope)
    // The client is cached, because a run makes dozens of these calls, and a new client for each
    // would add a third to their CPU time.
    return getOrCreate(this.#secretsClients, scopeKey(scope), () => {
      const client = new SecretsManagerClient(options)
      client.middlewareStack.use(this.#connections.timeoutPlugin(scope))
      return client
    })
  }

  async sns(scope: AwsScope) {
    const { SNSClient } = await import('@aws-sdk/client-sns')
    return new SNSClient(await this.#clientOptions('sns', scope))
  }

  async fetchCallerArn(scope: AwsScope): Promise<string> {
    const { GetCallerIdentityCommand, STSClient } = await import('@aws-sdk/client-sts')
    const client = new STSClient(await this.#clientOptions('sts', scope))
    try {
      const abortSignal = timeoutSignal(CALLER_TIMEOUT_MS)
      const { Arn = 'unknown' } = await client.send(new GetCallerIdentityCommand(), { abortSignal })
      return Arn
    } catch (error) {
      throw awsError(error, 'GetCallerIdentity', scope)
    }
  }

  async listEnabledRegions(scope: AwsScope): Promise<readonly RegionName[]> {
    const { AccountClient, paginateListRegions } = await import('@aws-sdk/client-account')
    const client = new AccountClient({
      ...(await this.#clientOptions('account', scope)),
      maxAttempts: 1,
    })
    const pages = paginateListRegions(
      { client, pageSize: 50 },
      { RegionOptStatusContains: ['ENABLED', 'ENABLED_BY_DEFAULT'] },
      { abortSignal: timeoutSignal(LIST_REGIONS_TIMEOUT_MS) },
    )
    try {
      const names = new Set<string>([scope.region])
      for await (const { Regions = [] } of pages) {
        for (const { RegionName = '' } of Regions) names.add(RegionName)
      }
      return [...names].filter(isRegionName)
    } catch {
      // The permission to list Regions is optional, and the Account service runs in a single
      // Region, which may be down.
      return []
    }
  }

  async isSimulated(scope: AwsScope): Promise<boolean> {
    const endpoint = await findEndpoint('cloudhsm_v2', scope)
    // AWS's endpoints, also those in a VPC, use HTTPS. The simulator has only plain HTTP.
    if (!endpoint?.startsWith('http:')) return false
    try {
      // The request names no Region, so the simulator answers even while it simulates lost Regions.
      const [response] = await once(
        get(endpoint, { signal: timeoutSignal(CALLER_TIMEOUT_MS) }),
        'response',
      )
      response.resume()
      return SIMULATOR_HEADER in response.headers
    } catch (cause) {
      const { origin } = new URL(endpoint)
      throw new LockstepError(
        'AWS_UNREACHABLE',
        `the endpoint ${origin} doesn't answer`,
        'Start lockstep-sim, or unset AWS_ENDPOINT_URL.',
        cause,
      )
    }
  }

  variablesForHook(scope: AwsScope): Promise<NodeJS.ProcessEnv> {
    return this.#signIn.variablesForHook(scope)
  }

  renewAwsCredentials(scope: AwsScope): Promise<number> {
    return this.#signIn.renewAwsCredentials(scope)
  }

  /** Signs in, and returns the constructor options for an SDK client, with its credentials. */
  async #clientOptions(service: AwsService, scope: AwsScope) {
    // Sign in before the call starts, so that an MFA prompt doesn't use up the call's time limit.
    await this.#signIn.credentialsFor(scope)
    const options = await this.#connections.optionsFor(service, scope)
    return { ...options, credentials: () => this.#signIn.credentialsFor(scope) }
  }
}
