import { type AwsResource, accountOf, arnIn, parseResource } from '../aws/access.js'
import { partitionOf } from '../aws/regions.js'
import { allRegionsFor, placesOf, scopeForClusters } from '../clusters/discovery/scope.js'
import { type UserKey, userName } from '../common/hsm-user.js'
import type { SecretPurpose } from '../common/problems/secrets.js'
import { secretsOf } from '../rotation/record/alternate.js'
import type { SecretForm } from '../secrets/secret-form.js'
import type { Job } from './job.js'

/** An IAM policy document. */
export interface AccessPolicy {
  readonly Version: '2012-10-17'
  readonly Statement: readonly { readonly Sid: string }[]
}

/** What a policy depends on, besides the job. */
export interface PolicyScope {
  readonly family: string | null
  /** Where the key of a file store comes from. */
  readonly storeKeys: readonly SecretForm[]
  /** Whether it's only for checks. They still write the lock table. */
  readonly readOnly: boolean
  /** Whether it also moves the secrets' primaries, and writes the admins' store. */
  readonly dr: boolean
}

const READ_STORE = ['DescribeSecret', 'ListSecretVersionIds', 'GetSecretValue']
const WRITE_STORE = ['PutSecretValue', 'UpdateSecretVersionStage']
/**
 * A replica's key needs both, and a failover can make any copy a replica. AWS doesn't say whether
 * that holds only for adding a replica, so every writer gets them. Source: AWS Secrets Manager User
 * Guide, "Troubleshoot replication".
 */
const WRITE_WITH_KEY = ['Encrypt', 'GenerateDataKey']
const DETACH_REPLICAS = ['StopReplicationToReplica', 'RemoveRegionsFromReplication']

/**
 * The least that a job needs. Sources: AWS Service Authorization Reference (the CloudHSM calls have
 * no resource-level permissions); AWS Secrets Manager User Guide, "Limiting access to specific
 * secrets".
 * @throws {LockstepError} `REGION_UNKNOWN`, `IDENTITY_UNKNOWN`
 */
export const leastPolicy = async (
  job: Job,
  { family, storeKeys, readOnly, dr }: PolicyScope,
): Promise<AccessPolicy> => {
  const scope = scopeForClusters(job.scope, job.clusters)
  const places = placesOf(scope, await allRegionsFor(scope))
  const regions = [...new Set(places.map(({ region }) => region))].sort()
  // If no Region is named, lockstep searches every Region for clones.
  const inRegions = places.every(({ named }) => named) && {
    Condition: { StringEquals: { 'aws:RequestedRegion': regions } },
  }
  const roles = places.map(({ roleArn }) => roleArn).filter((arn) => arn !== undefined)
  // Users that alternate share the first one's secret. lockstep reads the second one's too, to
  // notice if their order has changed.
  const stored = await secretArns(storeSecrets(job.store, family, job.users), job)
  const written = readOnly
    ? []
    : await secretArns(storeSecrets(job.store, family, secretsOf(job)), job)
  // A job logs in as the admins, and never changes them.
  const adminIds = storeSecrets(job.adminStore, family, job.adminStore?.users ?? [])
  const ofAdmins = readOnly ? [] : await secretArns(adminIds, job)
  const read = await secretArns(passwordSecrets(job, storeKeys, readOnly), job)
  const tables = job.lock === null ? [] : [await arnOf(job, 'dynamodb', 'table/', job.lock)]
  const clusterIds = job.clusters.map(({ clusterId }) => clusterId)
  const ownItems = clusterIds.length > 0 && {
    Condition: { 'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': clusterIds } },
  }
  const topics = job.notifying.forms.flatMap((form) =>
    form.kind === 'sns' ? parseResource(form.arn).id : [],
  )
  const statements = [
    allow('AssumeRoles', 'sts', ['AssumeRole'], roles),
    {
      ...allow('FindClusters', 'cloudhsm', ['DescribeClusters', 'DescribeBackups'], ['*']),
      ...inRegions,
    },
    allow('FindRegions', 'account', ['ListRegions'], inRegions ? [] : ['*']),
    allow('ReadStore', 'secretsmanager', READ_STORE, stored),
    allow('WriteStore', 'secretsmanager', WRITE_STORE, written),
    allow('ReadAdminStore', 'secretsmanager', READ_STORE, ofAdmins),
    // DescribeSecret tells a replica from another secret of the same name.
    allow('ReadPasswords', 'secretsmanager', ['DescribeSecret', 'GetSecretValue'], read),
    allowKeys('DecryptSecrets', ['Decrypt'], [...stored, ...ofAdmins, ...read]),
    allowKeys('EncryptSecrets', WRITE_WITH_KEY, written),
    { ...allow('ShareLocks', 'dynamodb', ['GetItem', 'UpdateItem'], tables), ...ownItems },
    allow('Notify', 'sns', ['Publish'], readOnly ? [] : topics),
    ...(dr ? allowRecovery(written, ofAdmins) : []),
  ]
  return {
    Version: '2012-10-17',
    Statement: statements.filter(({ Resource }) => Resource.length > 0),
  }
}

/** Source: AWS Secrets Manager API Reference, ReplicateSecretToRegions. */
const allowRecovery = (ofUsers: readonly string[], ofAdmins: readonly string[]) => {
  const secrets = [...ofUsers, ...ofAdmins]
  const regions = [...new Set(secrets.map((arn) => parseResource(arn).region))].sort()
  return [
    allow('WriteAdminStore', 'secretsmanager', WRITE_STORE, ofAdmins),
    allow('DetachReplicas', 'secretsmanager', DETACH_REPLICAS, secrets),
    {
      ...allow('AddReplicas', 'secretsmanager', ['ReplicateSecretToRegions'], secrets),
      Condition: { 'ForAllValues:StringEquals': { 'secretsmanager:AddReplicaRegions': regions } },
    },
    allowKeys('EncryptAdminStore', WRITE_WITH_KEY, ofAdmins),
  ]
}

const allow = (
  Sid: string,
  service: string,
  actions: readonly string[],
  resources: readonly string[],
) => ({
  Sid,
  Effect: 'Allow',
  Action: actions.map((action) => `${service}:${action}`),
  Resource: [...new Set(resources)],
})

/**
 * For customer managed keys. Source: AWS Secrets Manager User Guide, "Secret encryption and
 * decryption".
 */
const allowKeys = (Sid: string, actions: readonly string[], secrets: readonly string[]) => {
  const keys = secrets.map((arn) => arn.replace(/:secretsmanager:(.*?):secret:.*/, ':kms:$1:key/*'))
  const StringLike = {
    'kms:ViaService': 'secretsmanager.*',
    'kms:EncryptionContext:SecretARN': [...new Set(secrets)],
  }
  return { ...allow(Sid, 'kms', actions, keys), Condition: { StringLike } }
}

/**
 * The secrets that are only read. A check needs the current passwords only if there is no store,
 * and it gets no secret that also has an admin's password.
 */
const passwordSecrets = (
  job: Job,
  storeKeys: readonly SecretForm[],
  readOnly: boolean,
): readonly string[] => {
  const formsFor = (kind: SecretPurpose['kind']) =>
    job.secrets.filter(({ purpose }) => purpose.kind === kind).map(({ form }) => form)
  if (!readOnly) return secretIds([...job.secrets.map(({ form }) => form), ...storeKeys])
  const ofAdmins = secretIds(formsFor('admin-password'))
  const needed = job.store === null ? formsFor('current-password') : storeKeys
  return secretIds(needed).filter((id) => !ofAdmins.includes(id))
}

const secretIds = (forms: readonly SecretForm[]): readonly string[] =>
  forms.flatMap((form) => (form.kind === 'secretsmanager' ? form.id : []))

const storeSecrets = (
  store: Job['store' | 'adminStore'],
  family: string | null,
  users: readonly UserKey[],
): readonly string[] => {
  if (store?.form.kind !== 'secretsmanager') return []
  const id = store.form.id.replaceAll('{family}', family ?? '*')
  const names = users.length === 0 ? ['*'] : users.map((user) => userName(user).toLowerCase())
  return names.map((name) => id.replaceAll('{user}', name))
}

/**
 * AWS adds a hyphen and six characters to a secret's name. An ARN that ends like that may or may
 * not have them. It includes the replicas in the family's Regions: lockstep reads the store's back,
 * and reads any secret there if its primary doesn't answer.
 */
const secretArns = async (ids: readonly string[], job: Job): Promise<readonly string[]> => {
  const arns = ids.map(async (id) => {
    const arn = await arnOf(job, 'secretsmanager', 'secret:', parseResource(id))
    return [
      ...(id.startsWith('arn:') && /-[A-Za-z0-9]{6}$/.test(arn) ? [arn] : []),
      `${arn}-??????`,
    ]
  })
  const { regions } = job.aws
  return (await Promise.all(arns))
    .flat()
    .flatMap((arn) => [arn, ...regions.map((region) => arnIn(region, arn))])
}

const arnOf = async (
  { aws }: Job,
  service: string,
  prefix: string,
  resource: AwsResource,
): Promise<string> => {
  if (resource.id.startsWith('arn:')) return resource.id
  const { region, roleArn } = await aws.accessTo(resource)
  return `arn:${partitionOf(region)}:${service}:${region}:${accountOf(roleArn) ?? '*'}:${prefix}${resource.id}`
}
