import { expect, test } from '@jest/globals'
import { cmuSessionConfig, updatedCmuConfig } from '../../src/client-config/cmu.js'
import type { ClusterId, EniIp } from '../../src/common/ids.js'

const hsms = (...addresses: string[]) => addresses.map((address) => ({ eniIp: address as EniIp }))
const first = { hostname: '10.1.0.2', name: 'first', port: 1 }
const second = { hostname: '10.2.0.2', name: 'second', port: 2 }
const base = { scard: { enable: 'no' }, servers: [first, second] }

test("a CMU session lists only its HSMs, in its order, and a new one gets the first server's settings", () => {
  expect(cmuSessionConfig(base, hsms('10.2.0.2', '10.2.0.3'))).toEqual({
    scard: base.scard,
    servers: [second, { hostname: '10.2.0.3', name: '10.2.0.3', port: 1 }],
  })
})

test("an update of CMU's config gives a new HSM the settings of its own cluster", () => {
  const clusters = new Map([['cluster-bbbbbbbbbbb' as ClusterId, hsms('10.2.0.3', '10.2.0.2')]])
  expect(updatedCmuConfig(clusters, base).servers).toEqual([
    { hostname: '10.2.0.3', name: '10.2.0.3', port: 2 },
    second,
  ])
})
