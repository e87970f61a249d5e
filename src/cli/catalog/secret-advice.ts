import { arnIn, idIn } from '../../aws/access.js'
import type { AwsFailure } from '../../common/problems/aws-failure.js'
import type {
  ReplicaRef,
  SecretRef,
  StoreName,
  VersionLabel,
  WhichStore,
} from '../../common/problems/store.js'
import { isPlainId } from '../../common/schemas.js'
import type { Advice } from '../error-report.js'
import { wordsOfFailure } from './aws-failures.js'
import { awsCliAdvice } from './command-words.js'
import { ifLost, mayBeOutage } from './dr-advice.js'
import type { RefusedCall } from './refusals.js'
import { adviceOnRefusal } from './refusals.js'
import type { Said, Words } from './row.js'
import type { Situation } from './situation.js'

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
export const addReplica = (replica: ReplicaRef, text = 'Add one'): Advice =>
  onSecret(replica.secret, text, replicateTo(replica))

const replicateTo = ({ region, kmsKeyId }: ReplicaRef): string => {
  const key = kmsKeyId === null ? '' : `,KmsKeyId=${kmsKeyId}`
  return `replicate-secret-to-regions --add-replica-regions Region=${region}${key}`
}

/**
 * For a secret that has the store's name and doesn't follow it. Overwriting deletes its versions,
 * so a person must first see that it isn't the newer one.
 */
export const copyIsSeparate = (copy: ReplicaRef): Said => {
  const { secret, region } = copy
  const home = secret.access.region
  const there = { ...secret, id: idIn(region, secret.id), access: { ...secret.access, region } }
  const remove = `remove-regions-from-replication --remove-replica-regions ${region}`
  const onlyIf = `Only if ${home} has the right password`
  const overwrite = `${replicateTo(copy)} --force-overwrite-replica-secret`
  return [
    `the secret ${secret.name} in ${region} isn't a replica of the one in ${home}\nApplications there get no new password, and then lock the user.`,
    onSecret(there, 'It may have a newer password, so see when it was changed', 'describe-secret'),
    ...(copy.hasFailedTry
      ? [onSecret(secret, `${onlyIf}, remove the failed replica`, remove)]
      : []),
    onSecret(secret, `${onlyIf}, overwrite it`, overwrite),
  ]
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

/** What the identity that adds a replica needs of the KMS keys. */
export const REPLICATION_CALL = { keyActions: 'kms:Decrypt, kms:Encrypt and kms:GenerateDataKey' }

/** For a replica that AWS reports as failed. A new one fails too unless the cause is gone. */
export const replicationFailed = (replica: ReplicaRef): Said => {
  const { secret, region, error } = replica
  const headline = `replication of the secret ${secret.name} to ${region} has failed`
  const cures = adviceOnRefusal(error?.refusal, { ...REPLICATION_CALL, access: secret.access })
  const isKeyGone = error?.refusal?.why === 'key-missing'
  return [
    error === undefined ? headline : `${headline}\nReason: ${error.message}`,
    ...(cures.length > 0
      ? cures
      : [onSecret(secret, "Read AWS's StatusMessage, and fix the cause", 'describe-secret')]),
    ...(isKeyGone
      ? ['Add it to the last command as KmsKeyId. Otherwise, AWS uses its own key.']
      : []),
    ...replaceReplica(isKeyGone ? { ...replica, kmsKeyId: null } : replica),
  ]
}

/** Advice to use the same store in another Region. */
export const storeIn = (
  text: string,
  region: string,
  { arn, suffix }: StoreName,
  which: WhichStore,
): Advice => ({
  text,
  flags: { [settingOf(which)]: `secretsmanager:${arnIn(region, arn)}${suffix}` },
})

/** The setting that names the store which has a problem. */
export const settingOf = ({ ofAdmins }: WhichStore) => (ofAdmins ? 'admin-store' : 'store')

/** A secret by its ID and Region. */
export const formatSecret = ({ id, access }: SecretRef): string =>
  `the secret ${id} (${access.region})`

/** A role that only checks shouldn't be told to get more than it needs. */
export const STORE_CALLS = {
  read: {
    allow: ['Allow secretsmanager:DescribeSecret, ListSecretVersionIds and GetSecretValue on it.'],
    condition:
      "lockstep reads a store's versions by ID, so it can't meet one on secretsmanager:VersionStage.",
    keyActions: 'kms:Decrypt',
  },
  write: {
    allow: [
      'Allow secretsmanager:DescribeSecret, ListSecretVersionIds, GetSecretValue, PutSecretValue and UpdateSecretVersionStage on it.',
    ],
    condition: 'One on secretsmanager:VersionStage must also allow the labels LOCKSTEP_*.',
    keyActions: 'kms:Decrypt, kms:GenerateDataKey, and for replicas kms:Encrypt',
  },
} satisfies Record<string, RefusedCall>

/** For a call to Secrets Manager that has failed. */
export const noAccess =
  (action: 'read' | 'write') =>
  (
    { secret, failure }: { secret: SecretRef; failure: AwsFailure },
    situation: Situation,
  ): Words => {
    const call = { ...STORE_CALLS[action], secretId: secret.id, access: secret.access }
    const [message, ...advice] = wordsOfFailure(failure, call)
    return [
      `can't ${action} ${formatSecret(secret)}\n${message}`,
      ...advice,
      isFull(failure) &&
        'AWS limits the versions of a secret, and deletes only those that are a day old. Wait for that.',
      mayBeOutage(failure) && ifLost(secret.access.region, situation),
    ]
  }

const isFull = ({ kind, cause }: AwsFailure): boolean =>
  kind === 'rejected' && cause.reason === 'error' && cause.error.name === 'LimitExceededException'
