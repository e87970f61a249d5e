import { Args, Flags } from '@oclif/core'
import { formatCluster } from '../clusters/cluster.js'
import { addFamily } from '../setup/add-family.js'
import { BaseCommand } from '../ui/base-command.js'
import { clusterFlags, searchRegionFlag } from '../ui/clusters-command.js'
import { renderAddedFamily } from '../ui/views/clusters.js'

export default class Init extends BaseCommand {
  static override summary = 'Find a cluster and its clones, and write them to lockstep.yaml.'
  static override description =
    'A cluster and its clones are a family. If lockstep.yaml exists, the new family is added to it. If you have several groups of clones, choose one with --cluster.'
  static override examples = [
    'lockstep init payments --user app_crypto',
    'lockstep init ledger --user ledger --cluster us-east-1/cluster-aaaaaaaaaaa',
  ]
  static override args = {
    name: Args.string({ description: 'A name for the family', required: true, ignoreStdin: true }),
  }
  static override flags = {
    user: Flags.string({
      summary: 'Rotate the password of this HSM user, e.g. app_crypto',
      helpValue: 'USER',
      multiple: true,
      multipleNonGreedy: true,
      delimiter: ',',
    }),
    ...clusterFlags,
    region: searchRegionFlag,
    file: Flags.string({
      summary: 'Write this file instead of lockstep.yaml',
      helpValue: 'FILE',
      helpGroup: 'GLOBAL',
    }),
  }

  async run() {
    const { args, flags } = await this.parse(Init)
    const { aws, operator } = this
    const added = await addFamily(
      {
        aws,
        operator,
        refs: flags.cluster ?? [],
        profiles: flags.profile,
        regions: flags.region,
      },
      { name: args.name, users: flags.user ?? [], file: flags.file },
    )
    this.print(...renderAddedFamily(added))
    return { ...added, clusters: added.clusters.map(formatCluster) }
  }
}
