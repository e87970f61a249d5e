import { X509Certificate } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import type { Fleet, FleetCluster } from '../../../src/simulator/fleet/fleet.js'
import { parseFleet, readFleet } from '../../../src/simulator/fleet/read-fleet.js'
import { fleetFixture } from '../../harness/simulator.js'

function errorOf(fleet: object | string): string {
  try {
    parseFleet(typeof fleet === 'string' ? fleet : JSON.stringify(fleet))
  } catch (error) {
    return `${(error as Error).name}: ${(error as Error).message}`
  }
  return 'accepted'
}

const cluster = { clusterId: 'cluster-aaaaaaaaaaa', region: 'us-east-1', hsms: 1 }
const family = {
  name: 'payments',
  users: [{ type: 'CO', name: 'admin', password: 'TEST-officer-1' }],
  clusters: [cluster],
}

function withCluster(change: object): object {
  return {
    version: 1,
    families: [{ ...family, clusters: [{ ...cluster, ...change }] }],
  }
}

function withUser(user: object): object {
  return {
    version: 1,
    families: [{ ...family, users: [user] }],
  }
}

describe('invalid fleet files', () => {
  test('an endless file is refused after 16 MB', () => {
    expect(() => readFleet('/dev/zero')).toThrow('more than 16 MB')
  })

  test.each<[string, object | string, string]>([
    ['invalid YAML', 'families: [', 'FleetError: not YAML or JSON: '],
    ['deep nesting', '['.repeat(1_000_000), 'FleetError: the fleet file is nested more than 100'],
    [
      'aliases that expand too far',
      `a: &a [${'x,'.repeat(20_000)}]\nb: [${'*a,'.repeat(50)}]`,
      'FleetError: the fleet file expands to more than a million values',
    ],
    ['another version', { version: 2, families: [family] }, 'FleetError: version: must be 1'],
    [
      'an unknown key',
      { version: 1, families: [family], latency: 5 },
      'FleetError: unknown key "latency"; valid keys: version, families',
    ],
    [
      'an unknown switch',
      { version: 1, families: [family], behaviour: { sync: 'no' } },
      'FleetError: behaviour: unknown key "sync"; valid keys: syncUserExisting',
    ],
    [
      'a bad switch',
      { version: 1, families: [family], behaviour: { syncUserMatches: 'x' } },
      'FleetError: behaviour.syncUserMatches: ',
    ],
    [
      'a bad cluster ID',
      withCluster({ clusterId: 'cluster-0' }),
      'FleetError: families[0].clusters[0].clusterId: must be "cluster-" and 11 to 16',
    ],
    [
      'a bad Region',
      withCluster({ region: 'europe' }),
      'FleetError: families[0].clusters[0].region: must be a Region name',
    ],
    [
      'too many HSMs',
      withCluster({ hsms: 29 }),
      'FleetError: families[0].clusters[0].hsms: Too big: expected number to be <=28',
    ],
    [
      'an address outside loopback',
      withCluster({ hsms: [{ eniIp: '10.0.0.1' }] }),
      'FleetError: families[0].clusters[0].hsms[0].eniIp: must be an address in 127.0.0.0/8',
    ],
    [
      'text as the HSM count',
      withCluster({ hsms: 'many' }),
      'FleetError: families[0].clusters[0].hsms: must be a number from 0',
    ],
    [
      'an unknown key of an HSM',
      withCluster({ hsms: [{ address: 'x' }] }),
      'FleetError: families[0].clusters[0].hsms[0]: unknown key "address"; valid keys: hsmId, eniIp, state, users',
    ],
    [
      'an unknown source',
      withCluster({ clonedFrom: 'cluster-bbbbbbbbbbb' }),
      'FleetError: families[0].clusters[0].clonedFrom: no cluster cluster-bbbbbbbbbbb in this fleet',
    ],
    [
      'a clone of itself',
      withCluster({ clonedFrom: 'cluster-aaaaaaaaaaa' }),
      'FleetError: families[0].clusters[0].clonedFrom: forms a cycle',
    ],
    [
      'a user without a password',
      withUser({ type: 'CU', name: 'x' }),
      'FleetError: families[0].users[0]: needs a password',
    ],
    [
      'a short password',
      withUser({ type: 'CU', name: 'x', password: 'TEST' }),
      'FleetError: families[0].users[0].password: ',
    ],
    [
      'a user twice',
      { version: 1, families: [{ ...family, users: [...family.users, ...family.users] }] },
      'FleetError: families[0].users[1]: CO:admin is listed twice',
    ],
    [
      'an ID twice',
      {
        version: 1,
        families: [
          {
            ...family,
            users: [
              ...family.users,
              { type: 'CU', name: 'x', password: 'TEST-x-1', id: 1 },
              { type: 'CU', name: 'y', password: 'TEST-y-1', id: 1 },
            ],
          },
        ],
      },
      'FleetError: families[0].users[2]: another user already has ID 1',
    ],
    [
      'a cluster twice',
      { version: 1, families: [{ ...family, clusters: [cluster, cluster] }] },
      'FleetError: families[0].clusters[1]: cluster-aaaaaaaaaaa is listed twice',
    ],
    [
      'a family twice',
      { version: 1, families: [family, family] },
      'FleetError: families[1].name: "payments" is used twice',
    ],
    [
      'an HSM twice',
      withCluster({ hsms: [{ hsmId: 'hsm-aaaaaaaaaaa' }, { hsmId: 'hsm-aaaaaaaaaaa' }] }),
      'FleetError: families: hsm-aaaaaaaaaaa is used by two HSMs',
    ],
  ])('a fleet file with %s is rejected with the position', (_, fleet, message) => {
    expect(errorOf(fleet)).toMatch(new RegExp(`^${message.replace(/[[\]().]/g, '\\$&')}`))
  })

  test("a fleet file is rejected if a clone's source is in another family", () => {
    const clone = {
      clusterId: 'cluster-ccccccccccc',
      region: 'eu-west-1',
      hsms: 1,
      clonedFrom: 'cluster-aaaaaaaaaaa',
    }
    expect(
      errorOf({
        version: 1,
        families: [family, { ...family, name: 'billing', clusters: [clone] }],
      }),
    ).toBe(
      'FleetError: families[1].clusters[0].clonedFrom: cluster-aaaaaaaaaaa is in another family, "payments"',
    )
  })

  test("a missing fleet file is reported with the system's error code", () => {
    expect(() => readFleet('/nonexistent/fleet.yaml')).toThrow("can't read the fleet file (ENOENT)")
  })
})

function clusterOf(fleet: Fleet, clusterId: string): FleetCluster {
  const found = fleet.clusters.find((entry) => entry.clusterId === clusterId)
  if (!found) throw new Error(`no ${clusterId}`)
  return found
}

describe('valid fleet files', () => {
  const fleet = readFleet(fleetFixture('two-regions.yaml'))
  const [source, clone] = [
    clusterOf(fleet, 'cluster-aaaaaaaaaaa'),
    clusterOf(fleet, 'cluster-bbbbbbbbbbb'),
  ]

  test("a fleet has the same IDs every time, in AWS's format", () => {
    expect(readFleet(fleetFixture('two-regions.yaml'))).toEqual(fleet)
    for (const { hsmId } of source.hsms) expect(hsmId).toMatch(/^hsm-[2-7a-z]{11}$/)
    expect(new Set([...source.hsms, ...clone.hsms].map(({ hsmId }) => hsmId)).size).toBe(5)
  })

  test('users have the same IDs on every HSM, with the appliance user second', () => {
    for (const { users } of [...source.hsms, ...clone.hsms]) {
      expect(users.map(({ id, name, type }) => `${id} ${type}:${name}`)).toEqual([
        '1 CO:admin',
        '2 AU:app_user',
        '3 CO:second_officer',
        '4 CU:app_crypto',
        '5 CU:app_batch',
      ])
    }
  })

  test('each family has its own valid certificate', () => {
    const certificate = new X509Certificate(source.certificate ?? '')
    expect(certificate.subject).toBe('CN=payments cluster')
    expect(certificate.verify(certificate.publicKey)).toBe(true)
    expect(clone.certificate).toBe(source.certificate)
    const unrelated = readFleet(fleetFixture('unrelated.yaml'))
    const fingerprints = unrelated.clusters.map(
      ({ certificate: pem }) => new X509Certificate(pem ?? '').fingerprint256,
    )
    expect(new Set(fingerprints).size).toBe(2)
  })

  test('the users of a cluster or an HSM override those of the family', () => {
    const drifted = readFleet(fleetFixture('drifted.yaml'))
    const [hsmWithoutBatch, hsmWithOtherId] = clusterOf(drifted, 'cluster-bbbbbbbbbbb').hsms
    expect(hsmWithoutBatch?.users.map(({ name }) => name)).toEqual([
      'admin',
      'app_user',
      'app_crypto',
    ])
    expect(hsmWithOtherId?.users.map(({ id, name }) => ({ id, name }))).toEqual([
      { id: 1, name: 'admin' },
      { id: 2, name: 'app_user' },
      { id: 3, name: 'app_crypto' },
      { id: 9, name: 'app_batch' },
    ])
    const purgedBackupId = clusterOf(drifted, 'cluster-ddddddddddd').sourceBackupId
    expect(purgedBackupId).toMatch(/^backup-[2-7a-z]{11}$/)
    expect(drifted.backups.some(({ backupId }) => backupId === purgedBackupId)).toBe(false)
  })

  test.each(readdirSync(dirname(fleetFixture('x'))))('the fixture %s is valid', (name) => {
    expect(readFleet(fleetFixture(name)).clusters.length).toBeGreaterThan(0)
  })
})
