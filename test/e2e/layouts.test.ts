import { expect, test } from '@jest/globals'
import { testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const DUAL = { networkType: 'DUALSTACK' }
const dualStack = { sourceFields: DUAL, destinationFields: DUAL }
const DELETED = [{ state: 'DELETED' }, { state: 'DELETE_IN_PROGRESS' }]
const fleet = sharedFleet({
  CLI: testFamily('cli', dualStack),
  CMU: testFamily('cmu', { ...dualStack, hsmType: 'hsm1.medium' }),
  deleted: testFamily('deleted', { source: [{}, ...DELETED] }),
  apart: testFamily('apart'),
  back: testFamily('back', { destinationFields: { state: 'PENDING_ROLLBACK' } }),
})

test.each([
  'CLI',
  'CMU',
] as const)('a rotation with %s works at the IPv6 addresses of the client config', async (name) => {
  const place = await fleet.at(name)
  const { stdout } = await place.run(['config', 'generate', ...place.clusterFlags, '--out=-'])
  const path = await place.write('host.cfg', stdout.replaceAll('"127.', '"::FFFF:127.'))
  const env = { LOCKSTEP_CLOUDHSM_CLI_CONFIG: path, LOCKSTEP_CMU_CONFIG: path }
  expect((await place.start([], { env })).exitCode).toBe(0)
  expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, true])
})

test('deleted HSMs that AWS still lists stop neither a client config nor a rotation', async () => {
  const place = await fleet.at('deleted')
  const { json } = await place.run([
    'config',
    'generate',
    ...place.clusterFlags,
    '--out=a.cfg',
    '--json',
  ])
  expect(json.servers).toHaveLength(2)
  expect((await place.start()).exitCode).toBe(0)
})

test('if no HSM of a cluster can be reached, the advice names the network and the security group', async () => {
  const place = await fleet.at('apart')
  await fleet.fault('unreachable', '--hsm', ...(await place.hsmIds()).destination)
  const advice = /refuses connections.*peering.*sg-\w+ for TCP 2223.*docs\/production\.md/s
  expect((await place.start()).json.error.message).toMatch(advice)
  expect((await place.run(['doctor', ...place.clusterFlags])).stdout).toMatch(advice)
  expect((await place.run(['check', ...place.clusterFlags, '--no-login'])).stdout).toMatch(advice)
})

test('a cluster that is PENDING_ROLLBACK is refused, with what that does to passwords', async () => {
  const { json } = await (await fleet.at('back')).start()
  expect(json.error.message).toMatch(/PENDING_ROLLBACK\n.*older users and passwords/)
})
