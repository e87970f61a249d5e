import type { AwsAccess } from './access.js'
import { endpointOf, type Service } from './endpoint.js'
import { AwsHttpHandler, unsignedRequest } from './http/handler.js'

/** Who answers at an endpoint. Whatever doesn't say that it's the simulator counts as AWS. */
export type Provider = 'aws' | 'simulator'

const SIMULATOR_HEADER = 'x-lockstep-simulator'
const TIMEOUTS = { connectionTimeout: 5_000, requestTimeout: 5_000 }

/**
 * Asks an endpoint whether it's the simulator. AWS itself gets no request. The request is unsigned
 * and names no Region, so the simulator answers it whichever of its Regions are lost.
 * @returns null if the endpoint may be the simulator, and doesn't answer
 */
export const findProvider = async (
  access: AwsAccess,
  service: Service = 'cloudhsm_v2',
): Promise<Provider | null> => {
  const endpoint = await endpointOf(service, access)
  // AWS's endpoints, also those in a VPC, use HTTPS. The simulator has only plain HTTP.
  if (endpoint === undefined || new URL(endpoint).protocol !== 'http:') return 'aws'
  const handler = new AwsHttpHandler(access.profile, process.env, TIMEOUTS)
  try {
    const { response } = await handler.handle(unsignedRequest(new URL(endpoint)))
    if (response.headers[SIMULATOR_HEADER] !== undefined) return 'simulator'
    // A proxy answers like this if it can't reach the endpoint.
    return response.statusCode >= 500 ? null : 'aws'
  } catch {
    return null
  } finally {
    handler.destroy()
  }
}

/**
 * Whether the endpoint says that it's the simulator. To protect something, use `findProvider`,
 * which may not know.
 */
export const usesSimulator = async (access: AwsAccess, service?: Service): Promise<boolean> =>
  (await findProvider(access, service)) === 'simulator'
