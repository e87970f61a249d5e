import { readFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:net'

/**
 * Sockets of Linux that have a name and no file: the one kind of lock on this machine. Every account sees the name, only one
 * process can listen on it, and the kernel frees it when that process ends. A network namespace has names of its own.
 */

/** The longest path, with the zero that marks a name without a file. */
const LENGTH = 108

/** How Node is given a name. Some versions fill a short one up with zeros and others don't, so it has the full length. */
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

/** A socket that a process listens on, as the kernel lists it. Other sockets have the names of those they came from. */
const LISTENING = /^\S+ \S+ \S+ 00010000 0001 01 +\d+ @(.+?)@*$/

/** Every name that a process listens on; none if the system has no such sockets. */
export const namesListenedOn = async (): Promise<readonly string[]> => {
  const table = await readFile('/proc/net/unix', 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return ''
    throw error
  })
  return table.split('\n').flatMap((line) => LISTENING.exec(line)?.[1] ?? [])
}
