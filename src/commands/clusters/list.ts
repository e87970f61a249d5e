import { clusterFlags, searchRegionFlag } from '../../cli/clusters-command.js'
import { FamilyCommand } from '../../cli/family-command.js'
import { clustersJson, renderClusters } from '../../cli/views/clusters.js'
import { catchExpected, EXIT, LockstepError } from '../../core/errors/errors.js'
import { tryOrNull } from '../../core/try-or-null.js'
import { searchProfiles } from '../../discovery/discover.js'

/** Runs `lockstep clusters list`, which discovers clusters and groups them into clones. */
export default class ClustersList extends FamilyCommand {
  static override summary = 'Find your clusters and their clones.'
  static override description = "Searches all enabled Regions. Exits with 6 if some don't answer."
  static override examples = [
    'lockstep clusters list',
    'lockstep clusters list --profile prod --profile standby',
  ]
  static override flags = {
    region: searchRegionFlag,
    profile: clusterFlags.profile,
  }

  async run() {
    const { flags } = await this.parse(ClustersList)
    const discovery = await searchProfiles(this.aws, {
      profiles: flags.profile,
      regions: flags.region,
    })
    this.print(...renderClusters(discovery, flags.verbose, await this.#readKnownClusterIds()))
    if (discovery.failures.length > 0) process.exitCode = EXIT.doneWithIssues
    return clustersJson(discovery)
  }

  /** Returns the cluster IDs in lockstep.yaml, ignoring a file or family that can't be read. */
  async #readKnownClusterIds(): Promise<string[]> {
    const file = await catchExpected(this.readSettings())
    if (file instanceof LockstepError) return []
    const members = file.names.flatMap((name) => tryOrNull(() => file.family(name).members) ?? [])
    return members.map(({ clusterId }) => clusterId)
  }
}
