// Chooses between the IPv4 and IPv6 addresses of an HSM by trying to connect to them.
import { createConnection } from 'node:net'
import type { EniIp } from '../../core/ids.js'
import {
  type Cluster,
  type HsmEndpoint,
  hasAddress,
  normalizeAddress,
} from '../../core/model/cluster.js'

interface AddressOptions {
  readonly port: number
  /**
   * The hostnames that a client config lists for the cluster, or for a clone. Their IP version is
   * preferred.
   */
  readonly hostnames?: readonly string[]
  /** All clusters that AWS has listed, to detect an IPv4 address that two HSMs share. */
  readonly listedClusters?: readonly Pick<Cluster, 'hsms'>[]
  /** Replaces the TCP connection in tests. */
  readonly connect?: typeof tryConnection
}

/** How long a TCP connection may take before it counts as timed out. */
const CONNECT_TIMEOUT_MS = 3_000

/** How long IPv4 is tried alone. RFC 8305 calls this the "Connection Attempt Delay". */
const HEAD_START_MS = 250

/**
 * Finds the address at which an HSM accepts TCP connections. If IPv4 is preferred, it gets a head
 * start, after which the first address to answer wins. If IPv6 is preferred, IPv4 is tried only once
 * that has failed, since a race could be won by a nearer host in another network that has the same
 * private IPv4 address.
 * @returns the address that answered, with empty `failures`. If none answered, the preferred
 *   address, with one failure for each address.
 */
export async function findReachableAddress(
  hsm: HsmEndpoint,
  { port, hostnames = [], listedClusters = [], connect = tryConnection }: AddressOptions,
): Promise<{ readonly address: EniIp; readonly failures: readonly string[] }> {
  const [preferred, fallback] = addressesByPreference(hsm, hostnames, listedClusters)
  const controller = new AbortController()
  async function attempt(address: EniIp): Promise<EniIp> {
    const fault = await connect(address, port, controller.signal)
    return fault === null ? address : Promise.reject(`${address} ${fault}`)
  }

  const firstAttempt = attempt(preferred)
  let timer: NodeJS.Timeout | undefined
  const headStart = new Promise((resolve) => {
    if (preferred === hsm.eniIp) timer = setTimeout(resolve, HEAD_START_MS)
    firstAttempt.catch(resolve)
  })
  const attempts = [firstAttempt]
  if (fallback) attempts.push(headStart.then(() => attempt(fallback)))
  try {
    return { address: await Promise.any(attempts), failures: [] }
  } catch (error) {
    return { address: preferred, failures: (error as AggregateError).errors }
  } finally {
    clearTimeout(timer)
    controller.abort()
  }
}

/** Returns an HSM's addresses, with the preferred one first. */
function addressesByPreference(
  hsm: HsmEndpoint,
  hostnames: readonly string[],
  listedClusters: readonly Pick<Cluster, 'hsms'>[],
): readonly [EniIp, EniIp?] {
  const { eniIp, eniIpV6 } = hsm
  if (eniIpV6 === undefined) return [eniIp]
  // If networks overlap, two HSMs can share an IPv4 address, and a utility doesn't say which
  // cluster it has reached. So prefer IPv6, unless the client config lists the IPv4 address.
  const isShared = listedClusters.some(({ hsms }) =>
    hsms.some((otherHsm) => otherHsm.eniIp === eniIp && otherHsm.eniIpV6 !== eniIpV6),
  )
  if (isShared && !hostnames.includes(eniIp)) return [eniIpV6, eniIp]
  const configuredHostname = hostnames.find((hostname) => hasAddress(hsm, hostname)) ?? hostnames[0]
  return configuredHostname?.includes(':') ? [eniIpV6, eniIp] : [eniIp, eniIpV6]
}

/**
 * Chooses an address for each HSM that has both IPv4 and IPv6, by connecting to it. An HSM with
 * only one address is returned unchanged, without a connection.
 */
export function chooseAddresses(
  hsms: readonly HsmEndpoint[],
  options: AddressOptions,
): Promise<HsmEndpoint[]> {
  return Promise.all(
    hsms.map(async (hsm) =>
      hsm.eniIpV6 === undefined
        ? hsm
        : { ...hsm, address: (await findReachableAddress(hsm, options)).address },
    ),
  )
}

/** Returns the address that a utility connects to. */
export function hostnameOf({ address, eniIp }: HsmEndpoint): EniIp {
  return address ?? eniIp
}

/**
 * Tells whether a text can be a hostname or address, and isn't a placeholder. The client config of
 * a new installation has one such as `%%HSM_IP_ADDRESS%%`.
 */
export function isHostname(text: string): boolean {
  return /^[\w.:-]+$/.test(normalizeAddress(text))
}

/**
 * Opens a TCP connection and closes it at once. Returns null on success, or else words to print
 * after the address, such as `refuses connections`.
 */
export function tryConnection(
  host: string,
  port: number,
  signal?: AbortSignal,
): Promise<string | null> {
  return new Promise((resolve) => {
    const socket = createConnection({ host, port, signal, timeout: CONNECT_TIMEOUT_MS })
    const end = (fault: string | null) => {
      socket.destroy()
      resolve(fault)
    }
    socket.once('connect', () => end(null))
    // If this process was frozen, the timeout fires before Node sees a connection that is ready.
    // `setImmediate` lets that connection win.
    socket.once('timeout', () =>
      setImmediate(end, `doesn't answer within ${CONNECT_TIMEOUT_MS / 1000} s`),
    )
    socket.on('error', ({ code }: NodeJS.ErrnoException) =>
      end(code === 'ECONNREFUSED' ? 'refuses connections' : `can't be reached (${code})`),
    )
  })
}
