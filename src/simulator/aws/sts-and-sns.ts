import { randomUUID } from 'node:crypto'
import { accessKeyOfHost, splitAccessKey } from '../faults/hosts.js'
import type { FleetAccount } from '../fleet/fleet.js'
import { deriveAccessKey, deriveId } from '../fleet/ids.js'
import { type AwsCall, AwsError, partitionOf } from './call.js'

// The two services that use the Query protocol: the request is a form, and the response is XML.

interface QueryCall extends AwsCall {
  readonly input: Readonly<Record<string, string>>
}

interface Xml {
  readonly [element: string]: string | Xml
}

const STS_NAMESPACE = 'https://sts.amazonaws.com/doc/2011-06-15/'
const SNS_NAMESPACE = 'http://sns.amazonaws.com/doc/2010-03-31/'
const ROLE_ARN = /^arn:(aws[a-z-]*):iam::(\d{12}):role\/([\w+=,.@/-]+)$/

/** The access keys of the fleet's accounts and of assumed roles. */
export class Accounts {
  readonly #keys: FleetAccount[]

  constructor(accounts: readonly FleetAccount[]) {
    this.#keys = [...accounts]
  }

  /** Returns the ID of the account that an access key belongs to, if the key is known. */
  accountOf(accessKeyId: string): string | undefined {
    const { accountKey } = splitAccessKey(accessKeyId)
    return this.#keys.find((key) => key.accessKeyId === accountKey)?.account
  }

  /** Registers and returns an assumed role's access key, or null for an unknown account. */
  createSessionKey(account: string): string | null {
    if (!this.#keys.some((key) => key.account === account)) return null
    const accessKeyId = deriveAccessKey('ASIA', account)
    if (!this.accountOf(accessKeyId)) this.#keys.push({ account, accessKeyId })
    return accessKeyId
  }
}

/**
 * Answers `AssumeRole` or `GetCallerIdentity` with XML. Every role in the fleet's accounts exists.
 */
export function callSts(accounts: Accounts, call: QueryCall, requestId: string): string {
  const { account, accessKeyId, input } = call
  const { Action = '' } = input
  if (Action === 'AssumeRole')
    return formatResponse(STS_NAMESPACE, Action, requestId, assumeRole(accounts, call))
  if (Action !== 'GetCallerIdentity') throw invalidAction(Action)
  return formatResponse(STS_NAMESPACE, Action, requestId, {
    Arn: `arn:${partitionOf(call.region)}:iam::${account}:user/simulated`,
    UserId: accessKeyId,
    Account: account,
  })
}

function assumeRole(accounts: Accounts, { input, accessKeyId: callerKey }: QueryCall): Xml {
  const { RoleArn = '', RoleSessionName = '', DurationSeconds = '3600' } = input
  const [, partition, account, role] = ROLE_ARN.exec(RoleArn) ?? []
  if (!partition || !account || !role)
    throw new AwsError('ValidationError', `${RoleArn} is invalid`)
  if (!/^[\w+=,.@-]{2,64}$/.test(RoleSessionName))
    throw new AwsError('ValidationError', 'RoleSessionName is invalid')
  const accessKeyId = accounts.createSessionKey(account)
  if (accessKeyId === null) {
    throw new AwsError(
      'AccessDenied',
      `User is not authorized to perform: sts:AssumeRole on resource: ${RoleArn}`,
      403,
    )
  }
  return {
    Credentials: {
      AccessKeyId: accessKeyOfHost(accessKeyId, splitAccessKey(callerKey).host),
      SecretAccessKey: `simulated-${deriveId('secret', account)}`,
      SessionToken: `simulated-${deriveId('token', account, role)}`,
      Expiration: new Date(Date.now() + Number(DurationSeconds) * 1000).toISOString(),
    },
    AssumedRoleUser: {
      AssumedRoleId: `${accessKeyId}:${RoleSessionName}`,
      Arn: `arn:${partition}:sts::${account}:assumed-role/${role.split('/').at(-1)}/${RoleSessionName}`,
    },
  }
}

/** A published message, as `lockstep-sim state --json` shows it. */
export interface SnsMessage {
  readonly service: 'sns'
  readonly region: string
  /** The topic's ARN. */
  readonly to: string
  readonly subject: string
  readonly message: string
  readonly attributes: Readonly<Record<string, string>>
}

/** Answers `Publish` with XML, and adds to `messages`. Every topic exists. */
export function callSns(messages: SnsMessage[], call: QueryCall, requestId: string): string {
  const { region, input } = call
  const { Action = '', TopicArn: to = '', Subject: subject = '' } = input
  if (to.split(':')[3] !== region) throw invalidParameter('TopicArn')
  if (Action !== 'Publish') throw invalidAction(Action)
  if (subject.length >= 100) throw invalidParameter('Subject')
  messages.push({
    service: 'sns',
    region,
    to,
    subject,
    message: input['Message'] ?? '',
    attributes: attributesOf(call),
  })
  return formatResponse(SNS_NAMESPACE, Action, requestId, { MessageId: randomUUID() })
}

function attributesOf({ input }: QueryCall): SnsMessage['attributes'] {
  return Object.fromEntries(
    Object.entries(input)
      .filter(([key]) => /^MessageAttributes\.entry\.\d+\.Name$/.test(key))
      .map(([key, name]) => [name, input[key.replace(/Name$/, 'Value.StringValue')] ?? '']),
  )
}

function invalidAction(action: string): AwsError {
  return new AwsError('InvalidAction', `Could not find operation ${action}`)
}

function invalidParameter(detail: string): AwsError {
  return new AwsError('InvalidParameter', `Invalid parameter: ${detail}`)
}

function formatResponse(namespace: string, action: string, RequestId: string, result: Xml): string {
  const content = formatXml({ [`${action}Result`]: result, ResponseMetadata: { RequestId } })
  return `<${action}Response xmlns="${namespace}">${content}</${action}Response>`
}

/** Returns the XML of an error. */
export function formatQueryError({ code, message }: AwsError, RequestId: string): string {
  return formatXml({
    ErrorResponse: { Error: { Type: 'Sender', Code: code, Message: message }, RequestId },
  })
}

function formatXml(xml: Xml): string {
  return Object.entries(xml)
    .map(
      ([name, value]) =>
        `<${name}>${typeof value === 'string' ? escapeXml(value) : formatXml(value)}</${name}>`,
    )
    .join('')
}

function escapeXml(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;')
}
