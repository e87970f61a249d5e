import { describe, expect, test } from '@jest/globals'
import { listFamily } from '../../src/cli/families/due.js'
import type { KnownCluster } from '../../src/clusters/inventory.js'
import type { ClusterBackup } from '../../src/clusters/lineage/backup.js'
import { listBackups } from '../../src/clusters/old-backups.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import { passwordChangeOf } from '../../src/rotation/history.js'
import type { PendingRecord } from '../../src/rotation/pending-record.js'
import type { RotationState } from '../../src/rotation/state.js'
import { discoveryOf, twoClones } from '../helpers/clusters.js'
import { A, APP, B, begin, completed, finish, recordOf, stateAfter, stop } from './rotations.js'

const march = (day: number, time = '03:15') => `2026-03-${String(day).padStart(2, '0')}T${time}:00.000Z`
const recordOn = (day: number, change: Partial<PendingRecord> = {}) => recordOf({ startedAt: march(day), ...change })
const rotated = (day: number, change: Partial<PendingRecord> = {}) => stateAfter(completed(recordOn(day, change)))
const WITHOUT_B = { skipped: [{ clusterId: B.clusterId, hsmId: null, reason: null }] }

describe('a backup', () => {
  const backupOf = ({ clusterId, region }: KnownCluster, createdAt: string, change = {}): ClusterBackup => ({
    ...{ backupId: `backup-${createdAt}`, region, account: null, clusterId, state: 'READY', createdAt, seen: 'live' },
    ...{ sourceRegion: null, sourceBackup: null, sourceCluster: null, profile: null, roleArn: null, ...change },
  })
  const listed = (everyBackup: ClusterBackup[], rotation: RotationState, ...later: RotationState[]) =>
    listBackups({ ...discoveryOf(Object.values(twoClones())), everyBackup }, passwordChangeOf(rotation, later))
  const passwords = (...parameters: Parameters<typeof listed>) => listed(...parameters).map(({ password }) => password)

  test('has the old password before a rotation, the new one after it, and an unknown one close to it', () => {
    const backups = ['02:59', '03:01', '03:29', '03:31'].map((time) => backupOf(A, march(2, time)))
    expect(passwords(backups, rotated(2))).toEqual(['old', 'unknown', 'unknown', 'new'])
  })

  test('of a skipped cluster has the new password only between catching up and the next rotation', () => {
    const backups = [3, 5, 7].map((day) => backupOf(B, march(day)))
    const later = [rotated(4, { repeat: true }), rotated(6)]
    expect(passwords(backups, rotated(2, WITHOUT_B), ...later)).toEqual(['unknown', 'new', 'unknown'])
  })

  test('gets a delete command only if its Region has a ready backup of its cluster with the new password', () => {
    const backups = [
      backupOf(B, march(1)),
      backupOf(B, march(3), { state: 'PENDING_DELETION' }),
      backupOf(A, march(1), { region: B.region }),
      backupOf(A, march(1), { backupId: 'x; reboot', profile: 'prod' }),
      backupOf(A, march(3)),
    ]
    expect(listed(backups, rotated(2)).flatMap(({ deleteCommand }) => deleteCommand ?? [])).toEqual([
      "aws cloudhsmv2 delete-backup --region us-east-1 --backup-id 'x; reboot' --profile prod",
    ])
  })

  test("of an unrelated cluster isn't listed", () => {
    expect(listed([backupOf(A, march(1), { clusterId: 'cluster-unrelated' })], rotated(2))).toEqual([])
  })
})

test.each<[string, RotationState[], string | undefined]>([
  ['no rotation', [], 'start payments'],
  ['a recent rotation', [rotated(1), rotated(15)], undefined],
  ['an old rotation', [rotated(1)], 'start payments'],
  ['only a recent repeat', [rotated(1), rotated(15, { repeat: true })], 'start payments'],
  [
    'only a recent rollback',
    [stateAfter([...begin('start', recordOn(15)), ...finish('rolled-back')])],
    'start payments',
  ],
  ['a recent rotation of one cluster', [rotated(1), rotated(15, { clusters: [A] })], 'start payments'],
  ['a recent rotation of another user', [rotated(15, { users: ['CU:other' as UserKey] })], 'start payments'],
  [
    'an open rotation',
    [rotated(15), stateAfter([...begin('start'), stop({ code: 'INTERRUPTED' })])],
    'resume payments',
  ],
  ['a skipped cluster', [rotated(15, WITHOUT_B)], 'start payments --new-password current'],
  ['a cluster that caught up', [rotated(15, WITHOUT_B), rotated(16, { repeat: true })], undefined],
])('a family with %s gets the right next command', (_, rotations, command) => {
  const family = { name: 'payments', clusterIds: [A.clusterId, B.clusterId], users: [APP], everyMs: 10 * 86_400_000 }
  const { next } = listFamily(family, rotations, new Date(march(20)))
  expect(next[0]?.command).toBe(command && `lockstep rotate ${command}`)
})
