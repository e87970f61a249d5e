import type { Server, Socket } from 'node:net'

const MAX_LINE_BYTES = 64 * 1024 * 1024

export function listen<S extends Server>(server: S, host: string, port: number): Promise<S> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen({ host, port, exclusive: true }, () => {
      server.off('error', reject)
      resolve(server)
    })
  })
}

/** Resolves when the port is free, which is after the last connection has closed. */
export function stopListening(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve())
  })
}

/** HSMs and the control server both use one JSON document per line. */
export function readJsonLines<T>(socket: Socket, onDocument: (document: T) => void): void {
  let pending = ''
  socket.setEncoding('utf8')
  socket.on('data', (chunk: string) => {
    const lines = chunk.split('\n')
    const rest = lines.pop() ?? ''
    for (const line of lines) {
      const json = pending + line
      pending = ''
      onDocument(JSON.parse(json) as T)
    }
    pending += rest
    if (pending.length > MAX_LINE_BYTES) socket.destroy()
  })
}

/** Does nothing if the socket is closed. */
export function sendJsonLine(socket: Socket, document: unknown): void {
  if (socket.writable) socket.write(`${JSON.stringify(document)}\n`)
}

/**
 * Accurate to a fraction of a millisecond. A timer alone is up to 2 ms late, which would dominate a
 * benchmark.
 */
export function delay(ms: number): Promise<void> {
  return new Promise((resolve) => {
    const until = performance.now() + ms
    const finish = (): void => {
      if (performance.now() >= until) resolve()
      else setImmediate(finish)
    }
    // A pending delay must not keep a stopped simulator alive.
    setTimeout(finish, Math.max(0, Math.floor(ms) - 1)).unref()
  })
}
