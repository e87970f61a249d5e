import { expect, test } from '@jest/globals'
import { testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const DUAL = { networkType: 'DUALSTACK' }
const dualStack = { sourceFields: DUAL, destinationFields: DUAL }
const DELETED = [{ state: 'DELETED' }, { state: 'DELETE_IN_PROGRESS' }]
const accounts = [
  { account: '111122223333', accessKeyId: 'AKIATESTTESTTESTTEST' },
  { account: '444455556666', accessKeyId: 'AKIAOTHEROTHEROTHER2' },
]
const fleet = sharedFleet(
  {
    CLI: testFamily('cli', dualStack),
    CMU: testFamily('cmu', { ...dualStack, hsmType: 'hsm1.medium' }),
    deleted: testFamily('deleted', { source: [{}, ...DELETED] }),
    lone: testFamily('lone'),
    shared: testFamily('shared', {
      sourceFields: { account: '444455556666' },
      destinationFields: { account: '111122223333' },
    }),
    apart: testFamily('apart'),
    back: testFamily('back', { destinationFields: { state: 'PENDING_ROLLBACK' } }),
  },
  { accounts },
)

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

test("doctor warns if the family gets the key of an entry that it can't identify", async () => {
  const place = await fleet.at('lone')
  const clusters = [
    {
      type: 'hsm1',
      cluster: {
        client_key_hsm_tls_path: '/a.key',
        client_cert_hsm_tls_path: '/a.crt',
        servers: [{ hostname: '192.0.2.1', port: 2223, enable: true }],
      },
    },
  ]
  const env = {
    LOCKSTEP_CLOUDHSM_CLI_CONFIG: await place.write('host.cfg', JSON.stringify({ clusters })),
  }
  const { stdout } = await place.run(['doctor', ...place.clusterFlags], { env })
  expect(stdout).toContain('the settings of 192.0.2.1')
})

test("a rotation's JSON and report name an origin in another account", async () => {
  const place = await fleet.at('shared')
  const { json } = await place.run([
    ...['rotate', 'start', '--source=eu-west-1/cluster-sharedxxxxxdst', '--region=eu-west-1'],
    ...['--user=CU:app_crypto', '--current-password=env:OLD', '--new-password=env:NEW'],
    ...[...place.resumeFlags, '--yes', '--json'],
  ])
  const origin = {
    clusterId: 'cluster-sharedxxxxxsrc',
    region: 'us-east-1',
    account: '444455556666',
  }
  expect(json).toMatchObject({ outcome: 'completed', originsLeftOut: [origin] })
  expect((await place.run(['report', ...place.storeFlags])).stdout).toContain(
    `Not included: ${origin.clusterId}`,
  )
})
