import type { Advice } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { NoAccess } from '../failure.js'
import { guessRegion, REGIONS } from '../regions.js'
import type { CaBundle } from './ca-bundle.js'
import { type Destination, type ForwardProxy, formatProxy, ProxyRefusal } from './proxy.js'

/** How a request is sent. */
export interface Route {
  proxy: ForwardProxy | null
  caBundle: CaBundle | null
}

type Explanation = [message: string, ...advice: Advice[]]

const UNTRUSTED = /^(DEPTH_ZERO_SELF_SIGNED|SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|CERT_UNTRUSTED)/
const NOT_VALID_NOW = /^CERT_(HAS_EXPIRED|NOT_YET_VALID)/
const NO_CONNECTION = /^E(CONNREFUSED|CONNRESET|TIMEDOUT|HOSTUNREACH|NETUNREACH|NOTFOUND|AI_AGAIN)$/

/** Explains why a request got no response. It keeps the error's name and code, which decide about retries. */
export const connectionError = (cause: unknown, destination: Destination, route: Route): NoAccess => {
  const { name, code } = cause as NodeJS.ErrnoException
  const [message, ...advice] = explain(cause as NodeJS.ErrnoException, destination, route)
  return new NoAccess(message, advice, { name, code, cause })
}

const explain = (error: NodeJS.ErrnoException, { hostname, port }: Destination, route: Route): Explanation => {
  const { proxy, caBundle } = route
  const { code = '' } = error
  const host = port === undefined ? hostname : `${hostname}:${port}`
  const isTimeout = error.name === 'TimeoutError'
  const reason = isTimeout ? 'timed out' : error.message || code
  const bypassProxy = { text: 'Or bypass the proxy', command: `export NO_PROXY=${hostname}` }

  if (error instanceof ProxyRefusal && proxy !== null) {
    const name = `the proxy ${formatProxy(proxy)}`
    if (error.status !== 407) return [`${name} refused ${host} (HTTP ${error.status})`, 'Allow it there.', bypassProxy]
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
  return [isTimeout ? `${host} timed out` : reason, 'If this host needs a proxy to reach AWS, set HTTPS_PROXY.']
}
