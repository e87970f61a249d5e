import { writeFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import type { ClientConfig } from '../../src/client-config/config-file.js'
import { activeHsms, type Cluster } from '../../src/clusters/cluster.js'
import type { EniIp } from '../../src/common/ids.js'
import { findSharedAddress } from '../../src/hsm/shared-address.js'
import { listen, stopListening } from '../../src/simulator/network.js'
import { clusterOf, hsmOf } from '../helpers/clusters.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { A, APP, OLD, SEND, startFleet } from './fleet.js'

const newFolder = tempFolders()
const [OPEN, CLOSED, SHARED] = ['127.0.0.1', '127.0.0.2', '10.0.0.2']
const [certificate = '', otherCertificate = ''] = rootCertificates
const server = createServer()
beforeAll(() => listen(server, OPEN, 0))
afterAll(() => stopListening(server))

const clusterAt = (letter: string, addresses: readonly string[]) =>
  clusterOf(
    letter,
    'us-east-1',
    addresses.map((address, at) => hsmOf(letter, at, { eniIp: address as EniIp })),
    { certificate },
  )

const find = (addresses: readonly string[], entry: object) => {
  const own = clusterAt('a', addresses)
  const cluster = { servers: [{ hostname: SHARED, port: 2223, enable: true }], ...entry }
  const config: ClientConfig = {
    utility: 'cloudhsm-cli',
    document: { clusters: [{ type: 'hsm1', cluster }] },
  }
  const surroundings = { family: [A], listed: [own, clusterAt('d', [SHARED])] }
  const { port } = server.address() as AddressInfo
  return findSharedAddress({ clusterId: A, hsms: activeHsms(own) }, config, surroundings, port)
}

test.each([
  ['an entry without an ID', false, [SHARED], {}],
  ["an entry with the cluster's ID", true, [SHARED], { cluster_id: A }],
  ['a second address that answers', true, [SHARED, OPEN], {}],
  ["a second address that doesn't answer", false, [SHARED, CLOSED], {}],
])('with %s, an address that two clusters have is trusted: %s', async (_, isTrusted, addresses, entry) => {
  expect((await find(addresses, entry)) === null).toBe(isTrusted)
})

test('a cluster of another CA may have the same address', async () => {
  const path = join(await newFolder(), 'ca.crt')
  await writeFile(path, otherCertificate)
  expect(await find([SHARED], { hsm_ca_file: path })).toBeNull()
})

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('once AWS lists another cluster at its addresses, %s neither logs in nor opens a session', async (utility) => {
  const listed: Cluster[] = []
  const { a, open } = await startFleet(utility, { surroundings: () => ({ family: [A], listed }) })
  const session = await open([a])
  const addresses = a.hsms.map(({ eniIp }) => eniIp)
  listed.push(clusterAt('a', addresses), clusterAt('d', addresses))
  const failure = { network: { shared: { address: addresses[0] } } }
  await expect(session.login(a, APP, OLD, SEND)).rejects.toMatchObject(failure)
  await expect(open([a])).rejects.toMatchObject(failure)
})
