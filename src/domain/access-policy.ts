import type { RegionName } from './ids.js'
import type { LockForm } from './lock-form.js'
import type { Place } from './ports.js'

/** A policy of AWS Identity and Access Management, as its documents are written. */
export interface AccessPolicy {
  readonly Version: '2012-10-17'
  readonly Statement: readonly AccessStatement[]
}

interface AccessStatement {
  readonly Sid: string
  readonly Effect: 'Allow'
  readonly Action: readonly string[]
  readonly Resource: readonly string[]
  readonly Condition?: object
}

/** What of AWS is used, and from where. */
export interface UsedServices {
  /** Where and as whom clusters are looked for. */
  readonly places: readonly Place[]
  /** Of the credential store; null where it is none of AWS's. Name or ARN. */
  readonly storeSecret: string | null
  /** A store that has no ARN is in this Region. */
  readonly sourceRegion: RegionName | null
  /** Secrets that passwords are read from. Names or ARNs. */
  readonly readSecrets: readonly string[]
  readonly lock: LockForm | null
  /** ARNs of those that are told of a run. */
  readonly topics: readonly string[]
  /** Where secrets and tables are that are given by name; null where it is not said. */
  readonly region: RegionName | null
}

/**
 * The least that has to be allowed to whoever signs in. A role that is assumed looks for the clusters itself, and needs a
 * policy of its own. Sources: AWS Service Authorization Reference (neither call of CloudHSM knows resources);
 * AWS Secrets Manager User Guide, "Limiting access to specific secrets".
 */
export const leastPolicy = (used: UsedServices): AccessPolicy => {
  const { places, storeSecret, sourceRegion, readSecrets, lock, topics, region } = used
  const direct = places.filter(({ roleArn }) => roleArn === undefined)
  const roles = unique(places.flatMap(({ roleArn }) => roleArn ?? []))
  const secrets = unique(readSecrets.map((id) => secretArn(id, region)))
  const statements: readonly (AccessStatement | null)[] = [
    direct.length === 0
      ? null
      : {
          ...allow('FindClusters', ['cloudhsm:DescribeClusters', 'cloudhsm:DescribeBackups'], ['*']),
          ...(direct.every(({ named }) => named) && {
            Condition: {
              StringEquals: { 'aws:RequestedRegion': [...unique(direct.map((place) => place.region))].sort() },
            },
          }),
        },
    roles.length === 0 ? null : allow('AssumeRoles', ['sts:AssumeRole'], roles),
    storeSecret === null
      ? null
      : allow(
          'KeepCredentials',
          ['DescribeSecret', 'GetSecretValue', 'PutSecretValue', 'UpdateSecretVersionStage'].map(ofSecretsManager),
          [secretArn(storeSecret.replace(/\{(user|family)\}/g, '*'), sourceRegion ?? region)],
        ),
    secrets.length === 0 ? null : allow('ReadPasswords', ['GetSecretValue'].map(ofSecretsManager), secrets),
    lock === null
      ? null
      : allow(
          'ShareLocks',
          ['GetItem', 'UpdateItem', 'Scan'].map((action) => `dynamodb:${action}`),
          [arnOf('dynamodb', `table/${lock.table}`, lock.table, region)],
        ),
    topics.length === 0 ? null : allow('TellTopics', ['sns:Publish'], topics),
  ]
  return { Version: '2012-10-17', Statement: statements.filter((one) => one !== null) }
}

const allow = (Sid: string, Action: readonly string[], Resource: readonly string[]): AccessStatement => ({
  ...{ Sid, Effect: 'Allow', Action, Resource },
})

const ofSecretsManager = (action: string): string => `secretsmanager:${action}`

/** AWS puts a hyphen and six characters of its own behind the name. */
const secretArn = (id: string, region: RegionName | null): string =>
  /^arn:.*-\w{6}$/.test(id) ? id : arnOf('secretsmanager', `secret:${id}-??????`, `${id}-??????`, region)

/** @param own what it is where `own` is an ARN already */
const arnOf = (service: string, resource: string, own: string, region: RegionName | null): string =>
  own.startsWith('arn:') ? own : `arn:${partitionOf(region)}:${service}:${region ?? '*'}:*:${resource}`

const partitionOf = (region: RegionName | null): string =>
  region?.startsWith('us-gov-') ? 'aws-us-gov' : region?.startsWith('cn-') ? 'aws-cn' : 'aws'

const unique = <T>(values: readonly T[]): readonly T[] => [...new Set(values)]
