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

/**
 * Finds the address at which an HSM accepts TCP connections. Its IPv4 and IPv6 addresses are tried
 * in parallel, but the second choice counts only if the preferred one fails. If the faster one won,
 * we could choose a nearer host in another network that has the same private IPv4 address.
 * @returns the address that answered, with empty `failures`. If none answered, the preferred
 *   address, with one failure for each address.
 */
export async function findReachableAddress(
  hsm: HsmEndpoint,
  { port, hostnames = [], listedClusters = [], connect = tryConnection }: AddressOptions,
): Promise<{ readonly address: EniIp; readonly failures: readonly string[] }> {
  const addresses = addressesByPreference(hsm, hostnames, listedClusters)
  const controller = new AbortController()
  const attempts = addresses.map((address) => ({
    address,
    outcome: connect(address, port, controller.signal),
  }))
  const failures: string[] = []
  for (const { address, outcome } of attempts) {
    const fault = await outcome
    if (fault === null) {
      controller.abort()
      return { address, failures: [] }
    }
    failures.push(`${address} ${fault}`)
  }
  return { address: addresses[0], failures }
}

/** Returns an HSM's addresses, with the preferred one first. */
function addressesByPreference(
  hsm: HsmEndpoint,
  hostnames: readonly string[],
  listedClusters: readonly Pick<Cluster, 'hsms'>[],
): readonly [EniIp, ...EniIp[]] {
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
function tryConnection(host: string, port: number, signal: AbortSignal): Promise<string | null> {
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
