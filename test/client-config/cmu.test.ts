import { expect, test } from '@jest/globals'
import { cmuSessionConfig, updatedCmuConfig } from '../../src/client-config/cmu.js'
import type { ClusterId, EniIp } from '../../src/common/ids.js'

const UNKNOWN = { family: [], listed: [] }
function hsms(...addresses: string[]) {
  return addresses.map((address) => ({ eniIp: address as EniIp }))
}
const first = { hostname: '10.1.0.2', name: 'first', port: 1 }
const second = { hostname: '10.2.0.2', name: 'second', port: 2 }
const base = { scard: { enable: 'no' }, servers: [first, second] }

test("a CMU session lists only its HSMs, in its order, and a new one gets its cluster's settings", () => {
  expect(
    cmuSessionConfig(
      base,
      [{ clusterId: 'cluster-bbbbbbbbbbb' as ClusterId, hsms: hsms('10.2.0.2', '10.2.0.3') }],
      UNKNOWN,
    ),
  ).toEqual({
    scard: base.scard,
    servers: [second, { hostname: '10.2.0.3', name: '10.2.0.3', port: 2 }],
  })
})

test("an update of CMU's config gives a new HSM the settings of its own cluster", () => {
  const clusters = [
    { clusterId: 'cluster-bbbbbbbbbbb' as ClusterId, hsms: hsms('10.2.0.3', '10.2.0.2') },
  ]
  expect(updatedCmuConfig(clusters, UNKNOWN, base).servers).toEqual([
    { hostname: '10.2.0.3', name: '10.2.0.3', port: 2 },
    second,
  ])
})

test("an update of CMU's config keeps a server with another CA, and drops a replaced HSM", () => {
  const stranger = {
    ...first,
    hostname: '192.0.2.1',
    e2e_encryption: { owner_cert_path: '/other.crt' },
  }
  const clusters = [{ clusterId: 'cluster-bbbbbbbbbbb' as ClusterId, hsms: hsms('10.2.0.2') }]
  expect(
    updatedCmuConfig(clusters, UNKNOWN, { servers: [stranger, first, second] }).servers,
  ).toEqual([second, stranger])
})

test('a CMU session enables a disabled server, and an HSM that inherits from it', () => {
  const member = {
    clusterId: 'cluster-bbbbbbbbbbb' as ClusterId,
    hsms: hsms('10.2.0.2', '10.2.0.3'),
  }
  const { servers } = cmuSessionConfig(
    { servers: [{ ...second, enable: 'no' }] },
    [member],
    UNKNOWN,
  )
  expect(servers.map(({ enable }) => enable)).toEqual(['yes', 'yes'])
})
