// Connects a network namespace to servers on the loopback outside it. Unix sockets in FOLDER cross
// the border.
//   node bridge.mjs FOLDER HOST:PORT...
// As a program it's the inner end: it prints a line when it listens, and ends with its input.
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'

const forward = async (from, to) => {
  const server = createServer({ noDelay: true }, (incoming) => {
    const outgoing = connect({ ...to, noDelay: true })
    incoming.on('error', () => outgoing.destroy()).pipe(outgoing)
    outgoing.on('error', () => incoming.destroy()).pipe(incoming)
  })
  await once(server.listen(from), 'listening')
  return server
}

const endsOf = (folder, address) => {
  const [host, port] = address.split(':')
  return [{ path: join(folder, address) }, { host, port }]
}

/** The outer end. @returns its servers */
export const bridgeOut = (folder, addresses) =>
  Promise.all(addresses.map((address) => forward(...endsOf(folder, address))))

if (process.argv[1].endsWith('bridge.mjs')) {
  const [folder, ...addresses] = process.argv.slice(2)
  await Promise.all(addresses.map((address) => forward(...endsOf(folder, address).reverse())))
  process.stdout.write('ready\n')
  process.stdin.on('end', () => process.exit()).resume()
}
