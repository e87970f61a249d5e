import type { RegionName } from '../../common/ids.js'
import type { FailureCause, HttpHost, NamedProxy } from '../../common/problems/aws-failure.js'
import { awsErrorOf, causeOf, NoAccess } from '../failure.js'
import { REGIONS } from '../regions.js'
import type { CaBundle } from './ca-bundle.js'
import { type Destination, type ForwardProxy, ProxyRefusal } from './proxy.js'

/** How a request is sent. */
export interface Route {
  proxy: ForwardProxy | null
  caBundle: CaBundle | null
}

const UNTRUSTED =
  /^(DEPTH_ZERO_SELF_SIGNED|SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|CERT_UNTRUSTED)/
const NOT_VALID_NOW = /^CERT_(HAS_EXPIRED|NOT_YET_VALID)/
const NO_CONNECTION = /^E(CONNREFUSED|CONNRESET|TIMEDOUT|HOSTUNREACH|NETUNREACH|NOTFOUND|AI_AGAIN)$/
const REGION_IN_HOST = /\.([a-z]{2,}(?:-[a-z]+)+-\d+)\.(?:amazonaws|api\.aws)/

/**
 * Explains why a request got no response. It keeps the error's name and code, which decide about
 * retries.
 */
export const connectionError = (
  cause: unknown,
  { hostname, port }: Destination,
  route: Route,
): NoAccess => {
  const error = cause as NodeJS.ErrnoException
  const why = explain(error, { hostname, port: port ?? null }, route)
  return new NoAccess(why, { name: error.name, code: error.code, cause })
}

const explain = (error: NodeJS.ErrnoException, host: HttpHost, route: Route): FailureCause => {
  const { code = '' } = error
  const { message } = awsErrorOf(error)
  if (error instanceof ProxyRefusal && route.proxy !== null)
    return explainRefusal(error.status, host, route.proxy)
  if (UNTRUSTED.test(code)) {
    const caBundle = route.caBundle && {
      file: route.caBundle.file,
      setting: route.caBundle.setting,
    }
    return { reason: 'untrusted', host, message, caBundle }
  }
  if (NOT_VALID_NOW.test(code)) return { reason: 'certificate-dates', host, message }
  if (error.name === 'TimeoutError' || NO_CONNECTION.test(code))
    return explainNoConnection(error, host, route.proxy)
  return causeOf(error)
}

const explainRefusal = (status: number, host: HttpHost, proxy: ForwardProxy): FailureCause => {
  if (status !== 407) return { reason: 'proxy-refused', host, proxy: withoutLogin(proxy), status }
  const hasLogin = proxy.authorization !== null
  return { reason: 'proxy-login', proxy: withoutLogin(proxy), hasLogin }
}

const explainNoConnection = (
  error: NodeJS.ErrnoException,
  host: HttpHost,
  proxy: ForwardProxy | null,
): FailureCause => {
  const message = error.name === 'TimeoutError' ? null : awsErrorOf(error).message
  if (proxy !== null)
    return { reason: 'proxy-unreachable', host, proxy: withoutLogin(proxy), message }
  const { hostname } = host
  const [, region] = REGION_IN_HOST.exec(hostname) ?? []
  if (region !== undefined && error.code === 'ENOTFOUND' && !REGIONS.includes(region as RegionName))
    return { reason: 'unknown-region', hostname, region }
  return { reason: 'no-connection', host, message, isAws: region !== undefined }
}

const withoutLogin = ({ url, variable }: ForwardProxy): NamedProxy => ({
  protocol: url.protocol,
  host: url.host,
  variable,
})
