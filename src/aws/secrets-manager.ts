import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { StandardRetryStrategy } from '@smithy/core/retry'
import type { RetryErrorInfo, StandardRetryToken } from '@smithy/types'
import type { AwsFailure } from '../common/problems/aws-failure.js'
import { type AwsAccess, parseResource } from './access.js'
import { clientOptions } from './client-options.js'
import type { AwsContext } from './context.js'
import { failureOf } from './failure.js'

const TIMEOUTS = { connectionTimeout: 5_000, requestTimeout: 10_000 }

const ATTEMPTS = 3
const THROTTLED_ATTEMPTS = 6

/** It's longer than the SDK's longest pause between those attempts. */
const THROTTLED_MS = 10_000

/** A call that gets no answer fails after about this long. */
export const CALL_LIMIT_MS = ATTEMPTS * TIMEOUTS.requestTimeout

/**
 * The SDK's standard retries, with more attempts if AWS throttles: it allows 50 writes a second,
 * which many users can exceed. More attempts for all errors would delay giving up on a lost Region.
 */
class SecretsManagerRetries extends StandardRetryStrategy {
  #throttled: { readonly failure: AwsFailure; readonly at: number } | null = null

  constructor() {
    super(THROTTLED_ATTEMPTS)
  }

  get throttling(): AwsFailure | null {
    const last = this.#throttled
    return last !== null && performance.now() - last.at < THROTTLED_MS ? last.failure : null
  }

  override async refreshRetryTokenForRetry(token: StandardRetryToken, info: RetryErrorInfo) {
    // To the SDK, the `LimitExceededException` of a full secret is throttling too.
    const failure = info.error && failureOf(info.error)
    if (failure?.kind === 'throttled') {
      this.#throttled = { failure, at: performance.now() }
      return super.refreshRetryTokenForRetry(token, { ...info, errorType: 'THROTTLING' })
    }
    if (token.getRetryCount() + 1 >= ATTEMPTS) throw new Error('no attempt left')
    return super.refreshRetryTokenForRetry(token, info)
  }
}

/**
 * A client for a secret, and the secret's ID as AWS knows it.
 * @param name what follows `secretsmanager:`
 * @throws {LockstepError} as `accessTo` does
 */
export const connectToSecret = async (aws: AwsContext, name: string, env = process.env) => {
  const resource = parseResource(name)
  return { id: resource.id, ...(await connectTo(aws, await aws.accessTo(resource), env)) }
}

/** A client for Secrets Manager in one Region. */
export const connectTo = async (
  aws: AwsContext,
  access: AwsAccess & { readonly region: string },
  env = process.env,
) => {
  const options = await clientOptions(aws.signIn, 'secrets_manager', access, {
    maxAttempts: THROTTLED_ATTEMPTS,
    timeouts: TIMEOUTS,
    env,
  })
  const retryStrategy = new SecretsManagerRetries()
  const client = new SecretsManagerClient({ ...options, retryStrategy })
  return { ...access, client, throttling: () => retryStrategy.throttling }
}

/** A client for Secrets Manager, and whom it signs in as. */
export interface RegionalClient extends AwsAccess {
  readonly client: SecretsManagerClient
  readonly region: string
  /** Returns AWS's error if it has just throttled a call. The retries then look like silence. */
  readonly throttling?: (() => AwsFailure | null) | undefined
}
