import { expect, test } from '@jest/globals'
import { surveyOf } from '../../src/check/clusters.js'
import { coldBackupFindings } from '../../src/check/cold-backups.js'
import { clusterOf, discoveryOf } from '../helpers/clusters.js'

const NOW = new Date('2026-12-26T00:00:00Z')
const cold = clusterOf('b', 'eu-west-1', [])

const backupOf = ([state, days]: [string, number]) => ({
  backupId: `backup-${days}`,
  region: cold.region,
  clusterId: cold.clusterId,
  account: null,
  sourceRegion: null,
  sourceBackup: null,
  sourceCluster: null,
  state,
  createdAt: new Date(NOW.getTime() - days * 86_400_000).toISOString(),
})

test.each<[Record<string, number>, string[]]>([
  [{ READY: 90 }, []],
  [{ READY: 91 }, ['warning COLD_BACKUP_OLD']],
  [{ READY: 5, PENDING_DELETION: 95 }, []],
  [{ READY: 5, PENDING_DELETION: 4 }, ['warning COLD_BACKUP_DELETED']],
])('a cold cluster with backups that are %j days old has %j', (ages, expected) => {
  const discovery = { ...discoveryOf([cold]), everyBackup: Object.entries(ages).map(backupOf) }
  const { clusters } = surveyOf(discovery, [{ clusterId: cold.clusterId }], 'cloudhsm-cli', NOW)
  const findings = clusters.flatMap((cluster) => coldBackupFindings(cluster, NOW))
  expect(findings.map(({ severity, code }) => `${severity} ${code}`)).toEqual(expected)
})
