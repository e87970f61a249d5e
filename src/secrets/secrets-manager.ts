import { GetSecretValueCommand } from '@aws-sdk/client-secrets-manager'
import type { AwsContext } from '../aws/context.js'
import { failureOf, NoAccess } from '../aws/failure.js'
import { connectToSecret } from '../aws/secrets-manager.js'
import { type Advice, LockstepError, parseJson, refusal } from '../common/errors.js'
import type { Secret } from '../common/secret.js'
import { secretIn } from './read-secret.js'
import type { SecretUse } from './secret-form.js'

/**
 * The current value of a secret, or one key of its JSON.
 * @throws {OperatorError} `SECRETS_MANAGER`, which never has the value
 */
export const fromSecretsManager = async (
  aws: AwsContext,
  id: string,
  key: string | null,
  use: SecretUse,
): Promise<Secret> => {
  const unusable = (reason: string, ...advice: Advice[]) =>
    refusal('SECRETS_MANAGER', `can't read ${use.flag}: the secret ${id} ${reason}`, advice)

  const { id: SecretId, client, region } = await connectToSecret(aws, id)
  const { SecretString } = await client
    .send(new GetSecretValueCommand({ SecretId }))
    .catch((error: Error) => {
      if (!(error instanceof NoAccess)) throw unusable(...explain(error, region))
      throw new LockstepError({
        code: 'SECRETS_MANAGER',
        flag: use.flag,
        id,
        failure: failureOf(error),
      })
    })
    .finally(() => client.destroy())
  if (SecretString === undefined) throw unusable('is binary')

  // A value that was uploaded from Windows may have a byte order mark.
  const value = SecretString.replace(/^\ufeff/, '')
  const json = /^\s*\{/.test(value) ? (parseJson(value) as Record<string, unknown> | null) : null
  if (key === null && json !== null)
    throw unusable('is JSON', `Name the key of the ${use.what}: ${id}#KEY.`)
  if (key !== null && json === null) throw unusable(`isn't JSON, so it has no key "${key}"`)
  const text = key === null ? value : json?.[key]
  const secret = typeof text === 'string' ? secretIn(text, use) : null
  if (secret === null)
    throw unusable(key === null ? 'is empty' : `has no text under the key "${key}"`)
  return secret
}

const explain = (error: Error, region: string): [reason: string, ...advice: Advice[]] => {
  if (error.name === 'ResourceNotFoundException') {
    return [`isn't in ${region}`, 'Check its name and account. For another Region, use its ARN.']
  }
  const reason = `wasn't returned by ${region}\n${error.name}: ${error.message}`
  if (error.name !== 'AccessDeniedException') return [reason]
  return [
    reason,
    'Allow secretsmanager:GetSecretValue on it. With your own KMS key, also allow kms:Decrypt.',
  ]
}
