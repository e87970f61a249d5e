import type { ClusterBackup } from '../clusters/lineage/backup.js'
import { backedUpIn, backupLookup } from '../clusters/lineage/backup.js'
import { type Discovery, familyOf } from '../clusters/lineage/family.js'
import { originOf } from '../clusters/lineage/origin.js'
import type { ClusterId } from '../common/ids.js'
import { shellWord } from '../common/text.js'
import { hasSkipped, isCompleted, rotationsOf } from '../rotation/history.js'
import type { RotationState } from '../rotation/state.js'
import { summarize } from '../rotation/summary.js'

/** One backup in the JSON of `clusters backups`. */
export interface ListedBackup extends Pick<ClusterBackup, 'backupId' | 'region' | 'account' | 'state' | 'createdAt'> {
  /** The cluster that was backed up. */
  readonly clusterId: string
  /** `old` is any password from before the rotation. */
  readonly password: 'old' | 'unknown' | 'new'
  /** Set if it has the old password, and its Region has a backup of the same cluster with the new one. */
  readonly deleteCommand: string | null
}

/** AWS's clock isn't the journal's, and AWS doesn't say at which moment of a backup it reads the users. */
const MARGIN_MS = 15 * 60_000

/**
 * The backups of a completed rotation's clusters and their relatives, by Region and oldest first.
 * @param discovery with every backup
 * @param later the rotations after it, oldest first
 */
export const listBackups = (
  discovery: Discovery,
  rotation: RotationState,
  later: readonly RotationState[],
): readonly ListedBackup[] => {
  const clusterIds = rotation.record.clusters.map(({ clusterId }) => clusterId)
  const periods = new Map(clusterIds.map((clusterId) => [clusterId as string, newPeriod(clusterId, rotation, later)]))
  const relatives = relativesOf(discovery, clusterIds)
  const passwordOf = (clusterId: string, createdAt: string | null): ListedBackup['password'] => {
    if (createdAt === null) return 'unknown'
    const [earliest, latest] = [Date.parse(createdAt) - MARGIN_MS, Date.parse(createdAt) + MARGIN_MS]
    // Not the first write in this journal: another machine may have written before it.
    if (latest < Date.parse(rotation.record.startedAt)) return 'old'
    const period = periods.get(clusterId)
    return period && period.from < earliest && latest < period.until ? 'new' : 'unknown'
  }

  const backups = (discovery.everyBackup ?? []).flatMap((backup) => {
    const clusterId = backedUpIn(backup)
    if (clusterId === null || !relatives.has(clusterId) || backup.state === 'DELETED') return []
    return [{ ...backup, clusterId, password: passwordOf(clusterId, backup.createdAt) }]
  })
  const ready = backups.filter(({ state }) => state === 'READY')
  const placeOf = ({ region, account, clusterId }: ClusterBackup) => `${region} ${account} ${clusterId}`
  const replaced = new Set(ready.filter(({ password }) => password === 'new').map(placeOf))
  return backups
    .sort((first, second) => `${first.region} ${first.createdAt}`.localeCompare(`${second.region} ${second.createdAt}`))
    .map((backup) => {
      const { backupId, region, account, clusterId, state, createdAt, password } = backup
      const isSpare = password === 'old' && state === 'READY' && replaced.has(placeOf(backup))
      const deleteCommand = isSpare ? deleteCommandOf(backup) : null
      return { backupId, region, account, clusterId, state, createdAt, password, deleteCommand }
    })
}

/** When a whole cluster is known to have had the new password, in milliseconds since 1970. */
const newPeriod = (clusterId: ClusterId, rotation: RotationState, later: readonly RotationState[]) => {
  const { users } = rotation.record
  const following = rotationsOf(later, { clusterIds: [clusterId], users })
  // The next rotation may restore the old password.
  const next = following.find(({ record, finished }) => !record.repeat && finished?.outcome !== 'rolled-back')
  const catchUps = following.filter(({ record }) => record.repeat && users.every((user) => record.users.includes(user)))
  const verifier = [rotation, ...catchUps].find((state) => isCompleted(state) && !hasSkipped(state, clusterId))
  if (!verifier?.finished) return null
  const rows = summarize(verifier).hsmUsers.filter((row) => row.clusterId === clusterId)
  const { at: finishedAt } = verifier.finished
  const times = rows.map(({ state, verifiedAt }) => (state === 'new' && verifiedAt) || finishedAt).sort()
  return {
    from: Date.parse(times.at(-1) ?? finishedAt),
    until: next === undefined ? Number.POSITIVE_INFINITY : Date.parse(next.record.startedAt),
  }
}

/** The clones of these clusters, and the clusters that they were created from, which may be deleted. */
const relativesOf = (discovery: Discovery, clusterIds: readonly ClusterId[]): ReadonlySet<string> => {
  const clones = new Set(clusterIds.flatMap((id) => [id, ...(familyOf(discovery, id)?.clusterIds ?? [])]))
  const lookup = backupLookup(discovery.backups)
  const parents = discovery.clusters.flatMap((cluster) => {
    const origin = clones.has(cluster.clusterId) ? originOf(cluster, lookup) : null
    return origin?.kind === 'backup' && origin.parentId !== null ? [origin.parentId] : []
  })
  return new Set([...clones, ...parents])
}

const deleteCommandOf = ({ backupId, region, account, profile, roleArn }: ClusterBackup): string =>
  [
    `aws cloudhsmv2 delete-backup --region ${shellWord(region)} --backup-id ${shellWord(backupId)}`,
    profile === null ? '' : ` --profile ${shellWord(profile)}`,
    // The AWS CLI has no flag that assumes a role.
    roleArn === null ? '' : `   # in account ${account}`,
  ].join('')
