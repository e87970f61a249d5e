import {
  GetSecretValueCommand,
  type GetSecretValueResponse,
  ResourceNotFoundException,
} from '@aws-sdk/client-secrets-manager'
import { callerIn } from '../aws/access.js'
import type { AwsContext } from '../aws/context.js'
import { failureOf } from '../aws/failure.js'
import { ReplicaFallback, type SecretRead } from '../aws/replica-fallback.js'
import { connectToSecret } from '../aws/secrets-manager.js'
import { LockstepError, parseJson } from '../common/errors.js'
import type { Notify } from '../common/problems/problem.js'
import type { SecretPurpose, SecretValueFault } from '../common/problems/secrets.js'
import type { Secret } from '../common/secret.js'
import { secretIn } from './read-secret.js'

/**
 * Reads the current value of a secret, or one key of its JSON, if need be from a replica.
 * @throws {LockstepError} `SECRETS_MANAGER`, which never has the value
 */
export const fromSecretsManager = async (
  { aws, notify }: { readonly aws: AwsContext; readonly notify: Notify },
  { id, key }: { readonly id: string; readonly key: string | null },
  purpose: SecretPurpose,
): Promise<Secret> => {
  const unusable = (fault: SecretValueFault) =>
    new LockstepError({ code: 'SECRETS_MANAGER', purpose, id, ...fault })

  const { id: secretId, ...home } = await connectToSecret(aws, id)
  const { region } = home
  // A policy may allow only AWSCURRENT, and then denies a request that doesn't name it.
  const readCurrent: SecretRead<GetSecretValueResponse> = (client, SecretId, options) =>
    client.send(new GetSecretValueCommand({ SecretId, VersionStage: 'AWSCURRENT' }), options)
  const { SecretString } = await new ReplicaFallback(aws, home, notify)
    .read(secretId, readCurrent)
    .catch((error: unknown) => {
      if (error instanceof LockstepError) throw error
      if (error instanceof ResourceNotFoundException)
        throw unusable({ reason: 'not-found', region })
      throw unusable({
        reason: 'failed',
        secretId,
        access: callerIn(home),
        failure: failureOf(error),
      })
    })
    .finally(() => home.client.destroy())
  if (SecretString === undefined) throw unusable({ reason: 'binary' })

  // A value that was uploaded from Windows may have a byte order mark.
  const value = SecretString.replace(/^\ufeff/, '')
  const json = /^\s*\{/.test(value) ? (parseJson(value) as Record<string, unknown> | null) : null
  if (key === null) {
    if (json !== null) throw unusable({ reason: 'needs-key' })
    const secret = secretIn(value, purpose)
    if (secret === null) throw unusable({ reason: 'empty' })
    return secret
  }
  if (json === null) throw unusable({ reason: 'not-json', key })
  const text = json[key]
  const secret = typeof text === 'string' ? secretIn(text, purpose) : null
  if (secret === null) throw unusable({ reason: 'no-text', key })
  return secret
}
