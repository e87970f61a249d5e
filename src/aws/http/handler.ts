import { Agent as HttpsAgent } from 'node:https'
import type { Readable } from 'node:stream'
import { HttpRequest, type HttpResponse } from '@smithy/core/protocols'
import { NodeHttpHandler } from '@smithy/node-http-handler'
import type { HttpHandlerOptions } from '@smithy/types'
import { NoAccess } from '../failure.js'
import { type CaBundle, CaBundles } from './ca-bundle.js'
import { connectionError, type Route } from './connection-error.js'
import { type ForwardProxy, ProxyRefusal, ProxyTunnel, proxyFor } from './proxy.js'

/** In milliseconds. */
export interface Timeouts {
  readonly connectionTimeout: number
  /**
   * For a response to begin, and again for it to end. Without it, a request waits until the caller
   * aborts it.
   */
  readonly requestTimeout?: number
}

interface RequestOptions extends HttpHandlerOptions {
  /** Returns as soon as the status and the headers have come. */
  readonly ignoreBody?: boolean
}

/** Sends the requests of any AWS client with the proxy and CA bundle that the AWS CLI would use. */
export class AwsHttpHandler {
  readonly metadata = { handlerProtocol: 'http/1.1' }
  /**
   * Why the last request got no response, if so. The SDK's credential providers hide that error.
   */
  failure: NoAccess | null = null
  readonly #handlers = new Map<string, NodeHttpHandler>()

  constructor(
    private readonly profile: string | null,
    private readonly env: NodeJS.ProcessEnv = process.env,
    private readonly timeouts: Timeouts = { connectionTimeout: 5_000 },
    private readonly caBundles = new CaBundles(),
    /** It aborts every request, for the SDK's credential providers, which take no signal. */
    private readonly abortSignal?: AbortSignal,
  ) {}

  async handle(
    request: HttpRequest,
    options?: RequestOptions,
  ): Promise<{ response: HttpResponse }> {
    const route: Route = { proxy: null, caBundle: null }
    try {
      route.proxy = proxyFor(request, this.env)
      if (request.protocol === 'https:' || route.proxy?.url.protocol === 'https:') {
        route.caBundle = await this.caBundles.read(this.profile, this.env)
      }
      const aborting = this.abortSignal && { ...options, abortSignal: this.abortSignal }
      const { response } = await this.#send(request, route, aborting ?? options)
      if (options?.ignoreBody) response.body.resume()
      else response.body = await readBody(response.body, this.timeouts.requestTimeout)
      this.failure = null
      return { response }
    } catch (error) {
      if ((error as Error).name === 'AbortError') throw error
      this.failure = error instanceof NoAccess ? error : connectionError(error, request, route)
      throw this.failure
    }
  }

  destroy(): void {
    for (const handler of this.#handlers.values()) handler.destroy()
  }

  /** The SDK requires these two methods. */
  updateHttpClientConfig(): void {}

  httpHandlerConfigs(): object {
    return {}
  }

  async #send(
    request: HttpRequest,
    { proxy, caBundle }: Route,
    options: HttpHandlerOptions | undefined,
  ) {
    const isTunneled = proxy !== null && request.protocol === 'https:'
    const handler = this.#handlerFor(isTunneled ? proxy : null, caBundle)
    if (proxy === null || isTunneled) return handler.handle(request, options)
    const result = await handler.handle(inAbsoluteForm(request, proxy), options)
    if (result.response.statusCode === 407) throw new ProxyRefusal(407)
    return result
  }

  #handlerFor(tunnel: ForwardProxy | null, caBundle: CaBundle | null): NodeHttpHandler {
    const key = `${tunnel?.url.href} ${caBundle?.file}`
    const cached = this.#handlers.get(key)
    if (cached !== undefined) return cached
    const keepAlive = { keepAlive: true, maxSockets: 50 }
    const handler = new NodeHttpHandler({
      ...this.timeouts,
      // Otherwise a timeout only prints a warning.
      throwOnRequestTimeout: true,
      ...(tunnel !== null && { httpsAgent: new ProxyTunnel(tunnel, caBundle, keepAlive) }),
      ...(tunnel === null &&
        caBundle && {
          httpsAgent: new HttpsAgent({ ...keepAlive, secureContext: caBundle.context }),
        }),
    })
    this.#handlers.set(key, handler)
    return handler
  }
}

/**
 * The SDK's time limit ends with the headers. It would wait forever for the rest, if a Region or a
 * proxy fails after them.
 */
const readBody = async (body: Readable, limitMs: number | undefined): Promise<Buffer> => {
  const giveUp = () => {
    body.destroy(Object.assign(new Error("the response didn't end"), { name: 'TimeoutError' }))
  }
  const timer = limitMs === undefined ? undefined : setTimeout(giveUp, limitMs)
  try {
    return Buffer.concat(await body.toArray())
  } finally {
    clearTimeout(timer)
  }
}

/** Returns a GET request without a signature. */
export const unsignedRequest = ({ protocol, hostname, host, port, pathname }: URL): HttpRequest =>
  new HttpRequest({
    protocol,
    hostname,
    ...(port && { port: Number(port) }),
    path: pathname,
    headers: { host },
  })

/** The form in which a proxy takes plain HTTP. The signed headers don't change. */
const inAbsoluteForm = (
  request: HttpRequest,
  { url, authorization }: ForwardProxy,
): HttpRequest => {
  const port = request.port === undefined ? '' : `:${request.port}`
  const absolute = new HttpRequest({
    ...request,
    protocol: url.protocol,
    hostname: url.hostname,
    port: Number(url.port || (url.protocol === 'https:' ? 443 : 80)),
    headers: {
      ...request.headers,
      ...(authorization !== null && { 'Proxy-Authorization': authorization }),
    },
  })
  // The constructor would put a slash before it.
  absolute.path = `${request.protocol}//${request.hostname}${port}${request.path}`
  return absolute
}
