import type { ClientRequest } from 'node:http'
import { BlockList, isIP, type Socket } from 'node:net'
import { HttpsProxyAgent } from 'https-proxy-agent'
import type { Trust } from './ca-bundle.js'

/** A proxy, and the variable that names it. Never shown but by `shown`, which has no password. */
export interface ForwardProxy {
  /** Without user name and password. */
  readonly url: URL
  readonly variable: string
  /** What the proxy wants to see of a user name and password; null where the URL has none. */
  readonly authorization: string | null
}

/** Where a request goes. */
export interface Destination {
  readonly protocol: string
  readonly hostname: string
  readonly port?: number | undefined
}

/** What a proxy is called in messages. */
export const shown = ({ url, variable }: ForwardProxy): string => `${url.protocol}//${url.host} (${variable})`

/**
 * The proxy a request goes through, as the AWS CLI decides it: by `HTTPS_PROXY` or `HTTP_PROXY` after the scheme of the
 * endpoint, unless `NO_PROXY` names the host. In lower case each wins over the other, and an empty one switches it off.
 * @returns null where the request goes straight
 * @throws {Error} the variable holds no URL of an HTTP proxy; its value, which may hold a password, is not repeated
 */
export const proxyFor = (to: Destination, env: NodeJS.ProcessEnv): ForwardProxy | null => {
  const name = to.protocol === 'https:' ? 'https_proxy' : 'http_proxy'
  const variable = env[name] === undefined ? name.toUpperCase() : name
  const text = env[variable]?.trim()
  if (!text || isExempt(to, env['no_proxy'] ?? env['NO_PROXY'] ?? '')) return null
  const withScheme = /^[a-z][a-z\d+.-]*:\/\//i.test(text) ? text : `http://${text.replace(/^\/\//, '')}`
  const url = URL.canParse(withScheme) ? new URL(withScheme) : null
  if (url === null || !/^https?:$/.test(url.protocol)) throw new Error(`${variable} is not the URL of an HTTP proxy`)
  const [user, password] = [url.username, url.password].map(decoded)
  const authorization = user || password ? `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` : null
  url.username = ''
  url.password = ''
  return { url, variable, authorization }
}

const decoded = (text: string): string => {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/**
 * Whether `NO_PROXY` names the host: `*`, a name with all that lies below it, an address, or a network such as
 * `10.0.0.0/8`; each of the first three with `:PORT` for that port alone.
 */
const isExempt = ({ protocol, hostname, port }: Destination, list: string): boolean => {
  const host = bare(hostname)
  const asked = port ?? (protocol === 'https:' ? 443 : 80)
  return list.split(/[\s,]+/).some((entry) => {
    if (entry === '' || entry === '*') return entry === '*'
    if (entry.includes('/')) return isInNetwork(host, entry)
    const [, name = entry, only] = isIP(entry) === 6 ? [] : (/^(.*):(\d+)$/.exec(entry) ?? [])
    if (only !== undefined && Number(only) !== asked) return false
    const wanted = bare(name).replace(/^\*?\.+/, '')
    return wanted !== '' && (host === wanted || host.endsWith(`.${wanted}`))
  })
}

const bare = (host: string): string => host.replace(/^\[|\]$/g, '').toLowerCase()

const isInNetwork = (host: string, network: string): boolean => {
  const [address = '', bits] = network.split('/')
  const [hostFamily, family] = [isIP(host), isIP(address)]
  const prefix = Number(bits)
  if (hostFamily === 0 || hostFamily !== family || !(prefix >= 0 && prefix <= (family === 6 ? 128 : 32))) return false
  const type = family === 6 ? 'ipv6' : 'ipv4'
  const block = new BlockList()
  block.addSubnet(address, prefix, type)
  return block.check(host, type)
}

/** The proxy answered in place of AWS. */
export class ProxyRefusal extends Error {
  override readonly name = 'ProxyRefusal'

  /** @param status of its answer, e.g. 407 */
  constructor(readonly status: number) {
    super(`the proxy answered ${status}`)
  }
}

type Options = Parameters<HttpsProxyAgent<string>['connect']>[1]

/** Connections through `CONNECT`. A refusal ends the request: the agent by itself would hand it on as an answer of AWS. */
export class ProxyTunnel extends HttpsProxyAgent<string> {
  readonly #secureContext: Pick<Trust, 'context'>['context'] | undefined

  constructor(proxy: ForwardProxy, trust: Trust | null, pool: { keepAlive: boolean; maxSockets: number }) {
    const secureContext = trust?.context
    super(proxy.url, {
      ...pool,
      ...(secureContext && { secureContext }),
      headers: proxy.authorization === null ? {} : { 'Proxy-Authorization': proxy.authorization },
    })
    this.#secureContext = secureContext
  }

  override async connect(request: ClientRequest, options: Options): Promise<Socket> {
    let status = 200
    request.once('proxyConnect', (answer: { statusCode: number }) => {
      status = answer.statusCode
    })
    const secureContext = this.#secureContext
    const socket = await super.connect(request, { ...options, ...(secureContext && { secureContext }) } as Options)
    if (status === 200) return socket
    socket.destroy()
    throw new ProxyRefusal(status)
  }
}
