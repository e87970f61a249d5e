import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import type {
  Backup as AwsBackup,
  Cluster as AwsCluster,
  Hsm as AwsHsm,
} from '@aws-sdk/client-cloudhsm-v2'
import { distinctBy, getOrCreate } from '../core/collections.js'
import { type EniIp, isClusterId, isHsmId, type RegionName } from '../core/ids.js'
import { type Cluster, type Hsm, normalizeAddress } from '../core/model/cluster.js'
import { sha256Hex } from '../core/sha256.js'
import { sanitizeUntrusted } from '../core/text/printable.js'
import { tryOrNull } from '../core/try-or-null.js'
import { accountOf } from './arn.js'
import { type Aws, type AwsScope, sanitizeAwsName } from './aws.js'
import { awsError, timeoutSignal } from './errors.js'

/** A backup as `DescribeBackups` reports it. */
export interface Backup {
  readonly backupId: string
  readonly region: RegionName
  /** Whether another account owns the backup, and shares it with this account. */
  readonly isShared: boolean
  /** The owner's account, from the backup's ARN. Null if AWS sends no ARN. */
  readonly account: string | null
  /** The cluster that was backed up. For a copy, the cluster of the original backup. */
  readonly clusterId: string | null
  /** The Region that the backup was copied from. Null unless it's a copy. */
  readonly sourceRegion: string | null
  /** A cluster can be created only from a backup that is `READY`. */
  readonly state: string
  /** UTC, ISO 8601. A copy has the time of its original. */
  readonly createdAt: string | null
  /** `hsmType` and `mode` are needed to create a cluster from the backup. */
  readonly hsmType?: string | undefined
  readonly mode?: string | undefined
}

/**
 * Parsed certificates, by PEM. Parsing is slow, and the same certificates recur, because each
 * family's listing includes the clusters of all other families.
 */
const certificates = new Map<string, ReturnType<typeof readCertificate>>()

/**
 * Lists a Region's clusters, without those that AWS has deleted or is deleting.
 * @param limitMs a time limit for the whole listing, to give up sooner than the SDK's retries would
 * @throws {LockstepError} one of the `AWS_` codes, or `INTERRUPTED`
 */
export async function describeClusters(
  aws: Aws,
  scope: AwsScope,
  limitMs?: number,
): Promise<Cluster[]> {
  const { paginateDescribeClusters } = await import('@aws-sdk/client-cloudhsm-v2')
  try {
    const client = await aws.cloudHsm(scope)
    const abortSignal = limitMs === undefined ? undefined : timeoutSignal(limitMs)
    const clusters: Cluster[] = []
    for await (const page of paginateDescribeClusters({ client }, {}, { abortSignal })) {
      // If a missing list counted as empty, clusters would seem to be deleted.
      if (page.Clusters === undefined) throw new Error('The response has no list of clusters.')
      clusters.push(...page.Clusters.map((cluster) => toCluster(cluster, scope)))
    }
    return clusters.filter((cluster) => !isDeleted(cluster))
  } catch (error) {
    throw awsError(error, 'DescribeClusters', scope)
  }
}

/**
 * Lists a Region's backups: the account's own, and those that other accounts share with it. There
 * is no overall time limit, only one per page, because years of daily backups fill many pages.
 * @throws {LockstepError} one of the `AWS_` codes, or `INTERRUPTED`
 */
export async function describeBackups(aws: Aws, scope: AwsScope): Promise<Backup[]> {
  const { paginateDescribeBackups } = await import('@aws-sdk/client-cloudhsm-v2')
  try {
    const client = await aws.cloudHsm(scope)
    const backups: Backup[] = []
    for (const isShared of [false, true]) {
      const request = isShared ? { Shared: true } : {}
      for await (const { Backups = [] } of paginateDescribeBackups({ client }, request))
        backups.push(...Backups.map((listed) => toBackup(listed, scope.region, isShared)))
    }
    return distinctBy(backups, ({ backupId }) => backupId)
  } catch (error) {
    throw awsError(error, 'DescribeBackups', scope)
  }
}

/** The limit in AWS's API reference. */
const MAX_STATE_MESSAGE_LENGTH = 300

/** Converts AWS's description. Accepts any state, mode and HSM type, since AWS adds new ones. */
function toCluster(listed: AwsCluster, scope: AwsScope): Cluster {
  const hsms = (listed.Hsms ?? []).map(toHsm).sort((a, b) => (a.hsmId < b.hsmId ? -1 : 1))
  const pem = listed.Certificates?.ClusterCertificate ?? ''
  const leaving = hsms.filter(({ state }) => state === 'DELETE_IN_PROGRESS')
  const name = listed.TagList?.find(({ Key }) => Key === 'Name')?.Value ?? ''
  return {
    clusterId: requireForm(listed.ClusterId, isClusterId, 'ClusterId'),
    region: scope.region,
    profile: scope.profile ?? null,
    ...(scope.roleArn && { roleArn: scope.roleArn }),
    ...readResourceState(listed),
    hsmType: sanitizeAwsName(listed.HsmType) ?? 'unknown',
    hsmTypeRollbackExpiration: listed.HsmTypeRollbackExpiration?.toJSON() ?? null,
    mode: sanitizeAwsName(listed.Mode) ?? null,
    // The API accepts a backup's ARN, and might return one.
    sourceBackupId: sanitizeAwsName(listed.SourceBackupId?.split('backup/').at(-1)) || null,
    ...getOrCreate(certificates, pem, () => readCertificate(pem)),
    ...(listed.SubnetMapping && {
      zones: Object.keys(listed.SubnetMapping).map(sanitizeAwsName).sort(),
    }),
    ...(listed.SecurityGroup && { securityGroup: sanitizeAwsName(listed.SecurityGroup) }),
    ...(/^[a-z][\w-]{0,63}$/i.test(name) && { nameTag: name }),
    hsms: hsms.filter((hsm) => !isDeleted(hsm)),
    ...(leaving.length > 0 && { leavingHsmIds: leaving.map(({ hsmId }) => hsmId) }),
  }
}

/** A cluster or an HSM that is being deleted counts too, because it can't come back. */
function isDeleted({ state }: Cluster | Hsm): boolean {
  return state === 'DELETED' || state === 'DELETE_IN_PROGRESS'
}

function toHsm(listed: AwsHsm): Hsm {
  return {
    hsmId: requireForm(listed.HsmId, isHsmId, 'HsmId'),
    hsmType: sanitizeAwsName(listed.HsmType) ?? null,
    eniIp: readAddress(listed.EniIp),
    eniIpV6: readAddress(listed.EniIpV6),
    availabilityZone: sanitizeAwsName(listed.AvailabilityZone) ?? null,
    ...readResourceState(listed),
  }
}

function readResourceState({
  State,
  StateMessage,
}: AwsCluster | AwsHsm): Pick<Hsm, 'state' | 'stateMessage'> {
  const state = sanitizeAwsName(State) ?? 'UNKNOWN'
  if (state === 'ACTIVE' || !StateMessage) return { state }
  return { state, stateMessage: sanitizeUntrusted(StateMessage, MAX_STATE_MESSAGE_LENGTH) }
}

function toBackup(listed: AwsBackup, region: RegionName, isShared: boolean): Backup {
  return {
    backupId: sanitizeAwsName(listed.BackupId) ?? '',
    region,
    isShared,
    account: accountOf(listed.BackupArn),
    // A copy may name the cluster in either field.
    clusterId: sanitizeAwsName(listed.SourceCluster) || sanitizeAwsName(listed.ClusterId) || null,
    sourceRegion: sanitizeAwsName(listed.SourceRegion) || null,
    state: sanitizeAwsName(listed.BackupState) ?? 'UNKNOWN',
    createdAt: listed.CreateTimestamp?.toJSON() ?? null,
    hsmType: sanitizeAwsName(listed.HsmType),
    mode: sanitizeAwsName(listed.Mode),
  }
}

/**
 * Computes the fingerprint from the DER bytes, so that whitespace in the PEM doesn't matter. The
 * fingerprint is null if the certificate is missing or unreadable.
 */
function readCertificate(pem: string): Pick<Cluster, 'certificate' | 'certificateFingerprint'> {
  const parsed = pem === '' ? null : tryOrNull(() => new X509Certificate(pem))
  if (parsed === null) return { certificateFingerprint: null }
  return { certificateFingerprint: sha256Hex(parsed.raw), certificate: pem }
}

/** Validates an address and normalizes its spelling, because addresses are compared as text. */
function readAddress(text: string | undefined): EniIp | null {
  if (!text) return null
  return requireForm(normalizeAddress(text), (ip): ip is EniIp => isIP(ip) !== 0, 'address')
}

/** Validates an ID or address from AWS, because it will be used in command arguments and files. */
function requireForm<Valid extends string>(
  text: string | undefined,
  isValid: (text: string) => text is Valid,
  field: string,
): Valid {
  if (text !== undefined && isValid(text)) return text
  throw new Error(`The response has an invalid ${field}: ${text}`)
}
