import { expect, test } from '@jest/globals'
import { renderBackups } from '../../src/cli/views/clusters.js'
import { backupJson } from '../../src/cli/views/clusters-json.js'
import type { KnownCluster } from '../../src/clusters/cluster.js'
import type { ClusterBackup } from '../../src/clusters/lineage/backup.js'
import { listBackups } from '../../src/clusters/old-backups.js'
import { passwordChangeOf } from '../../src/rotation/history/history.js'
import type { RotationState } from '../../src/rotation/history/state.js'
import { awsFailure } from '../helpers/aws-failure.js'
import { discoveryOf, twoClones } from '../helpers/clusters.js'
import { A, B, march, rotated, WITHOUT_B } from '../report/rotations.js'

const backupOf = (
  { clusterId, region }: KnownCluster,
  createdAt: string,
  change = {},
): ClusterBackup => ({
  ...{
    backupId: `backup-${createdAt}`,
    region,
    account: null,
    clusterId,
    state: 'READY',
    createdAt,
  },
  ...{
    sourceRegion: null,
    sourceBackup: null,
    sourceCluster: null,
    profile: null,
    roleArn: null,
    ...change,
  },
})
const listed = (everyBackup: ClusterBackup[], rotation: RotationState, ...later: RotationState[]) =>
  listBackups(
    { ...discoveryOf(Object.values(twoClones())), everyBackup },
    passwordChangeOf(rotation, later),
  )
const passwords = (...parameters: Parameters<typeof listed>) =>
  listed(...parameters).map(({ password }) => password)

test('a backup has the old password before a rotation, the new one after it, and an unknown one close to it', () => {
  const backups = ['02:59', '03:01', '03:29', '03:31'].map((time) => backupOf(A, march(2, time)))
  expect(passwords(backups, rotated(2))).toEqual(['old', 'unknown', 'unknown', 'new'])
})

test('a backup of a skipped cluster has the new password only between its repair and the next rotation', () => {
  const backups = [3, 5, 7].map((day) => backupOf(B, march(day)))
  const later = [rotated(4, { repair: true }), rotated(6)]
  expect(passwords(backups, rotated(2, WITHOUT_B), ...later)).toEqual(['unknown', 'new', 'unknown'])
})

test('a backup gets a delete command only if its Region has a ready backup of its cluster with the new password', () => {
  const backups = [
    backupOf(B, march(1)),
    backupOf(B, march(3), { state: 'PENDING_DELETION' }),
    backupOf(A, march(1), { region: B.region }),
    backupOf(A, march(1), { backupId: 'x; reboot', profile: 'prod' }),
    backupOf(A, march(3)),
  ]
  expect(
    listed(backups, rotated(2)).flatMap((backup) => backupJson(backup).deleteCommand ?? []),
  ).toEqual([
    "aws cloudhsmv2 delete-backup --region us-east-1 --backup-id 'x; reboot' --profile prod",
  ])
})

test("a backup of an unrelated cluster isn't listed", () => {
  expect(listed([backupOf(A, march(1), { clusterId: 'cluster-unrelated' })], rotated(2))).toEqual(
    [],
  )
})

test("clusters backups doesn't claim that there are none if a Region didn't list them", () => {
  const denied = {
    operation: 'DescribeBackups',
    failure: awsFailure('denied', 'no'),
    named: false,
  } as const
  const discovery = discoveryOf([], [{ region: 'eu-west-1', profile: null, ...denied }])
  expect(renderBackups('r-1', [], discovery)[0]).toMatch(/^Can't check all backups/)
})
