import type { AwsAccess } from './access.js'
import { endpointOptions, type Service } from './endpoint.js'
import { AwsHttpHandler, type Timeouts } from './http/handler.js'
import { regionFor } from './regions.js'
import type { SignIn } from './sign-in/credentials.js'

interface Tuning {
  /** Requests for each call, the first one included. */
  readonly maxAttempts: number
  readonly timeouts?: Timeouts
  readonly env?: NodeJS.ProcessEnv
}

/** The options of every AWS client: Region, credentials, endpoint, proxy and CA bundle. */
export const clientOptions = async (
  signIn: SignIn,
  service: Service,
  access: AwsAccess,
  { maxAttempts, timeouts, env }: Tuning,
) => ({
  ...(await endpointOptions(service, access, env)),
  region: await regionFor(access),
  credentials: signIn.credentialsFor(access),
  requestHandler: new AwsHttpHandler(access.profile, env, timeouts, signIn.caBundles),
  maxAttempts,
})
