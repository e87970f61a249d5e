import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type IncomingMessage, type ServerResponse, request as send } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, connect } from 'node:net'
import { join } from 'node:path'
import { generate } from 'selfsigned'

/** The access key that SSO and STS return. */
export const SESSION_KEY = 'ASIATESTTESTTESTTEST'

/** The response of each service, by the first label of its host name. */
export type Services = Readonly<
  Record<string, (body: string, request: IncomingMessage) => { status?: number; body: string }>
>

/** AWS's real host names over TLS. Only the forward proxy resolves them. */
export interface AwsBehindProxy extends AsyncDisposable {
  /** The proxy's port. */
  readonly port: number
  /** The CA of the AWS certificate, in PEM. */
  readonly caFile: string
  /** Lines such as `CONNECT sts.eu-west-1.amazonaws.com:443`, in order. */
  readonly asked: string[]
  /** If set, the proxy responds with this status instead of forwarding. */
  refuseWith: number | null
}

const REGION = 'eu-west-1.amazonaws.com'
const HOSTS = ['cloudhsmv2', 'secretsmanager', 'dynamodb', 'sts', 'portal.sso', 'oidc'].map(
  (name) => `${name}.${REGION}`,
)

const ANSWERS: Services = {
  cloudhsmv2: () => ({ body: JSON.stringify({ Clusters: [] }) }),
  secretsmanager: () => ({ body: JSON.stringify({ SecretString: 'TEST-SECRET-behind-proxy' }) }),
  dynamodb: () => ({ body: '{}' }),
  portal: () => ({
    body: JSON.stringify({
      roleCredentials: {
        accessKeyId: SESSION_KEY,
        secretAccessKey: 'TEST-SECRET-sso',
        sessionToken: 'token',
        expiration: Date.now() + 3_600_000,
      },
    }),
  }),
  sts: () => ({
    body: `<AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult><Credentials>
      <AccessKeyId>${SESSION_KEY}</AccessKeyId><SecretAccessKey>TEST-SECRET-role</SecretAccessKey>
      <SessionToken>token</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration></Credentials>
      </AssumeRoleResult></AssumeRoleResponse>`,
  }),
}

/**
 * @param folder for the CA file
 * @param login the `USER:PASSWORD` that the proxy requires
 */
export const startAwsBehindProxy = async (
  folder: string,
  { login, services = {} }: { login?: string; services?: Services } = {},
): Promise<AwsBehindProxy> => {
  const ca = await generate([{ name: 'commonName', value: 'Authority of the test' }], {
    keyType: 'ec',
    algorithm: 'sha256',
    extensions: [{ name: 'basicConstraints', cA: true, critical: true }],
  })
  const own = await generate([{ name: 'commonName', value: REGION }], {
    keyType: 'ec',
    algorithm: 'sha256',
    ca: { key: ca.private, cert: ca.cert },
    extensions: [{ name: 'subjectAltName', altNames: HOSTS.map((value) => ({ type: 2, value })) }],
  })
  const caFile = join(folder, 'authority.pem')
  await writeFile(caFile, ca.cert)

  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    let body = ''
    for await (const chunk of request) body += chunk
    const service = request.headers.host?.split('.')[0] ?? ''
    const result = ({ ...ANSWERS, ...services }[service] ?? (() => ({ status: 404, body: '{}' })))(
      body,
      request,
    )
    response.writeHead(result.status ?? 200).end(result.body)
  }
  const aws = createTlsServer(
    { key: own.private, cert: own.cert },
    (request, response) => void answer(request, response),
  )
  aws.listen(0, '127.0.0.1')
  await once(aws, 'listening')

  const asked: string[] = []
  const state = { refuseWith: null as number | null }
  const refusal = (request: IncomingMessage): number | null => {
    const wanted =
      login === undefined ? undefined : `Basic ${Buffer.from(login).toString('base64')}`
    return state.refuseWith ?? (request.headers['proxy-authorization'] === wanted ? null : 407)
  }
  const proxy = createServer((request, response) => {
    asked.push(`${request.method} ${request.url}`)
    const status = refusal(request)
    if (status !== null) return void response.writeHead(status).end('no')
    const forwarded = send(
      request.url ?? '',
      { method: request.method, headers: request.headers },
      (answered) => {
        response.writeHead(answered.statusCode ?? 502, answered.headers)
        answered.pipe(response)
      },
    )
    request.pipe(forwarded)
  })
  proxy.on('connect', (request, socket) => {
    asked.push(`CONNECT ${request.url}`)
    const status = refusal(request)
    if (status !== null)
      return void socket.end(`HTTP/1.1 ${status} No\r\ncontent-length: 0\r\n\r\n`)
    const tunnel = connect((aws.address() as AddressInfo).port, '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 Connection established\r\n\r\n')
      tunnel.pipe(socket).pipe(tunnel)
    })
    for (const [from, to] of [
      [socket, tunnel],
      [tunnel, socket],
    ] as const) {
      from.on('error', () => to.destroy()).on('close', () => to.destroy())
    }
  })
  proxy.listen(0, '127.0.0.1')
  await once(proxy, 'listening')
  return Object.assign(state, {
    port: (proxy.address() as AddressInfo).port,
    caFile,
    asked,
    [Symbol.asyncDispose]: async () => {
      for (const server of [proxy, aws]) {
        server.closeAllConnections()
        await new Promise((resolve) => server.close(resolve))
      }
    },
  })
}
