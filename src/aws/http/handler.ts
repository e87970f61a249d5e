import { Agent as HttpsAgent } from 'node:https'
import { HttpRequest, type HttpResponse } from '@smithy/core/protocols'
import { NodeHttpHandler } from '@smithy/node-http-handler'
import type { HttpHandlerOptions } from '@smithy/types'
import type { Advice } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { NoAccess } from '../failure.js'
import { guessRegion, REGIONS } from '../regions.js'
import { type CaBundle, CaBundles } from './ca-bundle.js'
import {
  type Destination,
  type ForwardProxy,
  formatProxy,
  ProxyRefusal,
  ProxyTunnel,
  proxyFor,
} from './proxy.js'

/** In milliseconds. */
export interface Timeouts {
  readonly connectionTimeout: number
  /** Without it, a request waits until the caller aborts it. */
  readonly requestTimeout?: number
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
  ) {}

  async handle(
    request: HttpRequest,
    options?: HttpHandlerOptions,
  ): Promise<{ response: HttpResponse }> {
    const route: Route = { proxy: null, caBundle: null }
    try {
      route.proxy = proxyFor(request, this.env)
      if (request.protocol === 'https:' || route.proxy?.url.protocol === 'https:') {
        route.caBundle = await this.caBundles.read(this.profile, this.env)
      }
      const result = await this.#send(request, route, options)
      this.failure = null
      return result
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

/** How a request is sent. */
interface Route {
  proxy: ForwardProxy | null
  caBundle: CaBundle | null
}

type Explanation = [message: string, ...advice: Advice[]]

const UNTRUSTED =
  /^(DEPTH_ZERO_SELF_SIGNED|SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|CERT_UNTRUSTED)/
const NOT_VALID_NOW = /^CERT_(HAS_EXPIRED|NOT_YET_VALID)/
const NO_CONNECTION = /^E(CONNREFUSED|CONNRESET|TIMEDOUT|HOSTUNREACH|NETUNREACH|NOTFOUND|AI_AGAIN)$/

/**
 * Explains why a request got no response. It keeps the error's name and code, which decide about
 * retries.
 */
export const connectionError = (
  cause: unknown,
  destination: Destination,
  route: Route,
): NoAccess => {
  const { name, code } = cause as NodeJS.ErrnoException
  const [message, ...advice] = explain(cause as NodeJS.ErrnoException, destination, route)
  return new NoAccess(message, advice, { name, code, cause })
}

const explain = (
  error: NodeJS.ErrnoException,
  { hostname, port }: Destination,
  route: Route,
): Explanation => {
  const { proxy, caBundle } = route
  const { code = '' } = error
  const host = port === undefined ? hostname : `${hostname}:${port}`
  const isTimeout = error.name === 'TimeoutError'
  const reason = isTimeout ? 'timed out' : error.message || code
  const bypassProxy = { text: 'Or bypass the proxy', command: `export NO_PROXY=${hostname}` }

  if (error instanceof ProxyRefusal && proxy !== null) {
    const name = `the proxy ${formatProxy(proxy)}`
    if (error.status !== 407)
      return [`${name} refused ${host} (HTTP ${error.status})`, 'Allow it there.', bypassProxy]
    return [
      `${name} ${proxy.authorization === null ? 'requires a' : 'rejected the'} login (HTTP 407)`,
      `Set ${proxy.variable} to ${proxy.url.protocol}//USER:PASSWORD@${proxy.url.host}, with the password URL-encoded.`,
    ]
  }
  if (UNTRUSTED.test(code)) {
    return [
      `can't verify the TLS certificate of ${host}: ${reason}`,
      caBundle === null
        ? 'Set AWS_CA_BUNDLE to a PEM file with the CA of your proxy or endpoint.'
        : `Add its CA to ${caBundle.file} (${caBundle.setting}).`,
    ]
  }
  if (NOT_VALID_NOW.test(code)) {
    return [
      `the TLS certificate of ${host} isn't valid now: ${reason}`,
      { text: 'Check the clock', command: 'date -u' },
    ]
  }
  if (!isTimeout && !NO_CONNECTION.test(code)) return [reason]
  if (proxy !== null) {
    const message = `can't reach ${host} through the proxy ${formatProxy(proxy)}: ${reason}`
    return [message, `Check ${proxy.variable}.`, bypassProxy]
  }
  const [, region] = /\.([a-z]{2,}(?:-[a-z]+)+-\d+)\.(?:amazonaws|api\.aws)/.exec(hostname) ?? []
  if (region === undefined) return [isTimeout ? `${host} timed out` : reason]
  if (code === 'ENOTFOUND' && !REGIONS.includes(region as RegionName)) {
    return [`can't find ${hostname}`, `Check that ${region} is a Region.`, ...guessRegion(region)]
  }
  return [
    isTimeout ? `${host} timed out` : reason,
    'If this host needs a proxy to reach AWS, set HTTPS_PROXY.',
  ]
}
