import { createHmac } from 'node:crypto'
import { HttpRequest } from '@smithy/core/protocols'
import { AwsHttpHandler } from '../aws/http/handler.js'
import { failedRequest, type Receiver, Undelivered } from './receiver.js'

const TIMEOUTS = { connectionTimeout: 5_000, requestTimeout: 10_000 } as const

/** Client errors that a retry may fix. */
const RETRYABLE: readonly number[] = [408, 425, 429]

interface Webhook {
  /** For messages, because the URL may be a secret. */
  readonly name: string
  readonly url: URL
  /** Signs each message with HMAC-SHA256. */
  readonly key: string | null
}

/**
 * Posts each message as JSON, with the proxy and certificate authorities that AWS's clients use.
 */
export const webhook = ({ name, url, key }: Webhook, env: NodeJS.ProcessEnv): Receiver => {
  const handler = new AwsHttpHandler(null, env, TIMEOUTS)
  const call = async (
    method: string,
    headers: Record<string, string>,
    body: string,
    abortSignal: AbortSignal,
  ) => {
    const request = new HttpRequest({
      method,
      protocol: url.protocol,
      hostname: url.hostname,
      ...(url.port !== '' && { port: Number(url.port) }),
      path: `${url.pathname}${url.search}`,
      headers: { host: url.host, 'user-agent': 'lockstep', ...headers },
      ...(body !== '' && { body }),
    })
    const options = { abortSignal, ignoreBody: true }
    const { response } = await handler.handle(request, options).catch((error: Error) => {
      throw new Undelivered(failedRequest(error))
    })
    return response.statusCode
  }
  return {
    name,
    // Any HTTP status shows that it's reachable.
    check: async (signal) => void (await call('HEAD', {}, '', signal)),
    send: async (notification, signal) => {
      const body = JSON.stringify(notification)
      const timestamp = String(Math.floor(Date.now() / 1000))
      const headers = {
        'content-type': 'application/json',
        'content-length': String(Buffer.byteLength(body)),
        'x-lockstep-id': notification.id,
        'x-lockstep-timestamp': timestamp,
        ...(key !== null && { 'x-lockstep-signature': signatureOf(key, timestamp, body) }),
      }
      const status = await call('POST', headers, body, signal)
      if (status >= 200 && status < 300) return
      const isFinal = status < 500 && !RETRYABLE.includes(status)
      throw new Undelivered(
        { code: 'NOTIFY_FAILED', reason: 'status', status },
        { isAnswered: true, isFinal },
      )
    },
    close: () => handler.destroy(),
  }
}

const signatureOf = (key: string, timestamp: string, body: string): string =>
  `sha256=${createHmac('sha256', key).update(`${timestamp}.${body}`).digest('hex')}`
