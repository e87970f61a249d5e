import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { AwsHttpHandler } from './http/handler.js'
import { credentialsFor } from './sign-in/credentials.js'

/** How to reach a secret. The environment decides what's missing. */
export interface SecretAccess {
  /** An ARN overrides it. */
  readonly region?: string | undefined
  readonly profile?: string | undefined
  readonly roleArn?: string | undefined
  readonly endpointUrl?: string | undefined
}

/**
 * A client for a secret, and its Region unless only the profile knows it.
 * @param id a name, or `arn:PARTITION:secretsmanager:REGION:ACCOUNT:secret:NAME`
 */
export const secretClient = (id: string, env: NodeJS.ProcessEnv, access: SecretAccess = {}) => {
  const { profile = null, roleArn } = access
  const ofArn = id.startsWith('arn:') ? id.split(':')[3] : undefined
  const region = ofArn || access.region || env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || undefined
  const endpointUrl = access.endpointUrl || env['AWS_ENDPOINT_URL'] || undefined
  const endpoint = env['AWS_ENDPOINT_URL_SECRETS_MANAGER'] || endpointUrl
  // The SDK's warning about future versions of Node would interrupt the progress display.
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'
  const client = new SecretsManagerClient({
    ...(region !== undefined && { region }),
    ...(endpoint !== undefined && { endpoint }),
    ...(profile !== null && { profile }),
    credentials: credentialsFor({ profile, ...(roleArn !== undefined && { roleArn }) }, { region, endpointUrl }),
    maxAttempts: 3,
    requestHandler: new AwsHttpHandler(profile, env, { connectionTimeout: 5_000, requestTimeout: 10_000 }),
  })
  return { client, region }
}
