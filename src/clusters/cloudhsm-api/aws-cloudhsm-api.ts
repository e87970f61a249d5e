import { credentialsFor } from '../../aws/credentials.js'
import { ApiFailure, toFailure } from '../../aws/failure.js'
import { OperatorError } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import type { CloudHsmApi, Place } from '../discovery/ports.js'
import { AwsPlace } from './aws-place.js'
import { type CallLimits, DEFAULT_LIMITS } from './limits.js'

/** The CloudHSM v2 API through AWS SDK v3. */
export class AwsCloudHsmApi implements CloudHsmApi {
  readonly regions: readonly RegionName[]
  readonly #limits: CallLimits

  constructor({ regions, limits = {} }: { regions: readonly RegionName[]; limits?: Partial<CallLimits> }) {
    this.regions = regions
    this.#limits = { ...DEFAULT_LIMITS, ...limits }
    // a notice about future Node versions has no place between an operator and a problem
    process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'
  }

  async open(place: Place, endpointUrl?: string): Promise<AwsPlace> {
    const credentials = credentialsFor(place, {
      // A Region that wasn't named may not be enabled, and would refuse the sign-in.
      region: place.named ? place.region : undefined,
      endpointUrl,
      stepMs: this.#limits.credentialsMs,
    })
    try {
      // loaded first: a slow login must not eat up the time of the Regions
      await credentials()
    } catch (error) {
      // Ctrl-C at the question for a code.
      if (error instanceof OperatorError) throw error
      throw credentialsFailure(place, error)
    }
    return new AwsPlace(place, credentials, this.#limits, endpointUrl)
  }
}

const credentialsFailure = ({ profile, roleArn }: Place, error: unknown): ApiFailure => {
  const { kind, message, advice } = toFailure(error)
  const who = profile === null ? 'default credentials' : `profile "${profile}"`
  const what = roleArn === undefined ? `${who}: ${message}` : `${who}, assuming ${roleArn}: ${message}`
  // STS does not know "not enabled": what it does not recognise are the keys
  return new ApiFailure(kind === 'not-enabled' ? 'denied' : kind, what, error, advice)
}
