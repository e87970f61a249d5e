import { connect } from 'node:net'

const WAIT_MS = 3_000

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'refuses connections',
  EHOSTUNREACH: 'has no route from this host',
  ENETUNREACH: 'has no route from this host',
}

/**
 * Opens a TCP connection and closes it at once.
 * @returns why that failed, as the end of a sentence; null if it worked
 */
export const whyNoConnection = (host: string, port: number): Promise<string | null> =>
  new Promise((resolve) => {
    const socket = connect({ host, port, timeout: WAIT_MS })
    const end = (reason: string | null) => {
      socket.destroy()
      resolve(reason)
    }
    socket.once('connect', () => end(null))
    // If this process was frozen, the timer fires before a connection that is ready is seen.
    socket.once('timeout', () => setImmediate(end, `doesn't answer within ${WAIT_MS / 1000} s`))
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => end(REASONS[code] ?? `can't be reached (${code})`))
  })
