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
import { type Aws, type AwsScope, sanitizeAwsName, scopeKey } from './aws.js'
import { loadCloudHsmSdk } from './cloudhsm-sdk.js'
import { awsError, timeoutSignal } from './errors.js'

/** A backup as `DescribeBackups` reports it. */
export interface Backup {
  readonly backupId: string
  /** The backup's ARN. Null if AWS sends none, or an invalid one. */
  readonly arn: string | null
  readonly region: RegionName
  /** Whether another account owns the backup, and shares it with this account. */
  readonly isShared: boolean
  /** The owner's account, from the backup's ARN. Null if AWS sends no ARN. */
  readonly account: string | null
  /** The cluster that was backed up. For a copy, the cluster of the original backup. */
  readonly clusterId: string | null
  /** The Region that the backup was copied from. Null unless it's a copy. */
  readonly sourceRegion: string | null
  /** The backup's state. A cluster can be created only from a backup that is `READY`. */
  readonly state: string
  /** When the backup was made, in UTC and ISO 8601. A copy has the time of its original. */
  readonly createdAt: string | null
  /** The HSM type. It's needed to create a cluster from the backup, and so is `mode`. */
  readonly hsmType?: string | undefined
  readonly mode?: string | undefined
}

/**
 * Parsed certificates, by PEM. Parsing is slow, and the same certificates recur, because each
 * family's listing includes the clusters of all other families.
 */
const certificateCache = new Map<string, ReturnType<typeof parseCertificate>>()

/**
 * Lists a Region's clusters, without those that AWS has deleted or is deleting.
 * @param limitMs a time limit for the whole listing, to give up sooner than the SDK's retries would
 * @throws {LockstepError} one of the `AWS_` codes, or `INTERRUPTED`
 */
export async function describeClusters(
  aws: Aws,
  scope: AwsScope,
  limitMs?: number,
): Promise<readonly Cluster[]> {
  const { paginateDescribeClusters } = await loadCloudHsmSdk()
  try {
    const client = await aws.cloudHsm(scope)
    // The limit includes the wait for another family's listing.
    const abortSignal = limitMs === undefined ? undefined : timeoutSignal(limitMs)
    return await aws.listingCache.get('clusters', scopeKey(scope), async () => {
      const clusters: Cluster[] = []
      for await (const page of paginateDescribeClusters({ client }, {}, { abortSignal })) {
        // If a missing list counted as empty, clusters would seem to be deleted.
        if (page.Clusters === undefined) throw new Error('The response has no list of clusters.')
        clusters.push(...page.Clusters.map((cluster) => toCluster(cluster, scope)))
      }
      return clusters.filter((cluster) => !isDeleted(cluster))
    })
  } catch (error) {
    throw awsError(error, 'DescribeClusters', scope)
  }
}

/**
 * Lists a Region's backups: the account's own, and those that other accounts share with it. There
 * is no overall time limit, only one per page, because years of daily backups fill many pages.
 * @throws {LockstepError} one of the `AWS_` codes, or `INTERRUPTED`
 */
export async function describeBackups(aws: Aws, scope: AwsScope): Promise<readonly Backup[]> {
  const { paginateDescribeBackups } = await loadCloudHsmSdk()
  try {
    return await aws.listingCache.get('backups', scopeKey(scope), async () => {
      const client = await aws.cloudHsm(scope)
      const backups: Backup[] = []
      for (const isShared of [false, true]) {
        const request = isShared ? { Shared: true } : {}
        for await (const { Backups = [] } of paginateDescribeBackups({ client }, request))
          backups.push(...Backups.map((awsBackup) => toBackup(awsBackup, scope.region, isShared)))
      }
      return distinctBy(backups, ({ backupId }) => backupId)
    })
  } catch (error) {
    throw awsError(error, 'DescribeBackups', scope)
  }
}

/** The maximum length of a `StateMessage`, according to AWS's API reference. */
const MAX_STATE_MESSAGE_LENGTH = 300

/**
 * Converts a cluster from `DescribeClusters` into a `Cluster`. Accepts any state, mode and HSM
 * type, since AWS adds new ones.
 */
function toCluster(awsCluster: AwsCluster, scope: AwsScope): Cluster {
  const hsms = (awsCluster.Hsms ?? []).map(toHsm).sort((a, b) => (a.hsmId < b.hsmId ? -1 : 1))
  const pem = awsCluster.Certificates?.ClusterCertificate ?? ''
  const leavingHsms = hsms.filter(({ state }) => state === 'DELETE_IN_PROGRESS')
  const name = awsCluster.TagList?.find(({ Key }) => Key === 'Name')?.Value ?? ''
  return {
    clusterId: requireValid(awsCluster.ClusterId, isClusterId, 'ClusterId'),
    region: scope.region,
    profile: scope.profile ?? null,
    ...(scope.roleArn && { roleArn: scope.roleArn }),
    ...toResourceState(awsCluster),
    hsmType: sanitizeAwsName(awsCluster.HsmType) ?? 'unknown',
    hsmTypeRollbackExpiration: awsCluster.HsmTypeRollbackExpiration?.toJSON() ?? null,
    mode: sanitizeAwsName(awsCluster.Mode) ?? null,
    // The API accepts a backup's ARN, and might return one.
    sourceBackupId: sanitizeAwsName(awsCluster.SourceBackupId?.split('backup/').at(-1)) || null,
    ...(awsCluster.CreateTimestamp && { createdAt: awsCluster.CreateTimestamp.toJSON() }),
    ...getOrCreate(certificateCache, pem, () => parseCertificate(pem)),
    ...(awsCluster.SubnetMapping && {
      zones: Object.keys(awsCluster.SubnetMapping).map(sanitizeAwsName).sort(),
    }),
    ...(awsCluster.SecurityGroup && { securityGroup: sanitizeAwsName(awsCluster.SecurityGroup) }),
    ...(/^[a-z][\w-]{0,63}$/i.test(name) && { nameTag: name }),
    hsms: hsms.filter((hsm) => !isDeleted(hsm)),
    ...(leavingHsms.length > 0 && {
      leavingHsmIds: leavingHsms.map(({ hsmId }) => hsmId),
      leavingAddresses: leavingHsms.flatMap(({ eniIp }) => eniIp ?? []),
    }),
  }
}

/**
 * Tells whether a cluster or an HSM is deleted. One that is being deleted counts too, because it
 * can't come back.
 */
function isDeleted({ state }: Cluster | Hsm): boolean {
  return state === 'DELETED' || state === 'DELETE_IN_PROGRESS'
}

function toHsm(awsHsm: AwsHsm): Hsm {
  return {
    hsmId: requireValid(awsHsm.HsmId, isHsmId, 'HsmId'),
    hsmType: sanitizeAwsName(awsHsm.HsmType) ?? null,
    eniIp: parseAddress(awsHsm.EniIp),
    eniIpV6: parseAddress(awsHsm.EniIpV6),
    availabilityZone: sanitizeAwsName(awsHsm.AvailabilityZone) ?? null,
    ...toResourceState(awsHsm),
  }
}

function toResourceState({
  State,
  StateMessage,
}: AwsCluster | AwsHsm): Pick<Hsm, 'state' | 'stateMessage'> {
  const state = sanitizeAwsName(State) ?? 'UNKNOWN'
  if (state === 'ACTIVE' || !StateMessage) return { state }
  return { state, stateMessage: sanitizeUntrusted(StateMessage, MAX_STATE_MESSAGE_LENGTH) }
}

/** The form of a backup's ARN. It's checked because the ARN goes into a command to paste. */
const BACKUP_ARN = /^arn:[\w-]+:cloudhsm:[\w-]+:\d{12}:backup\/[\w-]+$/

function toBackup(awsBackup: AwsBackup, region: RegionName, isShared: boolean): Backup {
  return {
    backupId: sanitizeAwsName(awsBackup.BackupId) ?? '',
    arn: awsBackup.BackupArn?.match(BACKUP_ARN)?.[0] ?? null,
    region,
    isShared,
    account: accountOf(awsBackup.BackupArn),
    // A copy may name the cluster in either field.
    clusterId:
      sanitizeAwsName(awsBackup.SourceCluster) || sanitizeAwsName(awsBackup.ClusterId) || null,
    sourceRegion: sanitizeAwsName(awsBackup.SourceRegion) || null,
    state: sanitizeAwsName(awsBackup.BackupState) ?? 'UNKNOWN',
    createdAt: awsBackup.CreateTimestamp?.toJSON() ?? null,
    hsmType: sanitizeAwsName(awsBackup.HsmType),
    mode: sanitizeAwsName(awsBackup.Mode),
  }
}

/**
 * Returns a certificate with its fingerprint, which is computed from the DER bytes so that
 * whitespace in the PEM doesn't matter. The fingerprint is null if the certificate is missing or
 * unreadable.
 */
function parseCertificate(pem: string): Pick<Cluster, 'certificate' | 'certificateFingerprint'> {
  const parsed = pem === '' ? null : tryOrNull(() => new X509Certificate(pem))
  if (parsed === null) return { certificateFingerprint: null }
  return { certificateFingerprint: sha256Hex(parsed.raw), certificate: pem }
}

/** Validates an address and normalizes its spelling, because addresses are compared as text. */
function parseAddress(text: string | undefined): EniIp | null {
  if (!text) return null
  return requireValid(normalizeAddress(text), (ip): ip is EniIp => isIP(ip) !== 0, 'address')
}

/** Validates an ID or address from AWS, because it will be used in command arguments and files. */
function requireValid<Valid extends string>(
  text: string | undefined,
  isValid: (text: string) => text is Valid,
  field: string,
): Valid {
  if (text !== undefined && isValid(text)) return text
  throw new Error(`The response has an invalid ${field}: ${text}`)
}
