import { CloudHSMV2 } from '@aws-sdk/client-cloudhsm-v2'
import { expect, test } from '@jest/globals'
import { subnetOf } from '../../../src/simulator/aws/cloudhsm.js'
import type { Switches } from '../../../src/simulator/core/switches.js'
import { accessTo, simulate } from '../../harness/simulator.js'
import { A, ADMIN, B, changePasswordCommand, runProgram } from '../support/cloudhsm-cli.js'

const [US, EU] = ['us-east-1', 'eu-west-1']
const NEVER_FINISHES = { provisionMs: 3_600_000 }

/** Starts a fleet in which cluster A has one HSM and its clone B is cold. */
async function startFleet(switches: Partial<Switches> = {}) {
  const family = {
    name: 'payments',
    users: [
      { type: 'CO', name: 'admin', password: 'TEST-officer-1' },
      { type: 'CU', name: 'app_crypto', password: 'TEST-old-1' },
    ],
    keys: [{ label: 'signing', owner: 'app_crypto' }],
    clusters: [
      { clusterId: A, region: US, hsms: 1 },
      { clusterId: B, region: EU, hsms: 0, clonedFrom: A },
    ],
  }
  const sim = await simulate({
    version: 1,
    families: [family],
    behaviour: { provisionMs: 0, ...switches },
  })
  const { endpoint, cloudhsmCli } = sim.ready
  const credentials = {
    accessKeyId: sim.env['AWS_ACCESS_KEY_ID'] ?? '',
    secretAccessKey: 'simulated',
  }
  function aws(region: string) {
    return new CloudHSMV2({ region, endpoint, credentials })
  }
  return {
    sim,
    aws,
    createHsm: async (region: string, ClusterId: string, zone = 'b') =>
      (await aws(region).createHsm({ ClusterId, AvailabilityZone: region + zone })).Hsm,
    firstCluster: async (region: string) => (await aws(region).describeClusters()).Clusters?.[0],
    latestBackup: async (region: string) =>
      (await aws(region).describeBackups()).Backups?.[0]?.BackupId,
    changeOnA: (password: string) =>
      runProgram(cloudhsmCli, changePasswordCommand(password).split(' '), ADMIN),
    listKeys: async (clusterId: string, password: string) => {
      const env = { CLOUDHSM_ROLE: 'crypto-user', CLOUDHSM_PIN: `app_crypto:${password}` }
      return (await runProgram(cloudhsmCli, ['key', 'list', '--cluster-id', clusterId], env)).stdout
    },
    [Symbol.asyncDispose]: sim.stop,
  }
}

test('a cold cluster starts with the users and keys of its backup', async () => {
  await using fleet = await startFleet()
  await fleet.changeOnA('TEST-new-1')
  await fleet.createHsm(EU, B)
  expect(await fleet.listKeys(B, 'TEST-old-1')).toContain('signing')
})

test('the fault added starts a cold cluster too', async () => {
  await using fleet = await startFleet()
  await fleet.sim.fault('added', '--cluster', B)
  expect(await fleet.listKeys(B, 'TEST-old-1')).toContain('signing')
})

test('a cluster is active while its first HSM is created, and refuses a second one', async () => {
  await using fleet = await startFleet(NEVER_FINISHES)
  await fleet.createHsm(EU, B)
  const Hsms = [{ State: 'CREATE_IN_PROGRESS', AvailabilityZone: 'eu-west-1b' }]
  expect(await fleet.firstCluster(EU)).toMatchObject({ State: 'ACTIVE', Hsms })
  await expect(fleet.createHsm(EU, B)).rejects.toThrow('already creating')
})

test('each CreateHsm makes an HSM, up to the quota', async () => {
  await using fleet = await startFleet()
  for (let made = 0; made < 6; made += 1) await fleet.createHsm(EU, B)
  await expect(fleet.createHsm(EU, B)).rejects.toThrow('limit of 6')
})

test('CreateHsm needs a subnet in its zone, and a backup', async () => {
  await using fleet = await startFleet()
  await expect(fleet.createHsm(EU, B, 'd')).rejects.toThrow('no subnet')
  await fleet.aws(EU).deleteBackup({ BackupId: await fleet.latestBackup(EU) })
  await expect(fleet.createHsm(EU, B)).rejects.toThrow('no backup')
})

test('an emptied cluster comes back with its last users, at a new address', async () => {
  await using fleet = await startFleet()
  await fleet.changeOnA('TEST-new-1')
  const [oldHsm] = (await fleet.sim.state()).hsms
  await fleet.aws(US).deleteHsm({ ClusterId: A, HsmId: oldHsm?.hsmId })
  expect(await fleet.firstCluster(US)).toMatchObject({ State: 'ACTIVE', Hsms: [] })
  expect((await fleet.createHsm(US, A))?.EniIp).not.toBe(oldHsm?.eniIp)
  expect(await fleet.listKeys(A, 'TEST-new-1')).toContain('signing')
})

test('DeleteCluster refuses a cluster that has HSMs', async () => {
  await using fleet = await startFleet()
  await expect(fleet.aws(US).deleteCluster({ ClusterId: A })).rejects.toThrow('still has HSMs')
})

test("a deleted cluster can't be started, but its backup stays", async () => {
  await using fleet = await startFleet()
  await fleet.aws(EU).deleteCluster({ ClusterId: B })
  await expect(fleet.createHsm(EU, B)).rejects.toThrow('is in state DELETED')
  expect(await fleet.latestBackup(EU)).toBeDefined()
})

test('a cluster from a copied backup is a clone with the users of that day', async () => {
  await using fleet = await startFleet()
  await fleet.changeOnA('TEST-that-day')
  await fleet.sim.fault('backed-up', '--cluster', A)
  await fleet.changeOnA('TEST-today')
  await fleet
    .aws(US)
    .copyBackupToRegion({ BackupId: await fleet.latestBackup(US), DestinationRegion: EU })
  const { SubnetMapping = {}, Certificates } = (await fleet.firstCluster(EU)) ?? {}
  const SourceBackupId = await fleet.latestBackup(EU)
  const request = {
    SourceBackupId,
    HsmType: 'hsm2m.medium',
    SubnetIds: Object.values(SubnetMapping),
  }
  const { Cluster } = await fleet.aws(EU).createCluster(request)
  expect(Cluster).toMatchObject({ SourceBackupId, Certificates, Hsms: [] })
  const clusterId = Cluster?.ClusterId ?? ''
  await fleet.createHsm(EU, clusterId)
  expect(await fleet.listKeys(clusterId, 'TEST-that-day')).toContain('signing')
})

test("CreateCluster finds another account's backup only by its ARN", async () => {
  const [caller, owner] = ['111122223333', '444455556666']
  const clusters = [
    { clusterId: A, region: US, hsms: 1, account: owner },
    { clusterId: B, region: EU, hsms: 0, account: caller, clonedFrom: A },
  ]
  await using sim = await simulate({
    version: 1,
    accounts: [{ account: caller }, { account: owner }],
    families: [{ name: 'payments', users: [], clusters }],
  })
  const aws = new CloudHSMV2(accessTo(sim, EU))
  const { BackupId, BackupArn } = (await aws.describeBackups({ Shared: true })).Backups?.[0] ?? {}
  const request = { HsmType: 'hsm2m.medium', SubnetIds: [subnetOf(caller, `${EU}a`)] }
  await expect(aws.createCluster({ ...request, SourceBackupId: BackupId })).rejects.toThrow(
    'was not found',
  )
  const { Cluster } = await aws.createCluster({ ...request, SourceBackupId: BackupArn })
  expect(Cluster).toMatchObject({ SourceBackupId: BackupId })
})
