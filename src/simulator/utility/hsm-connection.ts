import { connect, isIPv6, type Socket } from 'node:net'
import { readJsonLines, sendJsonLine } from '../core/network.js'
import type { HsmHello, HsmRequest, QuitNotice } from '../hsm/protocol.js'
import type { HsmReply } from '../hsm/status.js'
import type { UtilityProcess } from './process.js'

/** What a native program prints for these errors. */
export const ERROR_TEXTS = {
  ECONNREFUSED: 'Connection refused',
  ECONNRESET: 'Connection reset by peer',
  EHOSTUNREACH: 'No route to host',
  ENETUNREACH: 'Network is unreachable',
  ETIMEDOUT: 'Connection timed out',
  ENOTFOUND: 'Name or service not known',
}

/** Where a client config says that an HSM listens. */
export interface HsmAddress {
  readonly hostname: string
  readonly port: number
}

/** A utility's connection to one HSM. It carries one request at a time. */
export class HsmConnection {
  isOpen = true
  #onReply = (_reply: unknown): void => undefined

  private constructor(
    private readonly socket: Socket,
    readonly hello: HsmHello,
  ) {
    socket.on('close', () => {
      this.isOpen = false
      this.#onReply(null)
    })
  }

  /**
   * Connects to an HSM and waits for its hello.
   * @param hostAddress the address to connect from, or null for the system's choice
   * @returns the connection, or the text of the error
   */
  static open(
    { killed }: UtilityProcess,
    { hostname, port }: HsmAddress,
    timeoutMs: number,
    hostAddress: string | null,
  ): Promise<HsmConnection | string> {
    return new Promise((resolve) => {
      const prefix = isIPv6(hostname) ? '::ffff:' : ''
      const socket = connect({
        host: hostname,
        port,
        ...(hostAddress !== null && { localAddress: prefix + hostAddress }),
        ...(killed && { signal: killed }),
      })
      const timer = setTimeout(() => fail('ETIMEDOUT'), timeoutMs)
      function fail(code = 'ECONNRESET'): void {
        clearTimeout(timer)
        socket.destroy()
        resolve(ERROR_TEXTS[code as keyof typeof ERROR_TEXTS] ?? code)
      }
      socket
        .on('error', (error: NodeJS.ErrnoException) => fail(error.code))
        .on('close', () => fail())
      let connection: HsmConnection | undefined
      readJsonLines<HsmHello>(socket, (document) => {
        if (connection) return connection.#onReply(document)
        clearTimeout(timer)
        connection = new HsmConnection(socket, document)
        resolve(connection)
      })
    })
  }

  /** Sends a request and returns the reply, or null if the connection is lost. */
  async request<T>(request: HsmRequest): Promise<HsmReply<T> | null> {
    if (!this.isOpen) return null
    sendJsonLine(this.socket, request)
    return new Promise((resolve) => {
      this.#onReply = (reply) => resolve(reply as HsmReply<T> | null)
    })
  }

  /** Ends the connection in an orderly way, so that the HSM ends its login at once. */
  quit(): void {
    sendJsonLine(this.socket, { op: 'quit' } satisfies QuitNotice)
    this.close()
  }

  /** Drops the connection. A pending request then returns null. */
  close(): void {
    this.socket.destroy()
  }
}
