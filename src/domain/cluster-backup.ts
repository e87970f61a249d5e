import type { BackupRecord } from './backup-record.js'

/** A backup that AWS has now. Times are UTC, ISO 8601, by AWS's clock. */
export interface ClusterBackup extends BackupRecord {
  /** Profile and role that showed it; null for the default provider chain, and where no role was assumed. */
  readonly profile: string | null
  readonly roleArn: string | null
  /** `READY`, `PENDING_DELETION` and others; open set. */
  readonly state: string
  /** When its cluster was backed up; a copy has the time of what it is a copy of. Null where AWS does not say. */
  readonly createdAt: string | null
}
