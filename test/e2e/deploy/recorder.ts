import { createServer, type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { listenOnLoopback } from '../../aws/stand-ins.js'
import type { Access } from './iam.js'

/** A call of AWS. `role` is the ARN of the assumed role that made it, or null for the job's own. */
export interface RecordedCall extends Access {
  readonly role: string | null
}

/**
 * Starts a proxy that records the signed calls to the simulator.
 * @param account is that of the job's own role
 */
export async function startRecorder(endpoint: string, account: string) {
  const calls: RecordedCall[] = []
  /** The ARN of the role that each session token belongs to. */
  const roles = new Map<string, string>()

  function record({ headers, url }: IncomingMessage, body: string): void {
    const [, region, service] = /\/\d{8}\/(.+?)\/(.+?)\//.exec(headers.authorization ?? '') ?? []
    if (service === undefined) return
    const input = parseInput(body)
    const target = headers['x-amz-target']?.toString().split('.')[1]
    const name = url === '/listRegions' ? 'ListRegions' : (target ?? input.Action)
    // Source: AWS STS API, `GetCallerIdentity` ("No permissions are required").
    if (name === 'GetCallerIdentity') return
    const role = roles.get(String(headers['x-amz-security-token'])) ?? null
    const secrets = `arn:aws:secretsmanager:${region}:${role?.split(':')[4] ?? account}:secret`
    const secret = input.SecretId && `${secrets}:${input.SecretId}-AbC123`
    const resource = secret ?? input.TopicArn ?? input.RoleArn ?? '*'
    calls.push({ role, action: `${service}:${name}`, resource })
  }

  // Like the simulator, it keeps idle connections open, so that it resets no request.
  const server = createServer({ keepAliveTimeout: 0 }, async (incoming, outgoing) => {
    const { url = '', method, headers } = incoming
    const body = await text(incoming)
    record(incoming, body)
    request(endpoint + url, { method, headers, agent: false }, async (response) => {
      const answer = await text(response)
      const token = /<SessionToken>(.+?)</.exec(answer)?.[1]
      if (token) roles.set(token, parseInput(body).RoleArn)
      outgoing.writeHead(response.statusCode ?? 500, response.headers).end(answer)
    })
      .on('error', () => outgoing.destroy())
      .end(body)
  })
  const { url, [Symbol.dispose]: stop } = await listenOnLoopback(server)
  return { url, calls, stop }
}

/** Parses the body of a request. STS and SNS get a form, and the other services JSON. */
function parseInput(body: string) {
  return body.startsWith('{') ? JSON.parse(body) : Object.fromEntries(new URLSearchParams(body))
}
