import { Agent as HttpsAgent } from 'node:https'
import { HttpRequest, type HttpResponse } from '@smithy/core/protocols'
import { NodeHttpHandler } from '@smithy/node-http-handler'
import type { HttpHandlerOptions } from '@smithy/types'
import { NoAccess } from '../failure.js'
import { type Trust, trustOf } from './ca-bundle.js'
import { wayTrouble } from './connection-error.js'
import { type ForwardProxy, ProxyRefusal, ProxyTunnel, proxyFor } from './proxy.js'

/** How long a connection and an answer may take, in milliseconds. */
export interface Patience {
  readonly connectionTimeout: number
  /** Without it an answer is waited for until the caller gives up. */
  readonly requestTimeout?: number
}

const PATIENCE: Patience = { connectionTimeout: 5_000 }

/**
 * Carries the requests of any AWS client, each the way the AWS CLI would take: through the proxy that the environment
 * names for its host, trusting whom `AWS_CA_BUNDLE` or the profile names. Says of each failure on the way what it was.
 */
export class AwsHttpHandler {
  readonly metadata = { handlerProtocol: 'http/1.1' }
  /** What kept the last request from being answered; null where it was. Credential providers do not hand it on. */
  failure: NoAccess | null = null
  readonly #handlers = new Map<string, NodeHttpHandler>()

  /** @param profile whose `ca_bundle` counts; null: that of `AWS_PROFILE`, or the default one */
  constructor(
    private readonly profile: string | null,
    private readonly env: NodeJS.ProcessEnv = process.env,
    private readonly patience: Patience = PATIENCE,
  ) {}

  async handle(request: HttpRequest, options?: HttpHandlerOptions): Promise<{ response: HttpResponse }> {
    const way: { proxy: ForwardProxy | null; trust: Trust | null } = { proxy: null, trust: null }
    try {
      way.proxy = proxyFor(request, this.env)
      if (request.protocol === 'https:' || way.proxy?.url.protocol === 'https:') {
        way.trust = await trustOf(this.profile, this.env)
      }
      const answer = await this.#send(request, way.proxy, way.trust, options)
      this.failure = null
      return answer
    } catch (error) {
      if ((error as Error).name === 'AbortError') throw error
      this.failure = error instanceof NoAccess ? error : wayTrouble(error, request, way)
      throw this.failure
    }
  }

  destroy(): void {
    for (const handler of this.#handlers.values()) handler.destroy()
  }

  /** Part of the interface; what the SDK would set is set here. */
  updateHttpClientConfig(): void {}

  httpHandlerConfigs(): object {
    return {}
  }

  async #send(
    request: HttpRequest,
    proxy: ForwardProxy | null,
    trust: Trust | null,
    options: HttpHandlerOptions | undefined,
  ): Promise<{ response: HttpResponse }> {
    const isTunnelled = proxy !== null && request.protocol === 'https:'
    const handler = this.#handlerFor(isTunnelled ? proxy : null, trust)
    if (proxy === null || isTunnelled) return handler.handle(request, options)
    const answer = await handler.handle(inAbsoluteForm(request, proxy), options)
    if (answer.response.statusCode === 407) throw new ProxyRefusal(407)
    return answer
  }

  #handlerFor(tunnel: ForwardProxy | null, trust: Trust | null): NodeHttpHandler {
    const key = `${tunnel?.url.href} ${trust?.file}`
    const known = this.#handlers.get(key)
    if (known !== undefined) return known
    const keepAlive = { keepAlive: true, maxSockets: 50 }
    const handler = new NodeHttpHandler({
      ...this.patience,
      // without it a request that takes too long is waited for, and a warning printed
      throwOnRequestTimeout: true,
      ...(tunnel !== null && { httpsAgent: new ProxyTunnel(tunnel, trust, keepAlive) }),
      ...(tunnel === null && trust && { httpsAgent: new HttpsAgent({ ...keepAlive, secureContext: trust.context }) }),
    })
    this.#handlers.set(key, handler)
    return handler
  }
}

/** As a proxy takes requests that need no tunnel. What AWS signed, the host among it, stays as it is. */
const inAbsoluteForm = (request: HttpRequest, { url, authorization }: ForwardProxy): HttpRequest => {
  const port = request.port === undefined ? '' : `:${request.port}`
  const absolute = new HttpRequest({
    ...request,
    protocol: url.protocol,
    hostname: url.hostname,
    port: Number(url.port || (url.protocol === 'https:' ? 443 : 80)),
    headers: { ...request.headers, ...(authorization !== null && { 'Proxy-Authorization': authorization }) },
  })
  // the constructor would put a slash before it
  absolute.path = `${request.protocol}//${request.hostname}${port}${request.path}`
  return absolute
}
