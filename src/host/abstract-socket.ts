import { readFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:net'

// An abstract socket of Linux has a name and no file, which makes it a lock: every account sees the name, only one
// process can listen on it, and the kernel frees it when that process ends. Each network namespace has its own names.

/** Of a socket's address, including the leading zero byte. */
const LENGTH = 108

/** Only some versions of Node pad a name with zeros, so it's always given at full length. */
export const socketPath = (name: string): string => `\0${name}`.padEnd(LENGTH, '\0')

/**
 * Listens on a name without keeping the process alive. Child processes don't inherit it.
 * @returns null if another process listens on it
 * @throws {Error} the system has no such sockets
 */
export const listenOn = (name: string): Promise<Server | null> =>
  new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy())
    server.once('error', (error: NodeJS.ErrnoException) =>
      error.code === 'EADDRINUSE' ? resolve(null) : reject(error),
    )
    server.listen(socketPath(name), () => resolve(server.unref()))
  })

/** A listening socket in /proc/net/unix. Accepted connections have the same name, but other flags. */
const LISTENING = /^\S+ \S+ \S+ 00010000 0001 01 +\d+ @(.+?)@*$/

/** The names that processes listen on. Empty if the system has no such sockets. */
export const namesListenedOn = async (): Promise<readonly string[]> => {
  const table = await readFile('/proc/net/unix', 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return ''
    throw error
  })
  return table.split('\n').flatMap((line) => LISTENING.exec(line)?.[1] ?? [])
}
