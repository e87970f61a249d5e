import { X509Certificate } from 'node:crypto'
import { isIPv4, isIPv6 } from 'node:net'
import { tryOrNull } from '../../common/errors.js'
import {
  type ClusterId,
  type EniIp,
  isClusterId,
  isHsmId,
  type RegionName,
  type Sha256,
} from '../../common/ids.js'
import { type Cluster, type Hsm, shortAddress } from '../cluster.js'
import type { Place } from '../discovery/ports.js'
import type { BackupRecord, ClusterBackup } from '../lineage/backup.js'
import {
  badResponse,
  isMissing,
  quoted,
  type RawRecord,
  recordsIn,
  textIn,
} from './raw-response.js'

/**
 * Accepts any state, mode and HSM type, since AWS adds new ones.
 * @throws {ApiFailure} an ID or address is invalid
 */
export const toCluster = (raw: RawRecord, place: Place): Cluster => {
  const clusterId = idIn(raw['ClusterId'], isClusterId, 'a cluster')
  return {
    clusterId,
    region: place.region,
    profile: place.profile,
    ...(place.roleArn !== undefined && { roleArn: place.roleArn }),
    state: textIn(raw['State']) ?? 'UNKNOWN',
    hsmType: textIn(raw['HsmType']) ?? 'unknown',
    hsmTypeRollbackExpiration: timeIn(raw['HsmTypeRollbackExpiration']),
    mode: textIn(raw['Mode']),
    sourceBackupId: bareBackupId(raw['SourceBackupId']),
    ...certificateIn(raw['Certificates']),
    hsms: recordsIn(raw['Hsms'] ?? [], `HSMs of ${clusterId}`)
      .map((hsm) => toHsm(hsm, clusterId))
      .sort((a, b) => (a.hsmId < b.hsmId ? -1 : 1)),
  }
}

const toHsm = (raw: RawRecord, clusterId: ClusterId): Hsm => {
  const hsmId = idIn(raw['HsmId'], isHsmId, `an HSM of ${clusterId}`)
  return {
    hsmId,
    hsmType: textIn(raw['HsmType']),
    eniIp: addressIn(raw['EniIp'], isIPv4, hsmId),
    eniIpV6: addressIn(raw['EniIpV6'], isIPv6, hsmId),
    availabilityZone: textIn(raw['AvailabilityZone']),
    state: textIn(raw['State']) ?? 'UNKNOWN',
  }
}

/** IDs are validated because they become file names, arguments and lock keys. */
const idIn = <Id extends string>(
  value: unknown,
  isId: (text: string) => text is Id,
  what: string,
): Id => {
  if (typeof value === 'string' && isId(value)) return value
  if (isMissing(value)) throw badResponse(`${what} has no ID`)
  throw badResponse(`${what} has the invalid ID ${quoted(value)}`)
}

/** Addresses are normalized, because they are compared as text. */
const addressIn = (
  value: unknown,
  isAddress: (text: string) => boolean,
  hsmId: string,
): EniIp | null => {
  if (isMissing(value)) return null
  if (typeof value !== 'string' || !isAddress(value)) {
    throw badResponse(`${hsmId} has the invalid address ${quoted(value)}`)
  }
  return shortAddress(value) as EniIp
}

/** The API accepts a backup's ARN, and might return one. */
const bareBackupId = (value: unknown): string | null =>
  textIn(textIn(value)?.split('backup/').at(-1))

/** Hashes the parsed certificate, so that whitespace doesn't matter. */
const certificateIn = (
  certificates: unknown,
): Pick<Cluster, 'certificate' | 'certificateFingerprint'> => {
  const pem = textIn((certificates as RawRecord | null | undefined)?.['ClusterCertificate'])
  const parsed = pem === null ? null : tryOrNull(() => new X509Certificate(pem))
  if (pem === null || parsed === null) return { certificateFingerprint: null }
  return {
    certificateFingerprint: parsed.fingerprint256.replaceAll(':', '').toLowerCase() as Sha256,
    certificate: pem,
  }
}

export const toBackupRecord = (raw: RawRecord, region: RegionName): BackupRecord => {
  const backupId = textIn(raw['BackupId'])
  if (backupId === null) throw badResponse('a backup has no ID')
  return {
    backupId,
    region,
    // No other field names an account.
    account: textIn(textIn(raw['BackupArn'])?.split(':')[4]),
    clusterId: textIn(raw['ClusterId']),
    sourceRegion: textIn(raw['SourceRegion']),
    sourceBackup: textIn(raw['SourceBackup']),
    sourceCluster: textIn(raw['SourceCluster']),
  }
}

export const toClusterBackup = (
  raw: RawRecord,
  { region, profile, roleArn }: Place,
): ClusterBackup => ({
  ...toBackupRecord(raw, region),
  profile,
  roleArn: roleArn ?? null,
  state: textIn(raw['BackupState']) ?? 'UNKNOWN',
  createdAt: timeIn(raw['CreateTimestamp']),
})

/** AWS sends seconds since 1970, and its emulators ISO 8601. Anything else is shown as it came. */
const timeIn = (value: unknown): string | null => {
  if (isMissing(value)) return null
  const time = new Date(typeof value === 'number' ? value * 1000 : String(value))
  return Number.isNaN(time.getTime()) ? quoted(value) : time.toISOString()
}
