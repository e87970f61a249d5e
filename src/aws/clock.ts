import { CloudHSMV2Client } from '@aws-sdk/client-cloudhsm-v2'
import type { AwsAccess } from './access.js'
import { clientOptions } from './client-options.js'
import { ApiFailure, toFailure } from './failure.js'
import { unsignedRequest } from './http/handler.js'
import type { SignIn } from './sign-in/credentials.js'

const TIMEOUTS = { connectionTimeout: 5_000, requestTimeout: 5_000 }

/**
 * How many milliseconds AWS's clock is ahead of this host's, to about a second. The request is
 * unsigned, because a wrong clock breaks signatures.
 * @throws {ApiFailure}
 */
export const clockAhead = async (signIn: SignIn, access: AwsAccess): Promise<number> => {
  const options = await clientOptions(signIn, 'cloudhsm_v2', access, {
    maxAttempts: 1,
    timeouts: TIMEOUTS,
  })
  const { config } = new CloudHSMV2Client(options)
  try {
    const { url } = config.endpointProvider({
      Region: options.region,
      Endpoint: options.endpoint,
      UseFIPS: await config.useFipsEndpoint(),
      UseDualStack: await config.useDualstackEndpoint(),
    })
    const sentAt = Date.now()
    const { response } = await options.requestHandler.handle(unsignedRequest(url))
    const date = Date.parse(response.headers['date'] ?? '')
    if (Number.isNaN(date))
      throw new ApiFailure({
        kind: 'failed',
        cause: { reason: 'missing-field', field: 'Date header', ownerId: null },
      })
    // The header has whole seconds, and was written between request and response.
    return date + 500 - (sentAt + Date.now()) / 2
  } catch (error) {
    throw toFailure(error)
  } finally {
    options.requestHandler.destroy()
  }
}
