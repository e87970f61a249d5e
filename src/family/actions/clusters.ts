import type { ClientConfig } from '../../client-config/config-file.js'
import {
  type GeneratedConfig,
  generateConfig as mergeConfig,
} from '../../client-config/merged-config.js'
import { type CloneVerdict, judgeClones, otherClones } from '../../clusters/clone-verdict.js'
import type { Cluster } from '../../clusters/cluster.js'
import { type Discovery, findCluster } from '../../clusters/discovery/discovery.js'
import { listBackups as compareBackups, type ListedBackup } from '../../clusters/old-backups.js'
import { LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { RotationId } from '../../common/ids.js'
import {
  madeNewPassword,
  matchesFilter,
  passwordChangeOf,
  readRotations,
} from '../../rotation/history/history.js'
import { clustersOf, filterOf, requireClusters } from '../members.js'
import type { Context, Services } from '../services/services.js'
import { DEFAULTS } from '../settings.js'

/** Lists the clusters of every Region that the settings search, and groups the clones. */
export const discover = ({ settings, services }: Context<Services>): Promise<Discovery> =>
  services.discover(clustersOf(settings))

/** Whether a family's clusters are clones. */
export interface CloneCheck {
  readonly discovery: Discovery
  /** The source is first. */
  readonly clusters: readonly Cluster[]
  readonly verdict: CloneVerdict
  /** The clones that the family doesn't list. */
  readonly otherClones: readonly Cluster[]
}

/** Says whether the family's clusters are clones, and why. */
export const verifyClones = async ({
  settings,
  services,
}: Context<Services>): Promise<CloneCheck> => {
  const refs = requireClusters(settings)
  if (refs.length < 2) {
    throw new LockstepError({ code: 'TOO_FEW_CLUSTERS', clusterId: refs[0]?.clusterId ?? '' })
  }
  const discovery = await services.discover(refs)
  const clusters = refs.map((ref) => findCluster(discovery, ref))
  const verdict = judgeClones(discovery, clusters)
  return { discovery, clusters, verdict, otherClones: otherClones(discovery, clusters) }
}

/** A family's backups, compared with one rotation of these users. */
export interface BackupList {
  readonly rotationId: RotationId
  readonly users: readonly UserKey[]
  readonly discovery: Discovery
  readonly backups: readonly ListedBackup[]
}

/**
 * Compares the family's backups with a rotation that completed on this host.
 * @param rotationId by default, the last one that made a new password
 */
export const listBackups = async (
  { settings, services, notify }: Context<Services>,
  rotationId?: RotationId,
): Promise<BackupList> => {
  const filter = filterOf(settings, rotationId)
  const all = await readRotations(services.journals, notify)
  const rotation = all.findLast((one) => madeNewPassword(one) && matchesFilter(filter, one.record))
  if (rotation === undefined) {
    throw new LockstepError({ code: 'NO_COMPLETED_ROTATION', rotationId: filter.rotationId })
  }
  // A journal is no source of settings: it chooses no profile, and with a family no cluster.
  const { record } = rotation
  const recorded = record.clusters.map(({ clusterId, region }) => ({ clusterId, region }))
  const refs = settings.source === undefined ? recorded : clustersOf(settings)
  const clusters = record.clusters.filter((known) =>
    refs.some((ref) => ref.clusterId === known.clusterId),
  )
  const later = all.slice(all.indexOf(rotation) + 1)
  const change = passwordChangeOf({ ...rotation, record: { ...record, clusters } }, later)

  const discovery = await services.discover(refs, true)
  const backups = compareBackups(discovery, change)
  return { rotationId: record.rotationId, users: record.users, discovery, backups }
}

/** What a merged client config starts from. */
export interface ConfigOptions {
  /** Its settings are kept, and its HSMs are updated. */
  readonly existing?: ClientConfig | null | undefined
  /** Leaves out HSMs that aren't ACTIVE, instead of refusing. */
  readonly skipInactive?: boolean | undefined
  /** Lets CloudHSM CLI use the keys of a cluster that has only one HSM. */
  readonly allowOneHsm?: boolean | undefined
}

/** The client config of all clones, and the search that it's made from. */
export interface MergedConfig extends GeneratedConfig {
  readonly discovery: Discovery
}

/** Builds the client config that lists the HSMs of all clones. It writes nothing. */
export const generateConfig = async (
  { settings, services }: Context<Services>,
  { existing = null, skipInactive = false, allowOneHsm }: ConfigOptions,
): Promise<MergedConfig> => {
  const named = requireClusters(settings)
  const discovery = await services.discover(named)
  const utility = settings.utility ?? DEFAULTS.utility
  const request = { named, existing, utility, skipInactive, allowOneHsm }
  return { ...mergeConfig(discovery, request), discovery }
}
