import { expect, test } from '@jest/globals'
import { migrationWarnings } from '../../src/domain/migration.js'
import { clusterOf } from '../helpers/clusters.js'

test('a migration is spoken of while it can be rolled back, also where AWS gives no time that can be read', () => {
  const migrated = (hsmTypeRollbackExpiration: string | null) =>
    clusterOf('a', 'us-east-1', [], { hsmTypeRollbackExpiration })
  const spoken = (until: string | null) => migrationWarnings([migrated(until)], new Date('2026-11-29T12:00:00Z')).length
  expect(['2026-11-29T12:00:01.000Z', '2026-11-29T12:00:00.000Z', '"soon"', null].map(spoken)).toEqual([1, 0, 1, 0])
})
