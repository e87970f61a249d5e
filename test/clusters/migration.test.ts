import { expect, test } from '@jest/globals'
import { migrationWarnings } from '../../src/clusters/migration.js'
import { clusterOf } from '../helpers/clusters.js'

const NOW = new Date('2026-11-29T12:00:00Z')
const migrated = (until: string | null) =>
  clusterOf('a', 'us-east-1', [], { hsmTypeRollbackExpiration: until })

test('a migration gets a warning while it can be rolled back', () => {
  const until = '2026-11-29T12:00:01.000Z'
  expect(migrationWarnings([migrated(until)], NOW)).toEqual([
    {
      code: 'MIGRATION_CAN_BE_ROLLED_BACK',
      cluster: { clusterId: 'cluster-aaaaaaaaaaa', region: 'us-east-1' },
      until,
    },
  ])
})

test('a cluster gets no warning if its migration is final, or if it had none', () => {
  expect(migrationWarnings([migrated(NOW.toISOString()), migrated(null)], NOW)).toEqual([])
})
