import type { ReportedBackup } from '../aws/cloudhsm.js'
import type { Fleet, FleetCluster } from '../fleet/fleet.js'
import { deriveId } from '../fleet/ids.js'
import type { SimulatedHsm } from '../hsm/hsm.js'

/** What a new HSM starts with. Null means what the fleet file says about its cluster. */
export type HsmContents = Pick<SimulatedHsm, 'users' | 'keys'> | null

/** A backup with what it holds. */
export interface SimulatedBackup extends ReportedBackup {
  state: ReportedBackup['state']
  readonly cluster: FleetCluster
  readonly contents: HsmContents
}

/** The backups of all accounts and Regions. */
export class Backups {
  /** All backups, in the order in which they were made. */
  all: readonly SimulatedBackup[]
  #createdCount = 0

  constructor(fleet: Fleet) {
    this.all = fleet.clusters.flatMap((cluster) =>
      fleet.backups
        .filter(({ clusterId }) => clusterId === cluster.clusterId)
        .map((backup) => ({ ...backup, state: 'READY' as const, cluster, contents: null })),
    )
  }

  /**
   * Adds and returns a backup of a cluster, which is `READY` at once.
   * @param createdAt seconds since 1970
   */
  create(
    cluster: FleetCluster,
    contents: HsmContents,
    createdAt = Date.now() / 1000,
  ): SimulatedBackup {
    const { clusterId, region, account, hsmType, mode } = cluster
    return this.#add({
      clusterId,
      region,
      account,
      hsmType,
      mode,
      createdAt,
      copy: null,
      cluster,
      contents,
    })
  }

  /** Copies a backup to another Region, and returns the copy. */
  copy(source: SimulatedBackup, region: string): SimulatedBackup {
    const copiedAt = Math.max(source.createdAt, Date.now() / 1000)
    const copy = { region: source.region, backupId: source.backupId, copiedAt }
    return this.#add({ ...source, region, copy })
  }

  /** Finds the cluster's latest backup or, if it never had one, the one that it was created from. */
  findToRestore(cluster: FleetCluster): SimulatedBackup | undefined {
    const clusterBackups = this.all.filter(
      (backup) => backup.cluster === cluster && backup.copy === null,
    )
    const source = this.all.filter(({ backupId }) => backupId === cluster.sourceBackupId)
    // Assumed: a deleted backup isn't used.
    return (clusterBackups.length > 0 ? clusterBackups : source).findLast(
      ({ state }) => state === 'READY',
    )
  }

  #add(fields: Omit<SimulatedBackup, 'backupId' | 'sharedWith' | 'state'>): SimulatedBackup {
    const backupId = deriveId('backup', fields.clusterId, 'made', this.#createdCount)
    const backup: SimulatedBackup = { ...fields, backupId, sharedWith: [], state: 'READY' }
    this.#createdCount += 1
    this.all = [...this.all, backup]
    return backup
  }
}

/** Copies an HSM's users and keys, so that later changes don't reach them. */
export function copyContents({ users, keys }: SimulatedHsm): HsmContents {
  return {
    users: users.map((user) => ({ ...user })),
    keys: new Map(keys),
  }
}
