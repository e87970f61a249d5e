import { Flags } from '@oclif/core'
import { LockstepError } from '../core/errors/errors.js'
import type { ClusterRef } from '../core/model/cluster.js'
import { tryOrNull } from '../core/try-or-null.js'
import { type ClusterSelector, chooseClusters } from '../discovery/choose-clusters.js'
import type { FamilyContext, OpenFamilyOptions } from '../family/context/family.js'
import { haveSameAccess } from '../family/settings/settings.js'
import { hasSettingsFile, SETTINGS_FILE } from '../family/settings/settings-file.js'
import { chooseUtility } from '../hsm/client-config/installation.js'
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
   * @param isForChange whether the command changes HSMs. It then acts as one family's admin, so it
   *   needs that family's name even if the others have the same clusters.
   * @throws {LockstepError} `USAGE` if those flags are combined with a family's name or `--file`
   */
  protected async openClusters(
    name: string | undefined,
    { cluster, profile, file }: ClusterFlags,
    options?: OpenFamilyOptions,
    isForChange = false,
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
    if (namesFamily || (hasSettingsFile() && !namesClusters)) {
      const mayBeAny = name === undefined && !isForChange
      return mayBeAny ? this.#openAnyFamily(options) : this.openFamily(name, options)
    }
    const { aws, io } = this
    return { aws, io, refs: cluster ?? [], profiles: profile, isForChange }
  }

  /**
   * Opens the first family, if all families reach the same clusters in the same way.
   * @throws {LockstepError} `USAGE` if they don't
   */
  async #openAnyFamily(options?: OpenFamilyOptions): Promise<FamilyContext> {
    const file = await this.readSettings()
    const first = tryOrNull(() => file.family(file.names[0]))
    const others = first?.neighbors?.filter((other) => haveSameAccess(first, other)) ?? []
    // Without a name, this opens the only family, or else asks for one.
    if (first === null || others.length < file.names.length - 1)
      return this.openFamily(undefined, options)
    const family = await this.openFamily(first.name, options)
    if (others.every(({ utility }) => utility === first.utility)) return family
    // A family without `utility` may still use the one that another family names.
    const { clusters } = await chooseClusters(family, this.skip)
    const utilities = new Set([first, ...others].map((one) => chooseUtility(one, clusters)))
    return utilities.size === 1 ? family : this.openFamily(undefined, options)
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
