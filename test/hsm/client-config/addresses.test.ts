import { afterEach, expect, jest, test } from '@jest/globals'
import type { EniIp, HsmId } from '../../../src/core/ids.js'
import type { Hsm } from '../../../src/core/model/cluster.js'
import {
  chooseAddresses,
  findReachableAddress,
  hostnameOf,
} from '../../../src/hsm/client-config/addresses.js'

const [V4, V6] = ['10.1.0.2', '2001:db8::2'] as [EniIp, EniIp]
const hsmId = 'hsm-aaaaaaaaaa2' as HsmId
const hsm = { hsmId, eniIp: V4, eniIpV6: V6 }
const CONNECTIONS = {
  open: async () => null,
  refused: async () => 'refused' as const,
  slow: () => new Promise<null>((resolve) => setTimeout(resolve, 5, null)),
  timeout: () => new Promise<string>((resolve) => setTimeout(resolve, 5, 'silent')),
  unreachable: () => new Promise<never>(() => {}),
}
function network(v4: keyof typeof CONNECTIONS, v6: keyof typeof CONNECTIONS) {
  return {
    port: 2223,
    connect: (host: string) => CONNECTIONS[host === V4 ? v4 : v6](),
  }
}

test.each([
  ['open', 'open', [], V4],
  ['refused', 'open', [], V6],
  ['timeout', 'open', [V4], V6],
  ['open', 'unreachable', [], V4],
  ['open', 'refused', [V6], V4],
  ['open', 'slow', [V6], V6],
  ['open', 'open', ['10.1.0.9', '[2001:0DB8:0::2]'], V6],
  ['refused', 'refused', ['2001:db8::9'], V6],
] as const)('with IPv4 %s, IPv6 %s and %j in the config, an HSM is used at %s', async (v4, v6, hostnames, address) => {
  const chosen = await chooseAddresses([hsm], { ...network(v4, v6), hostnames })
  expect(chosen.map(hostnameOf)).toEqual([address])
})

afterEach(() => {
  jest.useRealTimers()
})

test("IPv6 is tried after 250 ms, and wins without waiting for IPv4's timeout", async () => {
  jest.useFakeTimers()
  const connect = jest.fn(network('unreachable', 'open').connect)
  const found = findReachableAddress(hsm, { port: 2223, connect })
  await jest.advanceTimersByTimeAsync(249)
  expect(connect).toHaveBeenCalledTimes(1)
  await jest.advanceTimersByTimeAsync(1)
  expect((await found).address).toBe(V6)
})

test("IPv4 doesn't race a preferred IPv6 address, however slow that is", async () => {
  jest.useFakeTimers()
  const connect = jest.fn(network('open', 'unreachable').connect)
  void findReachableAddress(hsm, { port: 2223, connect, hostnames: [V6] })
  await jest.advanceTimersByTimeAsync(2000)
  expect(connect.mock.calls.map(([host]) => host)).toEqual([V6])
})

test('choosing the address of an HSM that has only one waits for no connection', async () => {
  expect(
    await chooseAddresses([{ hsmId, eniIp: V4 }], network('unreachable', 'unreachable')),
  ).toEqual([{ hsmId, eniIp: V4 }])
})

test('an unreachable HSM has a failure for each address', async () => {
  const { failures } = await findReachableAddress(hsm, network('refused', 'refused'))
  expect(failures).toEqual([`${V4} refused`, `${V6} refused`])
})

test.each([
  [[], V6],
  [[V6], V6],
  [[V4], V4],
])('if another HSM has its IPv4 address, and the config has %j, an HSM is used at %s', async (hostnames, address) => {
  const listedClusters = [{ hsms: [{ eniIp: V4, eniIpV6: null } as Hsm] }]
  expect(
    await findReachableAddress(hsm, { ...network('open', 'slow'), hostnames, listedClusters }),
  ).toMatchObject({
    address,
  })
})
