import { expect, test } from '@jest/globals'
import { clusterElement, updatedCliConfig } from '../../src/client-config/cloudhsm-cli.js'
import type { ClusterId, EniIp } from '../../src/common/ids.js'

const A = 'cluster-aaaaaaaaaaa' as ClusterId
const B = 'cluster-bbbbbbbbbbb' as ClusterId
const UNKNOWN = { family: [], listed: [] }
function hsms(...addresses: string[]) {
  return addresses.map((address) => ({ eniIp: address as EniIp }))
}
function servers(...addresses: string[]) {
  return addresses.map((hostname) => ({ hostname, port: 2223, enable: true }))
}

const settings = { hsm_ca_file: '/srv/a.crt', options: { disable_key_availability_check: true } }
const ownServers = [
  { hostname: '10.1.0.9', port: 2223, enable: true, retries: 7 },
  { hostname: '10.1.0.3', port: 9, enable: false, mine: 1 },
]
const base = {
  clusters: [
    { type: 'hsm2m', own: true, cluster: { cluster_id: A, ...settings, servers: ownServers } },
  ],
}

test("a new config of CloudHSM CLI has what AWS's configure tool writes", () => {
  const cluster = {
    cluster_id: B,
    hsm_ca_file: '/opt/cloudhsm/etc/customerCA.crt',
    servers: servers('10.2.0.2'),
  }
  expect(updatedCliConfig([{ clusterId: B, hsms: hsms('10.2.0.2') }], UNKNOWN)).toEqual({
    clusters: [{ type: 'hsm1', cluster }],
    logging: {
      log_type: 'file',
      log_file: '/opt/cloudhsm/run/cloudhsm-cli.log',
      log_level: 'info',
      log_interval: 'daily',
    },
  })
})

test("a session's cluster keeps its settings, and enables every HSM on the standard port", () => {
  const expected = [
    { hostname: '10.1.0.2', port: 2223, enable: true, retries: 7 },
    { hostname: '10.1.0.3', port: 2223, enable: true, mine: 1 },
  ]
  expect(
    clusterElement({ clusterId: A, hsms: hsms('10.1.0.2', '10.1.0.3') }, base, UNKNOWN),
  ).toEqual({
    type: 'hsm2m',
    own: true,
    cluster: { cluster_id: A, ...settings, servers: expected },
  })
})

test("a cluster that the config lacks gets a clone's settings, but not its type", () => {
  expect(
    clusterElement({ clusterId: B, hsms: hsms('10.2.0.2') }, base, { family: [A, B], listed: [] }),
  ).toMatchObject({
    type: 'hsm1',
    own: true,
    cluster: { cluster_id: B, ...settings },
  })
})

test('an element without an ID belongs to the cluster whose address it lists', () => {
  const element = (file: string, address: string) => ({
    type: 'hsm1',
    cluster: { hsm_ca_file: file, servers: servers(address) },
  })
  const clusters = [element('/srv/a.crt', '10.1.0.4'), element('/srv/b.crt', '10.2.0.2')]
  expect(
    clusterElement({ clusterId: B, hsms: hsms('10.2.0.2') }, { clusters }, UNKNOWN).cluster
      .hsm_ca_file,
  ).toBe('/srv/b.crt')
})

test('an update keeps the spelling of a chosen address, and replaces the other address', () => {
  const routed = [1, 2].map((at) => {
    const address = `2001:db8::${at}` as EniIp
    return { eniIp: `10.1.0.${at}` as EniIp, eniIpV6: address, address }
  })
  const clusters = [{ type: 'hsm1', cluster: { servers: servers('2001:DB8:0::1', '10.1.0.2') } }]
  expect(
    updatedCliConfig([{ clusterId: A, hsms: routed }], UNKNOWN, { clusters }).clusters[0]?.cluster
      .servers,
  ).toEqual(servers('2001:DB8:0::1', '2001:db8::2'))
})
