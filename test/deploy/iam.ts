import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request as send,
} from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import type { Document } from './files.js'

// As much of IAM as the policies of deploy/ use. The simulator itself allows every call.

/** One call to AWS, in IAM's terms. */
export interface Call {
  /** The ARN of the role that signed it, or null for the job's own credentials. */
  readonly role: string | null
  readonly action: string
  readonly resource: string
  /** The key of a DynamoDB item. */
  readonly key?: string | undefined
  /** The Regions in which it adds replicas. */
  readonly replicas?: readonly string[]
}

type Patterns = string | readonly string[]

/** Whether a value fits one of the patterns, which may have IAM's `*` and `?`. */
export const matches = (patterns: Patterns, value: string): boolean => {
  const anyOf = [patterns].flat().join('|').replaceAll('*', '.*').replaceAll('?', '.')
  return new RegExp(`^(${anyOf})$`).test(value)
}

/** Whether one of the statements allows a call. It knows three conditions, and ignores others. */
export const allows = (statements: readonly Document[], call: Call): boolean =>
  statements.some(({ Action, Resource, Condition }) => {
    const keys = Condition?.['ForAllValues:StringEquals']?.['dynamodb:LeadingKeys'] ?? '*'
    const regions =
      Condition?.['ForAllValues:StringEquals']?.['secretsmanager:AddReplicaRegions'] ?? '*'
    const roles = Condition?.ArnLike?.['aws:PrincipalArn'] ?? '*'
    return (
      matches(Action, call.action) &&
      matches(Resource, call.resource) &&
      matches(roles, call.role ?? '') &&
      (call.replicas ?? []).every((region) => matches(regions, region)) &&
      // As in IAM, ForAllValues holds for a call that has no key.
      (call.key === undefined || matches(keys, call.key))
    )
  })

interface Proxied {
  readonly aws: string
  readonly dynamodb: string
  readonly isAllowed: (call: Call) => boolean
}

const FORWARDED = /^(authorization|content-type|date|x-amz-|x-lockstep-)/

/** Starts an endpoint that passes on only the calls that are allowed, and lists the others. */
export const startIam = async ({ aws, dynamodb, isAllowed }: Proxied) => {
  const rolesByToken = new Map<unknown, string>()
  const calls: Call[] = []
  const denied: Call[] = []
  const proxy = createServer(async (request, response) => {
    const { method = 'GET', url = '/', headers } = request
    const body = await text(request)
    const role = rolesByToken.get(headers['x-amz-security-token']) ?? null
    const call = readCall(role, headers, body)
    if (call !== null) calls.push(call)
    if (call !== null && !isAllowed(call)) {
      denied.push(call)
      return void response.writeHead(400).end(denialOf(call))
    }
    const target = new URL(url, call?.action.startsWith('dynamodb') ? dynamodb : aws)
    const answer = await new Promise<IncomingMessage | null>((resolve) => {
      send(target, { method, headers: forwarded(headers) }, resolve)
        .on('error', () => resolve(null))
        // dynalite knows a table only by its name.
        .end(body.replace(/arn:aws:dynamodb:[^/"]*\//, ''))
    })
    if (answer === null) return void response.destroy()
    const answered = await text(answer)
    const token = /<SessionToken>(.*?)</.exec(answered)?.[1]
    if (token !== undefined && call !== null) rolesByToken.set(token, call.resource)
    response.writeHead(answer.statusCode ?? 500, forwarded(answer.headers)).end(answered)
  })
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve))
  return {
    endpoint: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    calls,
    denied,
    stop: async () => {
      proxy.closeAllConnections()
      await new Promise((resolve) => proxy.close(resolve))
    },
  }
}

const forwarded = (headers: IncomingHttpHeaders): IncomingHttpHeaders =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => FORWARDED.test(name)))

const denialOf = ({ action }: Call): string =>
  action.startsWith('sns:')
    ? '<ErrorResponse><Error><Code>AuthorizationError</Code></Error></ErrorResponse>'
    : JSON.stringify({ __type: 'AccessDeniedException', message: `${action} is denied` })

/** It returns null for a call that needs no permission. */
const readCall = (role: string | null, headers: IncomingHttpHeaders, body: string): Call | null => {
  const [, region, service] = /\/\d{8}\/(.*?)\/(.*?)\//.exec(headers.authorization ?? '') ?? []
  if (service === undefined) return null
  if (service === 'account') return { role, action: 'account:ListRegions', resource: '*' }
  if (service === 'sts' || service === 'sns') {
    const { Action, RoleArn, TopicArn = '' } = Object.fromEntries(new URLSearchParams(body))
    if (Action === 'GetCallerIdentity') return null
    return { role, action: `${service}:${Action}`, resource: RoleArn ?? TopicArn }
  }
  const action = `${service}:${String(headers['x-amz-target']).split('.')[1]}`
  const { SecretId, TableName = '*', Key, AddReplicaRegions = [] } = JSON.parse(body)
  if (SecretId === undefined) return { role, action, resource: TableName, key: Key?.clusterId.S }
  const named = `arn:aws:secretsmanager:${region}:${role?.split(':')[4]}:secret:${SecretId}-AbCdEf`
  const replicas = AddReplicaRegions.map(({ Region }: Document) => Region)
  return { role, action, resource: SecretId.startsWith('arn:') ? SecretId : named, replicas }
}
