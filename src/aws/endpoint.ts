import { LockstepError } from '../common/errors.js'
import type { AwsAccess } from './access.js'
import { readProfiles, selectedProfile, settingsOf } from './profiles.js'

/** As a `services` section of the AWS config file names them. */
export type Service = 'cloudhsm_v2' | 'secrets_manager' | 'dynamodb' | 'sns' | 'sts' | 'account'

/**
 * The custom endpoint of a service, in the AWS CLI's order. The SDK would ignore a named profile
 * here. The settings' endpoint is meant for CloudHSM, so another service's own endpoint overrides
 * it.
 * Source: AWS SDKs and Tools Reference Guide, "Service-specific endpoints".
 * @throws {LockstepError} `BAD_ENDPOINT_URL`
 */
export const endpointOf = async (service: Service, access: AwsAccess, env = process.env) => {
  const { endpointUrl } = access
  const settings = await settingsOf(access.profile, env)
  const ignore =
    env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'] || settings['ignore_configured_endpoint_urls']
  if (ignore?.toLowerCase() === 'true' || (endpointUrl && service === 'cloudhsm_v2'))
    return endpointUrl

  const fromVariable = env[`AWS_ENDPOINT_URL_${service.toUpperCase()}`]
  const fromServices = (await readProfiles())[`services.${settings['services']}`]?.[
    `${service}.endpoint_url`
  ]
  const general = env['AWS_ENDPOINT_URL']
  const own = fromVariable || (general ? undefined : fromServices)
  return checkEndpoint(own || endpointUrl || general || settings['endpoint_url'])
}

/**
 * Such a variable overrides a family's `endpoint-url`, so that a rehearsal with the simulator can't
 * reach AWS.
 */
export const hasEndpointVariable = (env = process.env): boolean =>
  Boolean(env['AWS_ENDPOINT_URL_CLOUDHSM_V2'] || env['AWS_ENDPOINT_URL']) &&
  env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS']?.toLowerCase() !== 'true'

/**
 * The options of an SDK client that decide its endpoint. Without a custom one, the SDK applies FIPS
 * and dual-stack.
 */
export const endpointOptions = async (service: Service, access: AwsAccess, env = process.env) => {
  const endpoint = await endpointOf(service, access, env)
  return {
    profile: selectedProfile(access.profile, env) ?? 'default',
    ignoreConfiguredEndpointUrls: true,
    // The SDK refuses these beside a custom endpoint. The AWS CLI ignores them.
    ...(endpoint !== undefined && {
      endpoint,
      useFipsEndpoint: false,
      useDualstackEndpoint: false,
    }),
  }
}

/** @throws {LockstepError} `BAD_ENDPOINT_URL` */
export const checkEndpoint = (text: string | undefined): string | undefined => {
  if (!text) return undefined
  const url = URL.canParse(text) ? new URL(text) : null
  // A password in the URL would end up in messages and logs.
  if (url !== null && /^https?:$/.test(url.protocol) && url.username === '' && url.password === '')
    return text
  throw new LockstepError({ code: 'BAD_ENDPOINT_URL' })
}
