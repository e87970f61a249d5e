import { once } from 'node:events'
import type { Server, Socket } from 'node:net'
import { createInterface } from 'node:readline'

/**
 * Starts a server on an address, and resolves once it listens.
 * @throws the system's error, such as `EADDRINUSE`
 */
export async function listen(server: Server, host: string, port: number): Promise<Server> {
  await once(server.listen({ host, port, exclusive: true }), 'listening')
  return server
}

/** Closes a server, and resolves when its port is free, after the last connection has closed. */
export function stopListening(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve())
  })
}

/** Reads one JSON document from each line. Anything else, such as HTTP, ends the connection. */
export function readJsonLines<T>(socket: Socket, onDocument: (document: T) => void): void {
  const lines = createInterface({ input: socket })
  // The other side may disconnect at any time, which the socket's owner learns from `close`.
  lines.on('error', () => undefined)
  lines.on('line', (line) => {
    let document: T
    try {
      document = JSON.parse(line)
    } catch {
      socket.destroy()
      return
    }
    onDocument(document)
  })
}

/** Sends a document, unless the socket is closed. */
export function sendJsonLine(socket: Socket, document: unknown): void {
  if (socket.writable) socket.write(`${JSON.stringify(document)}\n`)
}

/** Waits without keeping a stopped simulator alive. */
export function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms).unref())
}
