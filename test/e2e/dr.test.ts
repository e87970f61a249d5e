import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  CloudHSMV2Client,
  CreateHsmCommand,
  DescribeClustersCommand,
} from '@aws-sdk/client-cloudhsm-v2'
import { expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { Application, accessTo } from '../helpers/application.js'
import { startLockTables } from '../helpers/dynamodb.js'
import { holdBeforeChange, until } from '../helpers/hold.js'
import { lockstepInWorker } from '../helpers/lockstep.js'
import { fleetFixture, simulate } from '../helpers/simulator.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()

const CLUSTERS = {
  'us-east-1': 'cluster-aaaaaaaaaaa',
  'eu-west-1': 'cluster-bbbbbbbbbbb',
  'ap-southeast-2': 'cluster-ccccccccccc',
}
const FAMILY = {
  source: 'us-east-1/cluster-aaaaaaaaaaa',
  destination: ['eu-west-1/cluster-bbbbbbbbbbb'],
  cold: ['ap-southeast-2/cluster-ccccccccccc'],
  user: ['CU:app_crypto'],
  admin: 'admin',
  'admin-password': 'secretsmanager:payments/admin-password',
  'second-admin': 'admin2',
  'admin-store': 'secretsmanager:payments/admins/{user}',
  'new-password': 'generate',
  every: '90d',
  store: 'secretsmanager:payments/app',
  lock: 'dynamodb:us-east-1/locks-1',
}
const AT_ONCE = { promotedListedMs: 0, removalMs: 0, overwriteMs: 0, provisionMs: 0 }
const NO_TABLE = { AWS_ENDPOINT_URL_DYNAMODB: 'http://127.0.0.1:1' }
/** A failover waits this long for the late commands of a run that it takes over. */
const TIMEOUT = '--response-timeout=8s'
const FAILOVER = 'dr failover payments --lost us-east-1 --yes --json'
const FAILBACK = 'dr failback payments --yes --json'

/** The drill's fleet, with its secrets and its lock table in us-east-1. All hosts have one file. */
const openSite = async (settings = {}) => {
  const drill = parse(readFileSync(fleetFixture('drill.yaml'), 'utf8'))
  const fleet = await simulate({ ...drill, behaviour: AT_ONCE })
  const [tables, folder] = await Promise.all([startLockTables(), newFolder()])
  await tables.create()
  const file = { version: 1, families: { payments: { ...FAMILY, ...settings } } }
  await writeFile(join(folder, 'lockstep.yaml'), JSON.stringify(file))
  return {
    fleet,
    folder,
    read: (name: string) => readFileSync(join(folder, name), 'utf8'),
    /** Returns a function that runs a command on a host. */
    host: async (name: string, variables = {}) => {
      const env = { ...tables.env, ...(await fleet.hostEnv(name)), ...variables }
      return (line: string, ...flags: string[]) =>
        lockstepInWorker([...line.split(' '), ...flags], { env, cwd: folder })
    },
    cutOff: (host: string, region: string) =>
      fleet.fault('region-cut-off', '--region', region, '--host', host, '--fast'),
    /** Starts an application that reads its own Region's secret, and returns its errors. */
    signIn: async (region: keyof typeof CLUSTERS) => {
      await using application = new Application(fleet, CLUSTERS[region], 'payments/app', region)
      await application.signsAs('app_crypto')
      return application.errors
    },
    /** The clusters in which an HSM no longer has the first password. */
    changed: async () => {
      const { hsms } = await fleet.check('CU:app_crypto', 'TEST-old-1')
      return [...new Set(hsms.filter(({ match }) => !match).map(({ clusterId }) => clusterId))]
    },
    startCold: async () => {
      const client = new CloudHSMV2Client(accessTo(fleet, 'ap-southeast-2'))
      const input = { ClusterId: CLUSTERS['ap-southeast-2'], AvailabilityZone: 'ap-southeast-2a' }
      for (const count of [1, 2]) {
        await client.send(new CreateHsmCommand(input))
        await until(async () => {
          const { Clusters } = await client.send(new DescribeClustersCommand())
          return Clusters?.[0]?.Hsms?.filter(({ State }) => State === 'ACTIVE').length === count
        })
      }
      client.destroy()
    },
    [Symbol.asyncDispose]: async () => void (await Promise.all([fleet.stop(), tables.stop()])),
  }
}

test('a family outlives the loss of its home Region in a rotation, and comes back', async () => {
  await using site = await openSite()
  const job = await site.host('job')
  const operator = await site.host('operator', NO_TABLE)
  const other = await site.host('other', NO_TABLE)
  await job('rotate start payments --yes --pause-before canary')
  expect(await site.changed()).toEqual([CLUSTERS['us-east-1']])
  await site.fleet.fault('region-lost', '--region', 'us-east-1', '--fast')

  const first = await operator(FAILOVER)
  expect(first).toMatchObject({ exitCode: 6, json: { ready: ['eu-west-1'], error: null } })
  expect(await site.signIn('eu-west-1')).toEqual([])

  // Without the table, a check that has no terminal needs a state folder that doctor has prepared.
  expect(await other('doctor payments')).toMatchObject({ exitCode: 0 })
  const [{ regions }] = (await other('check payments --json')).json.families
  expect(regions).toMatchObject([{ state: 'lost' }, { state: 'ready' }, { state: 'cold' }])
  expect((await other('rotate status payments --json')).json.error.code).toBe('HSMS_SKIPPED')
  await other('store get payments --to file:password')
  expect(site.read('password').trim()).toBe('TEST-old-1')
  expect(await other('config generate payments --out merged.cfg')).toMatchObject({ exitCode: 0 })
  expect(site.read('merged.cfg')).not.toContain(CLUSTERS['us-east-1'])
  expect((await other('users list payments')).stdout).toContain('app_crypto')
  expect((await other('rotate start payments --due --yes')).stderr).toContain('REGION_LOST')
  expect((await other('rotate admin payments --yes')).stderr).toContain('REGION_LOST')
  await other('rotate start payments --yes')
  expect(await site.changed()).toContain(CLUSTERS['eu-west-1'])

  await site.startCold()
  const second = await operator(FAILOVER)
  expect(second).toMatchObject({ exitCode: 0, json: { ready: ['eu-west-1', 'ap-southeast-2'] } })
  expect(await site.signIn('ap-southeast-2')).toEqual([])

  await site.fleet.fault('region-lost', '--off')
  expect(await job(FAILBACK)).toMatchObject({ exitCode: 0, json: { ready: Object.keys(CLUSTERS) } })
  expect(await site.signIn('us-east-1')).toEqual([])
})

test("a job that is cut off with its home never changes the other Regions' clusters", async () => {
  await using site = await openSite()
  const job = await site.host('job')
  const operator = await site.host('operator', NO_TABLE)
  await site.cutOff('operator', 'us-east-1')
  await site.cutOff('job', 'eu-west-1')
  await site.cutOff('job', 'ap-southeast-2')
  expect((await operator(FAILOVER)).json.ready).toEqual(['eu-west-1'])

  await job('rotate start payments --yes')
  expect(await site.changed()).toEqual([])

  await job('rotate start payments --yes --skip eu-west-1 --skip ap-southeast-2 --reason outage')
  expect(await site.changed()).toEqual([CLUSTERS['us-east-1']])

  await site.fleet.fault('region-cut-off', '--host', 'job', '--off')
  expect((await job('rotate start payments --due --yes')).stderr).toContain('REGION_LOST')
  await job('repair payments --yes')
  expect(await site.changed()).toEqual([CLUSTERS['us-east-1']])
})

test('a run that reaches every Region stops at those that have failed over meanwhile', async () => {
  await using site = await openSite()
  const job = await site.host('job')
  const operator = await site.host('operator', NO_TABLE)
  const hold = holdBeforeChange(site)
  const running = job('rotate start payments --yes --json', TIMEOUT, hold.flag)
  await hold.reached()
  await site.cutOff('operator', 'us-east-1')
  expect((await operator(FAILOVER, TIMEOUT)).json.ready).toEqual(['eu-west-1'])

  await hold.release()

  expect((await running).json.error.code).toBe('STORE_OUTDATED')
  expect(await site.changed()).not.toContain(CLUSTERS['eu-west-1'])
  expect(await site.signIn('eu-west-1')).toEqual([])
})

test("a host that lacks the store's file doesn't fail over with an empty one", async () => {
  await using site = await openSite({ store: 'file:elsewhere.age' })
  const operator = await site.host('operator', { LOCKSTEP_STORE_PASSPHRASE: 'TEST-passphrase-1' })
  expect((await operator(FAILOVER)).json.error.code).toBe('STORE_MISSING')
})
