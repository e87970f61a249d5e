import { connect } from 'node:net'
import type { ConnectionFault } from '../common/problems/host.js'

/** A connection that takes longer counts as timed out. */
export const CONNECT_MS = 3_000

const FAULTS: Readonly<Record<string, ConnectionFault>> = {
  ECONNREFUSED: 'refused',
  ECONNRESET: 'refused',
  EHOSTUNREACH: 'no-route',
  ENETUNREACH: 'no-route',
  // This host has no IPv6.
  EADDRNOTAVAIL: 'no-route',
  EAFNOSUPPORT: 'no-route',
}

/**
 * Opens a TCP connection and closes it at once.
 * @returns null if that worked
 */
export const tryConnection = (
  host: string,
  port: number,
  signal: AbortSignal,
): Promise<ConnectionFault | null> =>
  new Promise((resolve) => {
    const socket = connect({ host, port, signal, timeout: CONNECT_MS })
    const end = (fault: ConnectionFault | null) => {
      socket.destroy()
      resolve(fault)
    }
    socket.once('connect', () => end(null))
    // If this process was frozen, the timer fires before a connection that is ready is seen.
    socket.once('timeout', () => setImmediate(() => end('timed-out')))
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => end(FAULTS[code] ?? 'failed'))
  })
