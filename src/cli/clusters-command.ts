import { Flags } from '@oclif/core'
import { LockstepError } from '../core/errors/errors.js'
import type { ClusterRef } from '../core/model/cluster.js'
import type { ClusterSelector } from '../discovery/choose-clusters.js'
import type { FamilyContext, OpenFamilyOptions } from '../family/context/family.js'
import { hasSettingsFile, SETTINGS_FILE } from '../family/settings/settings-file.js'
import { FamilyCommand } from './family-command.js'
import { clusterFlag, regionFlag } from './flags.js'

/** The flags that choose clusters directly, without lockstep.yaml. */
export const clusterFlags = {
  cluster: clusterFlag({
    summary: 'Use this cluster and its clones. Repeat it to use exactly the clusters that you name',
    multiple: true,
  }),
  profile: Flags.string({
    summary: 'Sign in with this AWS profile; repeat it to search several accounts',
    helpValue: 'NAME',
    multiple: true,
    multipleNonGreedy: true,
  }),
}

/** The `--region` of the commands that search for clusters. */
export const searchRegionFlag = regionFlag({
  summary: 'Search only this Region; by default all that are enabled',
  multiple: true,
  delimiter: ',',
})

/** The values of `clusterFlags` and `--file`. */
export interface ClusterFlags {
  readonly cluster: readonly ClusterRef[] | undefined
  readonly profile: readonly string[] | undefined
  readonly file: string | undefined
}

/** The base class of commands that take either a family or clusters chosen by `clusterFlags`. */
export abstract class ClustersCommand extends FamilyCommand {
  /**
   * Opens the family. If `--cluster` or several profiles are given, or there is no lockstep.yaml to
   * use, it returns what is needed to find the clusters in AWS instead.
   * @throws {LockstepError} `USAGE` if those flags are combined with a family's name or `--file`
   */
  protected async openClusters(
    name: string | undefined,
    { cluster, profile, file }: ClusterFlags,
    options?: OpenFamilyOptions,
  ): Promise<FamilyContext | ClusterSelector> {
    const namesClusters = cluster !== undefined || (profile !== undefined && profile.length > 1)
    const namesFamily = name !== undefined || file !== undefined
    if (namesClusters && namesFamily) {
      const flag = cluster ? '--cluster' : 'a second --profile'
      throw new LockstepError(
        'USAGE',
        `${flag} can't be used with a family`,
        `A family's clusters and their accounts are in ${SETTINGS_FILE}.`,
      )
    }
    if (namesFamily || (hasSettingsFile() && !namesClusters)) return this.openFamily(name, options)
    const { aws, io } = this
    return { aws, io, refs: cluster ?? [], profiles: profile }
  }

  /** Opens every family of lockstep.yaml except `opened`. Without that file, the list is empty. */
  protected async openOtherFamilies(
    opened: FamilyContext | ClusterSelector,
    file: string | undefined,
  ): Promise<FamilyContext[]> {
    if (!hasSettingsFile(file)) return []
    const openedName = 'settings' in opened ? opened.settings.name : null
    const names = (await this.readSettings()).names.filter((name) => name !== openedName)
    return Promise.all(names.map((name) => this.openFamily(name)))
  }
}
