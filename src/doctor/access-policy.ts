import type { Place } from '../clusters/discovery/ports.js'
import { defaultRegion } from './aws-checks.js'
import type { Job } from './job.js'

/** An IAM policy document. */
export interface AccessPolicy {
  readonly Version: '2012-10-17'
  readonly Statement: readonly object[]
}

const STORE_ACTIONS = ['DescribeSecret', 'GetSecretValue', 'PutSecretValue', 'UpdateSecretVersionStage']

/**
 * The least that the caller needs. An assumed role finds the clusters, and with `--role-arn` reaches the store, so it needs
 * its own policy. Sources: AWS Service Authorization Reference (the CloudHSM calls have no resource-level permissions);
 * AWS Secrets Manager User Guide, "Limiting access to specific secrets".
 * @param places where, and as whom, clusters are looked for
 */
export const leastPolicy = (job: Job, places: readonly Place[], family: string | null): AccessPolicy => {
  const direct = places.filter(({ roleArn }) => roleArn === undefined)
  const regions = [...new Set(direct.map(({ region }) => region))].sort()
  const inRegions = direct.every(({ named }) => named) && {
    Condition: { StringEquals: { 'aws:RequestedRegion': regions } },
  }
  const anywhere = direct.length > 0 ? ['*'] : []
  const roles = places.flatMap(({ roleArn }) => roleArn ?? [])
  const secrets = job.secrets.flatMap(({ form }) => (form.kind === 'secretsmanager' ? secretArn(form.id) : []))
  const tables = job.lock === null ? [] : [arnOf('dynamodb', 'table/', job.lock.table)]
  const topics = job.notifying.forms.flatMap((form) => (form.kind === 'sns' ? form.arn : []))
  const statements = [
    { ...allow('FindClusters', 'cloudhsm', ['DescribeClusters', 'DescribeBackups'], anywhere), ...inRegions },
    allow('AssumeRoles', 'sts', ['AssumeRole'], roles),
    allow('StorePasswords', 'secretsmanager', STORE_ACTIONS, storeArns(job, family)),
    allow('ReadPasswords', 'secretsmanager', ['GetSecretValue'], secrets),
    allow('ShareLocks', 'dynamodb', ['GetItem', 'UpdateItem', 'Scan'], tables),
    allow('Notify', 'sns', ['Publish'], topics),
  ]
  return { Version: '2012-10-17', Statement: statements.filter(({ Resource }) => Resource.length > 0) }
}

const allow = (Sid: string, service: string, actions: readonly string[], resources: readonly string[]) => ({
  Sid,
  Effect: 'Allow',
  Action: actions.map((action) => `${service}:${action}`),
  Resource: [...new Set(resources)],
})

const storeArns = ({ store, users, clusters, scope }: Job, family: string | null): readonly string[] => {
  if (store?.form.kind !== 'secretsmanager' || scope.roleArn !== undefined) return []
  const id = store.form.id.replaceAll('{family}', family ?? '*')
  const names = users.length === 0 ? ['*'] : users.map((user) => user.replace(/^\w+:/, '').toLowerCase())
  const region = clusters[0]?.region ?? (scope.regions.length === 1 ? scope.regions[0] : undefined)
  // Without a Region in the flags, the source may turn out to be anywhere.
  const fallback = clusters.length > 0 ? null : defaultRegion()
  return names.map((name) => secretArn(id.replaceAll('{user}', name), region ?? fallback))
}

/** AWS adds a hyphen and six characters to the name. */
const secretArn = (id: string, region = defaultRegion()): string =>
  /^arn:.*-\w{6}$/.test(id) ? id : arnOf('secretsmanager', 'secret:', `${id}-??????`, region)

const arnOf = (service: string, prefix: string, name: string, region = defaultRegion()): string => {
  const partition = region?.startsWith('us-gov-') ? 'aws-us-gov' : region?.startsWith('cn-') ? 'aws-cn' : 'aws'
  return name.startsWith('arn:') ? name : `arn:${partition}:${service}:${region ?? '*'}:*:${prefix}${name}`
}
