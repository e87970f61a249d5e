// Loopback has no latency, so these tests use an address that never answers, and see how patient
// lockstep is with it. A distant Region looks the same until its answer arrives.
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { connect } from 'node:net'
import { expect, test } from '@jest/globals'
import { listenOnLoopback, startAwsBehindProxy, useAwsEnvironment } from '../aws/stand-ins.js'
import { runLockstep } from '../harness/lockstep.js'
import { claimAddress, startServer } from '../harness/servers.js'

const PATIENT = { exitCode: 0, stderr: expect.stringMatching(/still waiting\n(.*\n)*gave up\n/) }
const home = useAwsEnvironment()

test.each([
  ['over 700 ms', 700, ''],
  ["a user's higher value", 1400, '--network-family-autoselection-attempt-timeout=1500'],
])("an endpoint's address gets %s, and then the next is tried", async (_, ms, options) => {
  using aws = await listenOnLoopback(createServer((_, response) => response.end('{"Clusters":[]}')))
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: `http://aws.test:${aws.port}`,
    NODE_OPTIONS: options,
  })
  expect(await listWithSilentAddress(aws.port, ms)).toMatchObject(PATIENT)
})

test("a proxy's address gets as long", async () => {
  using proxy = await startAwsBehindProxy(home.path('ca.pem'), 'me:TEST-SECRET')
  Object.assign(process.env, {
    HTTPS_PROXY: `http://me:TEST-SECRET@proxy.test:${proxy.proxyPort}`,
    AWS_CA_BUNDLE: home.path('ca.pem'),
  })
  expect(await listWithSilentAddress(proxy.proxyPort, 700)).toMatchObject(PATIENT)
})

/**
 * Runs `clusters list` while every name resolves to a silent address, and then to 127.0.0.1. The first
 * connection prints "still waiting" after `ms`, and "gave up" when Node leaves the silent address.
 * Both are timers of one process, so their order doesn't depend on how busy the host is.
 */
async function listWithSilentAddress(port: number, ms: number) {
  await using address = await claimAddress()
  const { host } = address
  // This listener accepts nothing. Once two connections fill its queue, Linux ignores all others.
  const listener = `net.createServer().listen({ host: '${host}', port: ${port}, backlog: 1 }, () => {
    fs.writeSync(1, 'listening')
    process.kill(process.pid, 'SIGSTOP')
  })`
  await using _listener = await startServer(process.execPath, ['-e', listener], /listening/)
  const queued = [connect(port, host), connect(port, host)]
  await Promise.all(queued.map((socket) => once(socket, 'connect')))
  for (const socket of queued) socket.destroy()

  const preload = `
    const addresses = ['${host}', '127.0.0.1'].map((address) => ({ address, family: 4 }))
    require('dns').lookup = (name, options, callback) => setImmediate(callback, null, addresses)
    const { prototype } = require('net').Socket
    const { connect } = prototype
    prototype.connect = function (...args) {
      prototype.connect = connect
      setTimeout(() => console.error('still waiting'), ${ms})
      this.once('connectionAttemptTimeout', () => console.error('gave up'))
      return this.connect(...args)
    }`
  await writeFile(home.path('preload.cjs'), preload)
  const NODE_OPTIONS = `${process.env['NODE_OPTIONS'] ?? ''} --require ${home.path('preload.cjs')}`
  return await runLockstep(['clusters', 'list', '--region', 'eu-west-1'], {
    env: { ...process.env, NODE_OPTIONS },
  })
}
