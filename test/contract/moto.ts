import { startServer } from '../helpers/servers.js'

/** A running `moto_server`, which is another project's imitation of AWS. */
export interface Moto {
  readonly endpoint: string
  stop(): Promise<unknown>
}

/** Starts moto on a free port. */
export async function startMoto(): Promise<Moto> {
  const args = ['-H', '127.0.0.1', '-p', '0']
  const server = await startServer('moto_server', args, /Running on (http:\S+)/)
  return { endpoint: server.ready[1] ?? '', stop: async () => server[Symbol.asyncDispose]() }
}
