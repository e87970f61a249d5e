import { randomUUID } from 'node:crypto'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { text as readBody } from 'node:stream/consumers'
import { delay } from '../core/network.js'
import { addressOfHost, splitAccessKey } from '../faults/hosts.js'
import type { Outages } from '../faults/outages.js'
import { type AwsCall, AwsError } from './call.js'
import { CLOUDHSM, type CloudHsmState, listRegions } from './cloudhsm.js'
import type { AwsFault, AwsFaults } from './faults.js'
import type { Secrets } from './secrets.js'
import { valueToPut } from './secrets-input.js'
import { SECRETS_MANAGER } from './secrets-manager.js'
import {
  type Accounts,
  callSns,
  callSts,
  formatQueryError,
  type SnsMessage,
} from './sts-and-sns.js'

const JSON_TYPE = 'application/x-amz-json-1.1'
const XML_TYPE = 'text/xml'

/**
 * How far a signature's time may be from AWS's clock.
 * Source: AWS Identity and Access Management User Guide, Signature Version 4.
 */
const MAX_CLOCK_SKEW_MS = 5 * 60_000
const CREDENTIAL =
  /^AWS4-HMAC-SHA256 .*Credential=([^/,\s]+)\/\d{8}\/([a-z0-9-]+)\/([a-z0-9-]+)\/aws4_request/

/** The state that the endpoint reads and changes. */
export interface AwsState extends CloudHsmState {
  readonly posesAsAws: boolean
  readonly accounts: Accounts
  readonly awsFaults: AwsFaults
  readonly outages: Outages
  readonly secrets: Secrets
  readonly messages: SnsMessage[]
  /** Returns the handler of a call to CloudHSM that changes the fleet, if the action is one. */
  findProvisioning(action: string): Handler | undefined
}

type Handler = (state: AwsState, call: AwsCall) => object | Promise<object>

interface CredentialScope {
  readonly accessKeyId: string
  readonly region: string
  readonly service: string
}

/**
 * Creates the HTTP server that answers for all services and Regions. CloudHSM v2 and Secrets
 * Manager use AWS JSON 1.1, while STS and SNS use the Query protocol.
 */
export function createAwsEndpoint(state: AwsState): Server {
  // On a busy machine, closing idle connections would reset requests that have just arrived.
  const options = { keepAliveTimeout: 0 }
  return createServer(options, (request, response) => void respond(state, request, response))
}

/** What is sent back. Null resets the connection. */
type Reply = { readonly status: number; readonly type: string; readonly text: string } | null

async function respond(
  state: AwsState,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const requestId = randomUUID()
  const reply = await answer(state, request, requestId).catch((error: unknown) =>
    errorReply(error, request, requestId),
  )
  if (reply === null) return void request.socket.destroy()
  response.writeHead(reply.status, {
    'content-type': reply.type,
    'content-length': Buffer.byteLength(reply.text),
    'x-amzn-requestid': requestId,
    // lockstep reads this in the answer to an unsigned request, which no fault affects.
    ...(!state.posesAsAws && { 'x-lockstep-simulator': 'true' }),
    date: new Date(state.awsFaults.now()).toUTCString(),
  })
  response.end(reply.text)
}

function isQuery({ headers }: IncomingMessage): boolean {
  return headers['content-type']?.startsWith('application/x-www-form-urlencoded') ?? false
}

async function answer(
  state: AwsState,
  request: IncomingMessage,
  requestId: string,
): Promise<Reply> {
  const body = await readBody(request)
  const scope = readSignature(request, state.awsFaults.now())
  const delayMs = state.awsFaults.delayMs(scope.region)
  if (delayMs > 0) await delay(delayMs)
  const { host } = splitAccessKey(scope.accessKeyId)
  const caller = host === null ? null : addressOfHost(host)
  if (state.outages.find(scope.region, caller) !== null) {
    await state.outages.waitWhileSilent(scope.region, caller)
    return null
  }
  if (isQuery(request)) {
    return { status: 200, type: XML_TYPE, text: callQueryService(state, scope, body, requestId) }
  }
  if (request.url === '/listRegions') {
    const regions = listRegions(state, authenticate(state, scope, 'account'))
    return { status: 200, type: 'application/json', text: JSON.stringify(regions) }
  }
  return callJsonService(state, request, scope, body)
}

function errorReply(error: unknown, request: IncomingMessage, requestId: string): Reply {
  if (!(error instanceof AwsError)) return null
  const { httpStatus: status, code, message } = error
  if (isQuery(request)) return { status, type: XML_TYPE, text: formatQueryError(error, requestId) }
  return { status, type: JSON_TYPE, text: JSON.stringify({ __type: code, message }) }
}

interface JsonService {
  readonly signingName: string
  find(action: string, state: AwsState): Handler | undefined
}

/** The services that use JSON, by the prefix of `X-Amz-Target`. */
const SERVICES: Readonly<Record<string, JsonService>> = {
  BaldrApiService: {
    signingName: 'cloudhsm',
    find: (action, state) => CLOUDHSM[action] ?? state.findProvisioning(action),
  },
  secretsmanager: { signingName: 'secretsmanager', find: (action) => SECRETS_MANAGER[action] },
}

async function callJsonService(
  state: AwsState,
  request: IncomingMessage,
  scope: CredentialScope,
  body: string,
): Promise<Reply> {
  const [, target = '', action = ''] =
    /^(\w+)\.(\w+)$/.exec(String(request.headers['x-amz-target'])) ?? []
  const fault = state.awsFaults.trigger(scope.region, action)
  if (fault?.kind === 'aws-reset') return null
  const { switches } = state.secrets
  if (action === 'PutSecretValue' && !switches.permissionCheckedFirst)
    valueToPut(
      { ...authenticate(state, scope, 'secretsmanager'), input: parseInput(body) },
      switches,
    )
  if (fault) throwFault(fault, scope.region)
  const service = SERVICES[target]
  const handler = service?.find(action, state)
  if (request.method !== 'POST' || !service || !handler) {
    throw new AwsError(
      'UnknownOperationException',
      `Operation ${action || '(none)'} is unknown to this simulator`,
    )
  }
  const caller = authenticate(state, scope, service.signingName)
  const text = JSON.stringify(await handler(state, { ...caller, input: parseInput(body) }))
  return { status: 200, type: JSON_TYPE, text }
}

function callQueryService(
  state: AwsState,
  scope: CredentialScope,
  body: string,
  requestId: string,
): string {
  const isSns = scope.service === 'sns'
  const input = Object.fromEntries(new URLSearchParams(body))
  const call = { ...authenticate(state, scope, isSns ? 'sns' : 'sts'), input }
  return isSns ? callSns(state.messages, call, requestId) : callSts(state.accounts, call, requestId)
}

/**
 * Returns the scope of a request's signature, after checking its form and time. The signature isn't
 * recomputed, because the simulator has no secret keys.
 */
function readSignature({ headers }: IncomingMessage, now: number): CredentialScope {
  const { authorization } = headers
  if (!authorization) {
    throw new AwsError(
      'MissingAuthenticationTokenException',
      'Request is missing Authentication Token',
    )
  }
  const [, accessKeyId, region, service] = CREDENTIAL.exec(authorization) ?? []
  if (!accessKeyId || !region || !service || !/Signature=[0-9a-f]{64}/.test(authorization)) {
    const message = 'Authorization header is not a complete AWS4-HMAC-SHA256 signature'
    throw new AwsError('IncompleteSignatureException', message)
  }
  const signedAt = String(headers['x-amz-date'] ?? '')
  const time = Date.parse(signedAt.replace(/^(....)(..)(..)T(..)(..)(..)Z$/, '$1-$2-$3T$4:$5:$6Z'))
  if (Math.abs(time - now) > MAX_CLOCK_SKEW_MS) {
    throw new AwsError(
      'InvalidSignatureException',
      `Signature expired: ${signedAt} is too far from now`,
    )
  }
  return { accessKeyId, region, service }
}

function authenticate(
  { accounts }: AwsState,
  { service, ...scope }: CredentialScope,
  signingName: string,
) {
  if (service !== signingName) {
    const message = `Credential should be scoped to correct service: '${signingName}', not '${service}'`
    throw new AwsError('InvalidSignatureException', message)
  }
  const account = accounts.accountOf(scope.accessKeyId)
  if (account === undefined) throw unrecognizedClient()
  return { ...scope, account }
}

function unrecognizedClient(): AwsError {
  return new AwsError(
    'UnrecognizedClientException',
    'The security token included in the request is invalid.',
  )
}

function throwFault({ kind, action }: AwsFault, region: string): void {
  switch (kind) {
    case 'throttle':
      throw new AwsError('ThrottlingException', 'Rate exceeded')
    case 'aws-error':
      throw new AwsError('CloudHsmInternalFailureException', 'The service is unavailable', 500)
    case 'expired-credentials':
      throw new AwsError(
        'ExpiredTokenException',
        'The security token included in the request is expired',
      )
    case 'region-denied':
      throw new AwsError(
        'AccessDeniedException',
        `An explicit deny in a policy forbids cloudhsm in ${region}`,
      )
    case 'region-not-enabled':
      throw unrecognizedClient()
    case 'action-denied':
      throw new AwsError('AccessDeniedException', `User is not authorized to perform: ${action}`)
  }
}

function parseInput(body: string): AwsCall['input'] {
  try {
    const input: unknown = JSON.parse(body || '{}')
    if (typeof input === 'object' && input !== null && !Array.isArray(input))
      return input as AwsCall['input']
  } catch {
    // Invalid JSON gets the same error as JSON of another type.
  }
  throw new AwsError('SerializationException', 'The request body is not a JSON object')
}
