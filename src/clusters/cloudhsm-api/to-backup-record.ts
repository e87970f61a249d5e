import { BadAnswer } from '../../aws/failure.js'
import type { RegionName } from '../../common/ids.js'
import type { Place } from '../discovery/ports.js'
import type { BackupRecord, ClusterBackup } from '../lineage/backup.js'
import { type RawRecord, textIn, timeIn } from './raw-answers.js'

/**
 * The record as this program knows it.
 * @throws {BadAnswer} no backup ID
 */
export const toBackupRecord = (from: RawRecord, region: RegionName): BackupRecord => {
  const backupId = textIn(from['BackupId'])
  if (backupId === null) throw new BadAnswer('a backup has no ID')
  return {
    backupId,
    region,
    // the only field that names an account
    account: textIn(textIn(from['BackupArn'])?.split(':')[4]),
    clusterId: textIn(from['ClusterId']),
    sourceRegion: textIn(from['SourceRegion']),
    sourceBackup: textIn(from['SourceBackup']),
    sourceCluster: textIn(from['SourceCluster']),
    seen: 'live',
  }
}

/**
 * The same with what becomes of it.
 * @throws {BadAnswer} no backup ID
 */
export const toClusterBackup = (from: RawRecord, { region, profile, roleArn }: Place): ClusterBackup => ({
  ...toBackupRecord(from, region),
  profile,
  roleArn: roleArn ?? null,
  state: textIn(from['BackupState']) ?? 'UNKNOWN',
  createdAt: timeIn(from['CreateTimestamp']),
})
