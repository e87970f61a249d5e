import { nearest } from '../../common/text.js'
import { NoAccess } from '../failure.js'
import { regionCatalogue } from '../regions.js'
import type { Trust } from './ca-bundle.js'
import { type Destination, type ForwardProxy, ProxyRefusal, shown } from './proxy.js'

/** How a request went. */
export interface Way {
  readonly proxy: ForwardProxy | null
  readonly trust: Trust | null
}

const UNTRUSTED = /^(DEPTH_ZERO_SELF_SIGNED|SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|CERT_UNTRUSTED)/
const OUT_OF_TIME = /^CERT_(HAS_EXPIRED|NOT_YET_VALID)/
const NO_CONNECTION = /^E(CONNREFUSED|CONNRESET|TIMEDOUT|HOSTUNREACH|NETUNREACH|NOTFOUND|AI_AGAIN)$/

/** What went wrong between this program and AWS, with what mends it. Its code and name stay: retries go by them. */
export const wayTrouble = (error: unknown, { hostname, port }: Destination, { proxy, trust }: Way): NoAccess => {
  const { name, message, code } = error as Error & { code?: string }
  const host = port === undefined ? hostname : `${hostname}:${port}`
  const as = (text: string, advice: readonly string[]) => new NoAccess(text, advice, { name, code, cause: error })
  if (error instanceof ProxyRefusal && proxy !== null) return as(...refused(error.status, host, proxy))
  const isTimeout = name === 'TimeoutError'
  const said = isTimeout ? 'no connection, or no answer, in time' : message || String(code)
  if (UNTRUSTED.test(code ?? '')) {
    return as(
      `can't verify the TLS certificate of ${host}: ${said}`,
      trust === null
        ? [
            `export AWS_CA_BUNDLE=FILE   with the certificates (PEM) of the authority behind it: that of your proxy, or of your endpoint`,
          ]
        : [`add the authority behind it to ${trust.file}, which ${trust.namedBy} names: no other is trusted`],
    )
  }
  if (OUT_OF_TIME.test(code ?? '')) {
    return as(`the certificate of ${host} is not valid today: ${said}`, ['compare the clock of this machine: date -u'])
  }
  if (!isTimeout && !NO_CONNECTION.test(code ?? '')) return as(said, [])
  if (proxy !== null) {
    return as(`${host} was not reached through the proxy ${shown(proxy)}: ${said}`, [
      `correct ${proxy.variable}, or name what is reached without the proxy: export NO_PROXY=${hostname}`,
    ])
  }
  const unknown = code === 'ENOTFOUND' ? unknownRegionIn(hostname) : null
  if (unknown !== null) return as(...unknown)
  return as(isTimeout ? `${host}: ${said}` : said, /amazonaws|api\.aws/.test(hostname) ? [THROUGH_A_PROXY] : [])
}

const THROUGH_A_PROXY = 'export HTTPS_PROXY=http://HOST:PORT   where AWS is reached through a proxy only'

const refused = (status: number, host: string, proxy: ForwardProxy): [string, readonly string[]] => {
  const name = `the proxy ${shown(proxy)}`
  if (status !== 407) {
    return [
      `${name} does not let requests through to ${host} (HTTP ${status})`,
      [`have ${host} allowed there, or go without the proxy: export NO_PROXY=${host.replace(/:\d+$/, '')}`],
    ]
  }
  return [
    proxy.authorization === null
      ? `${name} wants a user name and a password (HTTP 407)`
      : `${name} does not accept the user name and password it was given (HTTP 407)`,
    [
      `export ${proxy.variable}=${proxy.url.protocol}//USER:PASSWORD@${proxy.url.host}   with @, : and / in the password written as %40, %3A and %2F`,
    ],
  ]
}

/** A host that does not exist may be that of a Region that does not. */
const unknownRegionIn = (hostname: string): [string, readonly string[]] | null => {
  const [, region = ''] = /\.([a-z]{2,}(?:-[a-z]+)+-\d+)\.(?:amazonaws|api\.aws)/.exec(hostname) ?? []
  const { known } = regionCatalogue()
  if (region === '' || known.some((one) => one === region)) return null
  return [
    `there is no ${hostname}: no Region "${region}" is known`,
    nearest(region, known).map((one) => `did you mean ${one}?`),
  ]
}
