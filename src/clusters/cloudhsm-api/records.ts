import { X509Certificate } from 'node:crypto'
import { isIPv4, isIPv6 } from 'node:net'
import { BadAnswer } from '../../aws/failure.js'
import { type ClusterId, type EniIp, isClusterId, isHsmId, type RegionName, type Sha256 } from '../../common/ids.js'
import { type Cluster, type Hsm, shortAddress } from '../cluster.js'
import type { Place } from '../discovery/ports.js'
import type { BackupRecord, ClusterBackup } from '../lineage/backup.js'
import { quoted, type RawRecord, recordsIn, textIn, timeIn } from './raw-answers.js'

/**
 * The record as this program knows it. States, modes and HSM types are open sets: whatever word comes is shown.
 * @throws {BadAnswer} an ID or an address that is missing or is none, a list that is none
 */
export const toCluster = (from: RawRecord, place: Place): Cluster => {
  const clusterId = idIn(from['ClusterId'], isClusterId, 'a cluster')
  return {
    clusterId,
    region: place.region,
    profile: place.profile,
    ...(place.roleArn !== undefined && { roleArn: place.roleArn }),
    state: textIn(from['State']) ?? 'UNKNOWN',
    hsmType: textIn(from['HsmType']) ?? 'unknown',
    hsmTypeRollbackExpiration: timeIn(from['HsmTypeRollbackExpiration']),
    mode: textIn(from['Mode']),
    sourceBackupId: bareBackupId(from['SourceBackupId']),
    ...certificateIn(from['Certificates']),
    hsms: recordsIn(from['Hsms'] ?? [], `HSMs of ${clusterId}`)
      .map((hsm) => toHsm(hsm, clusterId))
      .sort((a, b) => (a.hsmId < b.hsmId ? -1 : 1)),
  }
}

const toHsm = (from: RawRecord, clusterId: ClusterId): Hsm => {
  const hsmId = idIn(from['HsmId'], isHsmId, `an HSM of ${clusterId}`)
  return {
    hsmId,
    hsmType: textIn(from['HsmType']),
    eniIp: addressIn(from['EniIp'], isIPv4, hsmId),
    eniIpV6: addressIn(from['EniIpV6'], isIPv6, hsmId),
    availabilityZone: textIn(from['AvailabilityZone']),
    state: textIn(from['State']) ?? 'UNKNOWN',
  }
}

/** An ID becomes a file's name, an argument and the key of a lock, so that not every text will do. */
const idIn = <Id extends string>(value: unknown, isId: (text: string) => text is Id, what: string): Id => {
  if (typeof value === 'string' && isId(value)) return value
  if (value === undefined || value === null || value === '') throw new BadAnswer(`${what} has no ID`)
  throw new BadAnswer(`${what} has the ID ${quoted(value)}, which has not the form of one`)
}

/** One spelling for each address: they are compared as text from here on. */
const addressIn = (value: unknown, isAddress: (text: string) => boolean, hsmId: string): EniIp | null => {
  if (value === undefined || value === null || value === '') return null
  if (typeof value !== 'string' || !isAddress(value)) {
    throw new BadAnswer(`${hsmId} has the address ${quoted(value)}, which is none`)
  }
  return shortAddress(value) as EniIp
}

/** The API takes an ARN where it wants a backup, and might give one back. */
const bareBackupId = (value: unknown): string | null => textIn(textIn(value)?.split('backup/').at(-1))

/** SHA-256 over the parsed certificate, so that line breaks and blanks in the text do not matter. */
const certificateIn = (certificates: unknown): Pick<Cluster, 'certificate' | 'certificateFingerprint'> => {
  const pem = textIn((certificates as RawRecord | null | undefined)?.['ClusterCertificate'])
  if (pem === null) return { certificateFingerprint: null }
  try {
    const { fingerprint256 } = new X509Certificate(pem)
    return { certificateFingerprint: fingerprint256.replaceAll(':', '').toLowerCase() as Sha256, certificate: pem }
  } catch {
    return { certificateFingerprint: null }
  }
}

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
