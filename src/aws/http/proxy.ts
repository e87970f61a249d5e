import type { ClientRequest } from 'node:http'
import { BlockList, isIP, type Socket } from 'node:net'
import { HttpsProxyAgent } from 'https-proxy-agent'
import { tryOrNull } from '../../common/errors.js'
import { NoAccess } from '../failure.js'
import type { CaBundle } from './ca-bundle.js'

export interface ForwardProxy {
  /** Without user name and password. */
  readonly url: URL
  readonly variable: string
  /** The `Proxy-Authorization` header; null if the URL has no login. */
  readonly authorization: string | null
}

export interface Destination {
  readonly protocol: string
  readonly hostname: string
  readonly port?: number | undefined
}

/**
 * Chooses the proxy as the AWS CLI does: `HTTPS_PROXY` or `HTTP_PROXY`, unless `NO_PROXY` matches
 * the host. A lowercase variable overrides the uppercase one, even if it's empty.
 * @throws {NoAccess} if the variable is invalid; it omits its value, which may contain a
 *   password
 */
export const proxyFor = (to: Destination, env: NodeJS.ProcessEnv): ForwardProxy | null => {
  const name = to.protocol === 'https:' ? 'https_proxy' : 'http_proxy'
  const variable = env[name] === undefined ? name.toUpperCase() : name
  const text = env[variable]?.trim()
  if (!text || isExempt(to, env['no_proxy'] ?? env['NO_PROXY'] ?? '')) return null
  const withScheme = /^[a-z][a-z\d+.-]*:\/\//i.test(text)
    ? text
    : `http://${text.replace(/^\/\//, '')}`
  const url = URL.canParse(withScheme) ? new URL(withScheme) : null
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new NoAccess({ reason: 'invalid-proxy', variable }, { name: 'Error' })
  const [user, password] = [url.username, url.password].map(decoded)
  const authorization =
    user || password ? `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` : null
  url.username = ''
  url.password = ''
  return { url, variable, authorization }
}

const decoded = (text: string): string => tryOrNull(() => decodeURIComponent(text)) ?? text

/**
 * An entry is `*`, a network such as `10.0.0.0/8`, or a domain or address with an optional `:PORT`.
 */
const isExempt = ({ protocol, hostname, port }: Destination, list: string): boolean => {
  const host = normalized(hostname)
  const actualPort = port ?? (protocol === 'https:' ? 443 : 80)
  return list.split(/[\s,]+/).some((entry) => {
    if (entry === '' || entry === '*') return entry === '*'
    if (entry.includes('/')) return isInNetwork(host, entry)
    const [, name = entry, entryPort] = isIP(entry) === 6 ? [] : (/^(.*):(\d+)$/.exec(entry) ?? [])
    if (entryPort !== undefined && Number(entryPort) !== actualPort) return false
    const domain = normalized(name).replace(/^\*?\.+/, '')
    return domain !== '' && (host === domain || host.endsWith(`.${domain}`))
  })
}

const normalized = (host: string): string => host.replace(/^\[|\]$/g, '').toLowerCase()

const isInNetwork = (host: string, network: string): boolean => {
  const [address = '', bits] = network.split('/')
  const [hostFamily, family] = [isIP(host), isIP(address)]
  const prefix = Number(bits)
  if (
    hostFamily === 0 ||
    hostFamily !== family ||
    !(prefix >= 0 && prefix <= (family === 6 ? 128 : 32))
  )
    return false
  const type = family === 6 ? 'ipv6' : 'ipv4'
  const block = new BlockList()
  block.addSubnet(address, prefix, type)
  return block.check(host, type)
}

/** The proxy responded instead of AWS. */
export class ProxyRefusal extends Error {
  override readonly name = 'ProxyRefusal'

  constructor(readonly status: number) {
    super(`the proxy answered ${status}`)
  }
}

type Options = Parameters<HttpsProxyAgent<string>['connect']>[1]

/**
 * Tunnels with `CONNECT`. The base class would pass on the proxy's refusal as a response from AWS.
 */
export class ProxyTunnel extends HttpsProxyAgent<string> {
  readonly #secureContext: CaBundle['context'] | undefined

  constructor(
    proxy: ForwardProxy,
    caBundle: CaBundle | null,
    pool: { keepAlive: boolean; maxSockets: number },
  ) {
    const secureContext = caBundle?.context
    super(proxy.url, {
      ...pool,
      ...(secureContext && { secureContext }),
      headers: proxy.authorization === null ? {} : { 'Proxy-Authorization': proxy.authorization },
    })
    this.#secureContext = secureContext
  }

  override async connect(request: ClientRequest, options: Options): Promise<Socket> {
    let status = 200
    request.once('proxyConnect', (response: { statusCode: number }) => {
      status = response.statusCode
    })
    const secureContext = this.#secureContext
    const socket = await super.connect(request, {
      ...options,
      ...(secureContext && { secureContext }),
    } as Options)
    if (status === 200) return socket
    socket.destroy()
    throw new ProxyRefusal(status)
  }
}
