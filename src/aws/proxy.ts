import type { Agent, ClientRequest } from 'node:http'
import querystring from 'node:querystring'
import type { ConnectionOptions } from 'node:tls'
import { LockstepError } from '../core/errors/errors.js'

/**
 * A failure of this host's proxy, as opposed to a Region's. `code` is the system's error code, from
 * which the SDK decides whether to retry.
 */
export class ProxyError extends Error {
  constructor(
    message: string,
    readonly code?: string,
  ) {
    super(message)
  }
}

/**
 * Chooses the proxy for an HTTPS request as the AWS CLI does: `HTTPS_PROXY`, unless `NO_PROXY`
 * matches the host. A lower-case variable overrides the upper-case one, even if it's empty.
 *
 * The package proxy-from-env, which proxy-agent relies on, isn't used, because it doesn't apply
 * `NO_PROXY=amazonaws.com` to subdomains.
 *
 * `HTTP_PROXY` is never used.
 * @throws {LockstepError} `USAGE`, without the variable's value, which may contain a password
 */
export function proxyFor(hostname: string, port = 443): URL | null {
  const { https_proxy, HTTPS_PROXY, no_proxy, NO_PROXY } = process.env
  const proxy = (https_proxy ?? HTTPS_PROXY)?.trim()
  const exempt = (no_proxy ?? NO_PROXY ?? '').toLowerCase().split(/[\s,]+/)
  if (!proxy || exempt.some((entry) => matchesHost(entry, hostname, port))) return null

  const url = proxy.includes('://') ? proxy : `http://${proxy}`
  // An unencoded /, \, ? or # ends the host, so the password's beginning would be shown as the host.
  const hasBrokenLogin = /:\/\/.*[/\\?#].*@/s.test(url)
  if (/^https?:/i.test(url) && URL.canParse(url) && !hasBrokenLogin) return new URL(url)
  throw new LockstepError(
    'USAGE',
    "HTTPS_PROXY isn't the URL of an HTTP proxy",
    'Use http://HOST:PORT, or http://USER:PASSWORD@HOST:PORT with a URL-encoded password.',
  )
}

/**
 * Returns an agent that tunnels one request through a proxy.
 * @param tls applies to both the proxy and AWS
 * @param signal closes the connection, also if the proxy never answers
 */
export async function openTunnel(
  proxy: URL,
  tls: ConnectionOptions,
  signal: AbortSignal,
): Promise<Agent> {
  const { HttpsProxyAgent } = await import('https-proxy-agent')
  type Options = Parameters<InstanceType<typeof HttpsProxyAgent>['connect']>[1]

  /**
   * An agent that throws if the proxy refuses the tunnel. The base class would pass the refusal on
   * as if it were a response from AWS.
   */
  class Tunnel extends HttpsProxyAgent<string> {
    override async connect(request: ClientRequest, options: Options) {
      let status = 200
      request.once('proxyConnect', (response: { statusCode: number }) => {
        status = response.statusCode
      })
      const socket = await super.connect(request, { ...tls, ...options }).catch((error) => {
        throw new ProxyError(
          `The proxy ${proxy.host} failed: ${error.code ?? error.message}`,
          error.code,
        )
      })
      if (status === 200) return socket
      socket.destroy()
      const message = `The proxy ${proxy.host} refused ${options.host} (HTTP ${status}).`
      // 401 and 407 mean that the proxy wants a login. Any other status may concern only this
      // Region, so it counts as a failed connection.
      if (status === 401 || status === 407) throw new ProxyError(message)
      throw Object.assign(new Error(message), { code: 'ECONNABORTED' })
    }
  }
  // With DEBUG=*, the library prints its URL, so it gets the login as a header instead.
  return new Tunnel(proxy.origin, {
    headers: loginHeaders(proxy),
    ...(tls.secureContext && { secureContext: tls.secureContext }),
    signal,
  })
}

/** Returns the header for the login in a proxy's URL, if it has one. */
function loginHeaders({ username, password }: URL): Record<string, string> {
  if (!username && !password) return {}
  // Unlike `decodeURIComponent`, this doesn't throw at a % that begins no code.
  const login = querystring.unescape(`${username}:${password}`)
  return { 'Proxy-Authorization': `Basic ${Buffer.from(login).toString('base64')}` }
}

/** Matches one entry of `NO_PROXY`: `*`, or a domain or address with an optional `:PORT`. */
function matchesHost(entry: string, hostname: string, port: number): boolean {
  if (entry === '*') return true
  const suffix = `.${entry.replace(/^\*?\./, '')}`
  return `.${hostname}`.endsWith(suffix) || `.${hostname}:${port}`.endsWith(suffix)
}
