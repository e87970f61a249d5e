import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { BackupRecord } from '../../../src/clusters/lineage/backup.js'
import { BackupRecordFile } from '../../../src/clusters/lineage/backup-record-file.js'
import type { RegionName } from '../../../src/common/ids.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const record = (backupId: string): BackupRecord => ({
  backupId,
  region: 'eu-west-1' as RegionName,
  account: null,
  clusterId: 'cluster-aaaaaaaaaaa',
  sourceRegion: null,
  sourceBackup: null,
  sourceCluster: null,
  seen: 'live',
})

const newFolder = tempFolders()

test('cached backup records add up over runs, in a file that only its owner reads', async () => {
  const folder = join(await newFolder(), 'state')
  await new BackupRecordFile(folder).add([record('backup-b')])
  await new BackupRecordFile(folder).add([record('backup-a'), record('backup-b')])
  const expected = ['backup-a', 'backup-b'].map((id) => ({ ...record(id), seen: 'cached' }))
  expect(await new BackupRecordFile(folder).load()).toEqual(expected)
  expect(statSync(join(folder, 'backup-records.jsonl')).mode & 0o777).toBe(0o600)
})

test('a truncated line in the backup cache loses only that record', async () => {
  const folder = await newFolder()
  const [file, path] = [new BackupRecordFile(folder), join(folder, 'backup-records.jsonl')]
  await file.add([record('backup-a'), record('backup-b')])
  writeFileSync(path, readFileSync(path, 'utf8').slice(0, -20))
  expect((await file.load()).map(({ backupId }) => backupId)).toEqual(['backup-a'])
})

test("a backup cache that can't be written stays empty, without an error", async () => {
  const notAFolder = join(await newFolder(), 'state')
  writeFileSync(notAFolder, '')
  const file = new BackupRecordFile(notAFolder)
  await file.add([record('backup-a')])
  expect(await file.load()).toEqual([])
})
