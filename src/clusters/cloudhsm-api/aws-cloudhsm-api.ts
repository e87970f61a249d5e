import { CloudHSMV2Client, CloudHsmServiceException } from '@aws-sdk/client-cloudhsm-v2'
import { StandardRetryStrategy } from '@smithy/core/retry'
import type { RetryErrorInfo, StandardRetryToken } from '@smithy/types'
import { accountOf } from '../../aws/access.js'
import { callerOf } from '../../aws/caller.js'
import { clientOptions } from '../../aws/client-options.js'
import { listEnabledRegions } from '../../aws/enabled-regions.js'
import { ApiFailure, failureOf } from '../../aws/failure.js'
import type { SignIn } from '../../aws/sign-in/credentials.js'
import { within } from '../../aws/timeout.js'
import { LockstepError } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import type { SilenceWatch } from '../../common/silence.js'
import type { CloudHsmApi, Place, PlaceApi } from '../discovery/ports.js'
import { RegionApi } from './region-api.js'

/** How long, and how often, one place is asked. */
export interface CallLimits {
  /** The time for one request. */
  readonly callMs: number
  /** The time for all requests to one place, with retries and pages. */
  readonly placeMs: number
  /** The number of requests for each call, the first one included. */
  readonly attempts: number
}

const DEFAULT_LIMITS: CallLimits = { callMs: 10_000, placeMs: 30_000, attempts: 4 }

/** A network may have no route to STS. */
const ACCOUNT_MS = 2_000

interface Options {
  readonly signIn: SignIn
  readonly regions: readonly RegionName[]
  readonly limits?: Partial<CallLimits>
  readonly watch?: SilenceWatch | undefined
}

/** Reaches the CloudHSM API through the AWS SDK, with one client for each place. */
export class AwsCloudHsmApi implements CloudHsmApi {
  readonly regions: readonly RegionName[]

  constructor(private readonly options: Options) {
    this.regions = options.regions
  }

  async open(place: Place, endpointUrl?: string): Promise<PlaceApi> {
    const access = { ...place, endpointUrl }
    // This comes first, so that a slow sign-in doesn't use up the Region's time.
    await signInAt(this.options.signIn, place, endpointUrl).catch((error: unknown) => {
      throw error instanceof LockstepError ? error : signInFailure(place, error)
    })
    const { callMs, placeMs, attempts } = { ...DEFAULT_LIMITS, ...this.options.limits }
    const options = await clientOptions(this.options.signIn, 'cloudhsm_v2', access, {
      maxAttempts: attempts,
      timeouts: { connectionTimeout: 5_000, requestTimeout: callMs },
    })
    const retryStrategy = new CloudHsmRetries(attempts)
    const client = new CloudHSMV2Client({ ...options, retryStrategy })
    return new RegionApi(client, place, placeMs, () => retryStrategy.throttling, this.options.watch)
  }

  async accountAt(place: Place, endpointUrl?: string): Promise<string | null> {
    const ask = () => callerOf(this.options.signIn, { ...place, endpointUrl })
    return accountOf(place.roleArn ?? (await within(ACCOUNT_MS, ask).catch(() => null)))
  }

  enabledRegions(place: Place, endpointUrl?: string): Promise<readonly RegionName[]> {
    return signInAt(this.options.signIn, place, endpointUrl)
      .then(() => listEnabledRegions(this.options.signIn, { ...place, endpointUrl }))
      .catch(() => [])
  }
}

/** The SDK's standard retries, with some errors classified differently. */
class CloudHsmRetries extends StandardRetryStrategy {
  /** The last error, if it said that AWS throttles. */
  throttling: RetryErrorInfo['error']

  override refreshRetryTokenForRetry(token: StandardRetryToken, info: RetryErrorInfo) {
    const errorType = classify(info)
    this.throttling = errorType === 'THROTTLING' ? info.error : undefined
    return super.refreshRetryTokenForRetry(token, { ...info, errorType })
  }
}

const classify = ({ error, errorType }: RetryErrorInfo): RetryErrorInfo['errorType'] => {
  if (error && failureOf(error).kind === 'throttled') return 'THROTTLING'
  // AWS's model blames the client for it, but it names no mistake, and a read can be repeated.
  if (error instanceof CloudHsmServiceException) return 'TRANSIENT'
  // The SDK would sign again with AWS's time, and hide a wrong clock that records depend on.
  if (error?.name === 'InvalidSignatureException') return 'CLIENT_ERROR'
  return errorType
}

/** A Region that wasn't named may not be enabled, and its STS would refuse the sign-in. */
const signInAt = (signIn: SignIn, place: Place, endpointUrl?: string) =>
  signIn.credentialsFor({ ...place, endpointUrl, region: place.named ? place.region : undefined })()

const signInFailure = ({ profile, roleArn }: Place, error: unknown): ApiFailure => {
  const { kind, cause } = failureOf(error)
  const signIn = roleArn === undefined ? { profile } : { profile, roleArn }
  // From STS, this error means unknown keys.
  return new ApiFailure({ kind: kind === 'not-enabled' ? 'denied' : kind, cause, signIn }, error)
}
