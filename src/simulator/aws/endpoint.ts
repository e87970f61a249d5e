import { randomUUID } from 'node:crypto'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { delay } from '../network.js'
import { type AwsCall, AwsError } from './call.js'
import { CLOUDHSM, type CloudHsmState, listRegions } from './cloudhsm.js'
import type { AwsFault, AwsFaults } from './faults.js'
import type { Secrets } from './secrets.js'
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
const MAX_BODY_BYTES = 1024 * 1024
/** Source: AWS Identity and Access Management User Guide, Signature Version 4. */
const MAX_CLOCK_SKEW_MS = 5 * 60_000
const CREDENTIAL =
  /^AWS4-HMAC-SHA256 .*Credential=([^/,\s]+)\/\d{8}\/([a-z0-9-]+)\/([a-z0-9-]+)\/aws4_request/

export interface AwsState extends CloudHsmState {
  readonly posesAsAws: boolean
  readonly accounts: Accounts
  readonly awsFaults: AwsFaults
  readonly secrets: Secrets
  readonly messages: SnsMessage[]
}

interface CredentialScope {
  readonly accessKeyId: string
  readonly region: string
  readonly service: string
}

/**
 * One endpoint for all Regions. CloudHSM v2 and Secrets Manager use AWS JSON 1.1; STS and SNS, the
 * Query protocol.
 */
export const createAwsEndpoint = (state: AwsState): Server =>
  createServer((request, response) => void respond(state, request, response))

const respond = async (
  state: AwsState,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> => {
  const { awsFaults } = state
  const requestId = randomUUID()
  const isQuery = request.headers['content-type']?.startsWith('application/x-www-form-urlencoded')
  const send = (status: number, type: string, text: string): void => {
    response.writeHead(status, {
      'content-type': type,
      'content-length': Buffer.byteLength(text),
      'x-amzn-requestid': requestId,
      // lockstep reads this in the answer to an unsigned request, which no fault affects.
      ...(!state.posesAsAws && { 'x-lockstep-simulator': 'true' }),
      date: new Date(awsFaults.now()).toUTCString(),
    })
    response.end(text)
  }
  try {
    const body = await readBody(request)
    const scope = readSignature(request, awsFaults.now())
    const delayMs = awsFaults.delayMs(scope.region)
    if (delayMs > 0) await delay(delayMs)
    if (isQuery) return send(200, XML_TYPE, callQueryService(state, scope, body, requestId))
    if (request.url === '/listRegions') {
      return send(
        200,
        'application/json',
        JSON.stringify(listRegions(state, authenticate(state, scope, 'account'))),
      )
    }
    const [, target = '', action = ''] =
      /^(\w+)\.(\w+)$/.exec(String(request.headers['x-amz-target'])) ?? []
    const fault = awsFaults.trigger(scope.region, action)
    if (fault?.kind === 'aws-reset') return void request.socket.destroy()
    if (fault?.kind === 'aws-html')
      return send(500, 'text/html', '<html><body>Internal Server Error</body></html>')
    if (fault) throwFault(fault, scope.region)
    const service = SERVICES[target]
    const operation = service?.operations[action]
    if (request.method !== 'POST' || !service || !operation) {
      throw new AwsError(
        'UnknownOperationException',
        `Operation ${action || '(none)'} is unknown to this simulator`,
      )
    }
    const caller = authenticate(state, scope, service.signingName)
    const text = JSON.stringify(operation(state, { ...caller, input: parseInput(body) }))
    send(200, JSON_TYPE, fault?.kind === 'aws-truncated' ? text.slice(0, text.length / 2) : text)
  } catch (error) {
    if (!(error instanceof AwsError)) request.socket.destroy()
    else if (isQuery) send(error.httpStatus, XML_TYPE, formatQueryError(error, requestId))
    else
      send(
        error.httpStatus,
        JSON_TYPE,
        JSON.stringify({ __type: error.code, message: error.message }),
      )
  }
}

interface JsonService {
  readonly signingName: string
  readonly operations: Readonly<Record<string, (state: AwsState, call: AwsCall) => object>>
}

/** By the prefix of `X-Amz-Target`. */
const SERVICES: Readonly<Record<string, JsonService>> = {
  BaldrApiService: { signingName: 'cloudhsm', operations: CLOUDHSM },
  secretsmanager: { signingName: 'secretsmanager', operations: SECRETS_MANAGER },
}

const callQueryService = (
  state: AwsState,
  scope: CredentialScope,
  body: string,
  requestId: string,
): string => {
  const isSns = scope.service === 'sns'
  const input = Object.fromEntries(new URLSearchParams(body))
  const call = { ...authenticate(state, scope, isSns ? 'sns' : 'sts'), input }
  return isSns ? callSns(state.messages, call, requestId) : callSts(state.accounts, call, requestId)
}

/**
 * Checks the form and the time of the signature. It isn't recomputed, because the simulator has no
 * secret keys.
 */
const readSignature = ({ headers }: IncomingMessage, now: number): CredentialScope => {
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

const authenticate = (
  { accounts }: AwsState,
  { service, ...scope }: CredentialScope,
  signingName: string,
) => {
  if (service !== signingName) {
    const message = `Credential should be scoped to correct service: '${signingName}', not '${service}'`
    throw new AwsError('InvalidSignatureException', message)
  }
  const account = accounts.accountOf(scope.accessKeyId)
  if (account === undefined) throw unrecognizedClient()
  return { ...scope, account }
}

const unrecognizedClient = (): AwsError =>
  new AwsError(
    'UnrecognizedClientException',
    'The security token included in the request is invalid.',
  )

const throwFault = ({ kind, action }: AwsFault, region: string): void => {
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

const parseInput = (body: string): AwsCall['input'] => {
  try {
    const input: unknown = JSON.parse(body || '{}')
    if (typeof input === 'object' && input !== null && !Array.isArray(input))
      return input as AwsCall['input']
  } catch {
    // Invalid JSON gets the same error as JSON of another type.
  }
  throw new AwsError('SerializationException', 'The request body is not a JSON object')
}

const readBody = async (request: IncomingMessage): Promise<string> => {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of request as AsyncIterable<Buffer>) {
    chunks.push(chunk)
    size += chunk.length
    if (size > MAX_BODY_BYTES)
      throw new AwsError('RequestEntityTooLargeException', 'The request is too large', 413)
  }
  return Buffer.concat(chunks).toString()
}
