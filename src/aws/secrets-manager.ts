import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { parseResource } from './access.js'
import { clientOptions } from './client-options.js'
import type { AwsContext } from './context.js'

const TIMEOUTS = { connectionTimeout: 5_000, requestTimeout: 10_000 }

/**
 * A client for a secret, and the secret's ID as AWS knows it.
 * @param name what follows `secretsmanager:`
 * @throws {OperatorError} as `accessTo` does
 */
export const connectToSecret = async (aws: AwsContext, name: string, env = process.env) => {
  const resource = parseResource(name)
  const access = await aws.accessTo(resource)
  const options = await clientOptions(aws.signIn, 'secrets_manager', access, {
    maxAttempts: 3,
    timeouts: TIMEOUTS,
    env,
  })
  return { id: resource.id, client: new SecretsManagerClient(options), ...access }
}
