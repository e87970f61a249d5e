import { X509Certificate } from 'node:crypto'
import { isIPv4, isIPv6 } from 'node:net'
import type { Cluster as AwsCluster, Hsm as AwsHsm, Backup } from '@aws-sdk/client-cloudhsm-v2'
import { accountOf } from '../../aws/access.js'
import { ApiFailure } from '../../aws/failure.js'
import { tryOrNull } from '../../common/errors.js'
import {
  type ClusterId,
  type EniIp,
  isClusterId,
  isHsmId,
  type RegionName,
  type Sha256,
} from '../../common/ids.js'
import type { ResponseCause } from '../../common/problems/aws-failure.js'
import { truncate } from '../../common/text.js'
import { type Cluster, type Hsm, shortAddress, withoutDeleted } from '../cluster.js'
import type { Place } from '../discovery/ports.js'
import type { BackupRecord, ClusterBackup } from '../lineage/backup.js'

/** The failure for a response that the SDK can parse, but that lockstep can't use. */
const badResponse = (cause: ResponseCause): ApiFailure => new ApiFailure({ kind: 'failed', cause })

const badField = (field: string, ownerId: string | null, value: unknown): ApiFailure => {
  if (value === undefined) return badResponse({ reason: 'missing-field', field, ownerId })
  const quoted = truncate(JSON.stringify(value), 80)
  return badResponse({ reason: 'invalid-field', field, ownerId, value: quoted })
}

/**
 * Returns a list of the response. If a missing one counted as empty, a cluster or an HSM would seem
 * not to exist.
 * @throws {ApiFailure}
 */
export const requireList = <Item>(
  list: Item[] | undefined,
  field: string,
  ownerId: string | null = null,
): readonly Item[] => {
  if (Array.isArray(list) && list.every((item) => item !== null)) return list
  throw badField(field, ownerId, list)
}

/**
 * Accepts any state, mode and HSM type, since AWS adds new ones.
 * @throws {ApiFailure} an ID or address is invalid
 */
export const toCluster = (aws: AwsCluster, place: Place): Cluster => {
  const clusterId = idIn(aws.ClusterId, isClusterId, 'ClusterId', null)
  return {
    clusterId,
    region: place.region,
    profile: place.profile,
    ...(place.roleArn !== undefined && { roleArn: place.roleArn }),
    state: textIn(aws.State) ?? 'UNKNOWN',
    hsmType: textIn(aws.HsmType) ?? 'unknown',
    hsmTypeRollbackExpiration: timeIn(aws.HsmTypeRollbackExpiration),
    mode: textIn(aws.Mode),
    sourceBackupId: bareBackupId(aws.SourceBackupId),
    ...certificateIn(textIn(aws.Certificates?.ClusterCertificate)),
    ...(aws.SubnetMapping && { zones: Object.keys(aws.SubnetMapping).sort() }),
    // It's shown in advice.
    ...(aws.SecurityGroup &&
      /^sg-\w{1,32}$/.test(aws.SecurityGroup) && { securityGroup: aws.SecurityGroup }),
    ...nameTagIn(aws.TagList),
    ...(aws.NetworkType && { networkType: aws.NetworkType }),
    ...withoutDeleted(
      requireList(aws.Hsms ?? [], 'Hsms', clusterId)
        .map((hsm) => toHsm(hsm, clusterId))
        .sort((a, b) => (a.hsmId < b.hsmId ? -1 : 1)),
    ),
  }
}

/** The name may end up in commands, in paths and in the names of secrets. */
const nameTagIn = (tags: AwsCluster['TagList']): Pick<Cluster, 'nameTag'> => {
  if (!Array.isArray(tags)) return {}
  const nameTag = textIn(tags.find((tag) => tag?.Key === 'Name')?.Value) ?? ''
  return /^[a-z][\w-]{0,63}$/i.test(nameTag) ? { nameTag } : {}
}

const toHsm = (aws: AwsHsm, clusterId: ClusterId): Hsm => {
  const hsmId = idIn(aws.HsmId, isHsmId, 'HsmId', clusterId)
  return {
    hsmId,
    hsmType: textIn(aws.HsmType),
    eniIp: addressIn(aws.EniIp, isIPv4, 'EniIp', hsmId),
    eniIpV6: addressIn(aws.EniIpV6, isIPv6, 'EniIpV6', hsmId),
    availabilityZone: textIn(aws.AvailabilityZone),
    state: textIn(aws.State) ?? 'UNKNOWN',
  }
}

/** IDs are validated because they become file names, arguments and lock keys. */
const idIn = <Id extends string>(
  value: string | undefined,
  isId: (text: string) => text is Id,
  field: string,
  ownerId: string | null,
): Id => {
  if (typeof value === 'string' && isId(value)) return value
  throw badField(field, ownerId, value)
}

/** Addresses are normalized, because they are compared as text. */
const addressIn = (
  value: string | undefined,
  isAddress: (text: string) => boolean,
  field: string,
  hsmId: string,
): EniIp | null => {
  if (!value) return null
  if (!isAddress(value)) throw badField(field, hsmId, value)
  return shortAddress(value) as EniIp
}

/** The API accepts a backup's ARN, and might return one. */
const bareBackupId = (value: string | undefined): string | null =>
  textIn(textIn(value)?.split('backup/').at(-1))

/** Hashes the parsed certificate, so that whitespace doesn't matter. */
const certificateIn = (
  pem: string | null,
): Pick<Cluster, 'certificate' | 'certificateFingerprint'> => {
  const parsed = pem === null ? null : tryOrNull(() => new X509Certificate(pem))
  if (pem === null || parsed === null) return { certificateFingerprint: null }
  return {
    certificateFingerprint: parsed.fingerprint256.replaceAll(':', '').toLowerCase() as Sha256,
    certificate: pem,
  }
}

/** @throws {ApiFailure} the backup has no ID */
export const toBackupRecord = (aws: Backup, region: RegionName): BackupRecord => {
  const backupId = textIn(aws.BackupId)
  if (backupId === null) throw badField('BackupId', null, aws.BackupId)
  return {
    backupId,
    region,
    // No other field names an account. A journal accepts only twelve digits.
    account: accountOf(textIn(aws.BackupArn))?.match(/^\d{12}$/)?.[0] ?? null,
    clusterId: textIn(aws.ClusterId),
    sourceRegion: textIn(aws.SourceRegion),
    sourceBackup: textIn(aws.SourceBackup),
    sourceCluster: textIn(aws.SourceCluster),
  }
}

/** Like `toBackupRecord`, with the backup's state and time. */
export const toClusterBackup = (aws: Backup, region: RegionName): ClusterBackup => ({
  ...toBackupRecord(aws, region),
  state: textIn(aws.BackupState) ?? 'UNKNOWN',
  createdAt: timeIn(aws.CreateTimestamp),
})

/** `toJSON` returns null for an invalid date, where `toISOString` would throw. */
const timeIn = (time: Date | undefined): string | null => time?.toJSON() ?? null

/** The SDK passes on a value of the wrong type. */
const textIn = (value: string | undefined): string | null =>
  typeof value === 'string' && value !== '' ? value : null
