import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'
import { HttpsProxyAgent } from 'https-proxy-agent'
import type { ForwardProxy } from './proxy.js'
import type { Trust } from './trust.js'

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
