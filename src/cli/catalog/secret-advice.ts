import { arnIn } from '../../aws/access.js'
import type { AwsFailure } from '../../common/problems/aws-failure.js'
import type {
  ReplicaRef,
  SecretError,
  SecretRef,
  StoreName,
  VersionLabel,
} from '../../common/problems/store.js'
import { isPlainId } from '../../common/schemas.js'
import type { Advice } from '../error-report.js'
import { wordsOfFailure } from './aws-failures.js'
import { awsCliAdvice } from './command-words.js'
import type { Words } from './row.js'

/** Advice to run a command of the AWS CLI on a secret. */
export const onSecret = (
  secret: SecretRef,
  text: string,
  action: string,
  flag = '--secret-id',
): Advice => awsCliAdvice(text, `secretsmanager ${action} ${flag} ${secret.id}`, secret.access)

/** Advice to remove a label. If the label or the ID is more than a word, it only shows them. */
export const unlabel = (
  secret: SecretRef,
  text: string,
  { label, versionId }: VersionLabel,
): Advice => {
  const remove = `update-secret-version-stage --version-stage ${label} --remove-from-version-id ${versionId}`
  return [label, versionId].every(isPlainId)
    ? onSecret(secret, text, remove)
    : onSecret(secret, `${text}. To see the labels`, 'describe-secret')
}

/** Advice to add a replica in a Region that has none. */
export const addReplica = ({ secret, region, kmsKeyId }: ReplicaRef, text = 'Add one'): Advice => {
  const key = kmsKeyId === null ? '' : `,KmsKeyId=${kmsKeyId}`
  const add = `replicate-secret-to-regions --add-replica-regions Region=${region}${key}`
  return onSecret(secret, text, add)
}

/**
 * AWS's cure for a replica that has failed or is stuck. It deletes the copy, so it's never for one
 * that was promoted. The new replica gets the same KMS key.
 */
export const replaceReplica = (replica: ReplicaRef): readonly [Advice, Advice] => [
  onSecret(
    replica.secret,
    `Remove the replica. Until it's back, applications in ${replica.region} can't read it`,
    `remove-regions-from-replication --remove-replica-regions ${replica.region}`,
  ),
  addReplica(replica, 'AWS deletes it within two minutes. Then add it again'),
]

/** For a replica that AWS reports as failed. A new one fails too unless the cause is gone. */
export const replicationFailed = (replica: ReplicaRef): readonly [string, ...Advice[]] => [
  `replication of the secret ${replica.secret.name} to ${replica.region} has failed`,
  onSecret(replica.secret, "Read AWS's StatusMessage, and fix the cause", 'describe-secret'),
  ...replaceReplica(replica),
]

/** Advice to use the same store in another Region. */
export const storeIn = (text: string, region: string, { arn, suffix }: StoreName): Advice => ({
  text,
  flags: { store: `secretsmanager:${arnIn(region, arn)}${suffix}` },
})

/** A secret by its ID and Region. */
export const formatSecret = ({ id, access }: SecretRef): string =>
  `the secret ${id} (${access.region})`

/** For a request that didn't reach Secrets Manager. */
export const noAccess =
  (action: 'read' | 'write') =>
  ({ secret, failure }: { secret: SecretRef; failure: AwsFailure }): Words => {
    const [message, ...advice] = wordsOfFailure(failure)
    return [`can't ${action} ${formatSecret(secret)}\n${message}`, ...advice]
  }

/** For an error of Secrets Manager. */
export const callFailed =
  (action: 'read' | 'write') =>
  ({ secret, error }: { secret: SecretRef; error: SecretError }): Words => {
    const [reason, ...advice] = wordsOfError(error, secret.access.region, action)
    return [`can't ${action} ${formatSecret(secret)}\n${reason}`, ...advice]
  }

/** A role that only checks shouldn't be told to get more than it needs. */
const PERMISSIONS = {
  read: [
    'Allow secretsmanager:DescribeSecret, ListSecretVersionIds and GetSecretValue on it.',
    'With your own KMS key, also allow kms:Decrypt.',
  ],
  write: [
    'Allow secretsmanager:DescribeSecret, ListSecretVersionIds, GetSecretValue, PutSecretValue and UpdateSecretVersionStage on it.',
    'With your own KMS key, also allow kms:Decrypt and kms:GenerateDataKey.',
  ],
}

const wordsOfError = (
  { name, message, isClients }: SecretError,
  region: string,
  action: 'read' | 'write',
): Words => {
  if (name === 'AccessDeniedException') return [`Access denied: ${message}`, ...PERMISSIONS[action]]
  if (name === 'LimitExceededException') {
    return [
      name,
      'AWS limits the versions of a secret, and deletes only those that are a day old. Wait for that.',
    ]
  }
  const reason = message === '' ? name : `${name}: ${message}`
  if (/^(De|En)cryptionFailure/.test(name)) return [reason, 'Check that its KMS key is enabled.']
  if (isClients) return [reason]
  return [reason, `If ${region} is lost, use the ARN of a replica: --store secretsmanager:ARN.`]
}
