import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import type { Cluster } from '../../../src/clusters/cluster.js'
import { groupDiscovery } from '../../../src/clusters/discovery/discovery.js'
import type { BackupRecord } from '../../../src/clusters/lineage/backup.js'
import { contradiction } from '../../../src/clusters/lineage/group.js'
import type { ClusterId, RegionName, Sha256 } from '../../../src/common/ids.js'

fc.configureGlobal({ seed: 1 })

const LETTERS = ['a', 'b', 'c', 'd', 'e', 'f']
const idOf = (letter: string): ClusterId => `cluster-${letter.repeat(11)}` as ClusterId
const region = fc.constantFrom<RegionName[]>('eu-west-1' as RegionName, 'us-east-1' as RegionName)
const backupId = fc.constantFrom('backup-1', 'backup-2', 'backup-3', 'backup-4')
const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: null })

const cluster = (letter: string): fc.Arbitrary<Cluster> =>
  fc.record({
    clusterId: fc.constant(idOf(letter)),
    region,
    profile: fc.constant(null),
    state: fc.constant('ACTIVE'),
    hsmType: fc.constant('hsm1.medium'),
    hsmTypeRollbackExpiration: fc.constant(null),
    mode: maybe(fc.constantFrom('FIPS', 'NON_FIPS')),
    sourceBackupId: maybe(backupId),
    certificateFingerprint: maybe(
      fc.constantFrom('1'.repeat(64) as Sha256, '2'.repeat(64) as Sha256),
    ),
    hsms: fc.constant([]),
  })

const record: fc.Arbitrary<BackupRecord> = fc.record({
  backupId,
  region,
  account: fc.constant(null),
  clusterId: maybe(fc.constantFrom(...LETTERS.map(idOf))),
  sourceRegion: maybe(region),
  sourceBackup: maybe(backupId),
  sourceCluster: maybe(fc.constantFrom(...LETTERS.map(idOf))),
})

const found = fc.record({
  clusters: fc.tuple(...LETTERS.map(cluster)),
  backups: fc.uniqueArray(record, {
    maxLength: 8,
    selector: ({ region, backupId }) => `${region}/${backupId}`,
  }),
})

const grouped = ({
  clusters,
  backups,
}: {
  clusters: readonly Cluster[]
  backups: readonly BackupRecord[]
}) => groupDiscovery({ clusters, backups, problems: [], asked: [] })

test('every cluster is in one family, and every family has a unique name', () => {
  fc.assert(
    fc.property(found, (answer) => {
      const { families } = grouped(answer)
      expect(families.flatMap(({ clusterIds }) => clusterIds).sort()).toEqual(LETTERS.map(idOf))
      expect(new Set(families.map(({ family }) => family)).size).toBe(families.length)
    }),
  )
})

test('no family has two clusters that contradict each other', () => {
  fc.assert(
    fc.property(found, (answer) => {
      for (const { clusterIds } of grouped(answer).families) {
        const members = answer.clusters.filter(({ clusterId }) => clusterIds.includes(clusterId))
        for (const a of members)
          for (const b of members) expect(a === b ? null : contradiction(a, b)).toBeNull()
      }
    }),
  )
})

test("the order of the answers doesn't change the families", () => {
  fc.assert(
    fc.property(found, ({ clusters, backups }) => {
      const reversed = { clusters: [...clusters].reverse(), backups: [...backups].reverse() }
      expect(grouped(reversed).families).toEqual(grouped({ clusters, backups }).families)
    }),
  )
})
