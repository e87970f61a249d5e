import { expect, test } from '@jest/globals'
import { findUnseenOrigins, originNotices } from '../../../src/clusters/discovery/unseen-origins.js'
import type { BackupRecord } from '../../../src/clusters/lineage/backup.js'
import { groupClones } from '../../../src/clusters/lineage/group.js'
import type { DiscoveryProblem } from '../../../src/common/problems/clusters.js'
import { ACCOUNT, twoClones } from '../../helpers/clusters.js'

const { a, b } = twoClones()
const original = { ...a, sourceBackupId: null }
const clone = { ...b, sourceBackupId: 'backup-copy' }
const own: BackupRecord = {
  backupId: 'backup-copy',
  region: b.region,
  account: ACCOUNT,
  clusterId: a.clusterId,
  sourceRegion: a.region,
  sourceBackup: 'backup-first',
  sourceCluster: a.clusterId,
}
const shared: BackupRecord = { ...own, account: '999988887777', isShared: true }

const find = ({
  clusters = [clone] as (typeof a)[],
  backups = [own],
  regions = [a.region, b.region],
  problems = [] as DiscoveryProblem[],
  without = [] as string[],
  account = ACCOUNT as string | null,
}) =>
  findUnseenOrigins(
    { clusters, backups, problems, ...groupClones(clusters, backups) },
    {
      answered: regions.map((region) => ({ region, profile: null, named: false })),
      without,
      accountAt: async () => account,
    },
  )

test.each<[string, string[], Parameters<typeof find>[0]]>([
  ['a shared backup', ['other-account'], { backups: [shared] }],
  ['a shared backup, without STS,', ['other-account'], { backups: [shared], account: null }],
  ['a copy from a Region outside the search', ['other-region'], { regions: [b.region] }],
  ["a backup that isn't listed", ['unknown'], { backups: [] }],
  ['an expired backup of a listed cluster', [], { backups: [], clusters: [original, clone] }],
  ['a backup of a deleted cluster', [], {}],
  ['a backup of a deleted cluster, without STS,', [], { account: null }],
  ['a shared backup whose owner was asked', [], { backups: [shared], account: shared.account }],
  ['a copy from a lost Region', [], { regions: [b.region], without: [a.region] }],
])('a cluster from %s has the unseen origins %j', async (_, reasons, search) => {
  expect((await find(search)).map(({ reason }) => reason)).toEqual(reasons)
})

test("an unseen origin is a warning only for a family that has the clone, and doesn't name it", async () => {
  const found = { unseenOrigins: await find({ backups: [shared] }) }
  const origin = { clusterId: a.clusterId, region: a.region }
  expect(originNotices(found, [b])).toMatchObject([{ origin, account: shared.account }])
  expect(originNotices(found, [a, b])).toEqual([])
  expect(originNotices(found, [])).toEqual([])
})

test('an origin that is unknown because a request failed has that failure', async () => {
  const problem = { region: b.region as string, operation: 'DescribeBackups' } as DiscoveryProblem
  expect(await find({ backups: [], problems: [problem] })).toMatchObject([{ problem }])
})
