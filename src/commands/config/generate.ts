import { Flags } from '@oclif/core'
import { ClustersCommand, clusterFlags } from '../../cli/clusters-command.js'
import { clustersFamilyArg, outFlag, settingsFlags, skipFlag } from '../../cli/flags.js'
import { renderConfig } from '../../cli/views/config.js'
import { writeConfig } from '../../config-generation/write-config.js'
import { EXIT } from '../../core/errors/errors.js'
import { UTILITIES } from '../../core/model/utility.js'
import { formatJson } from '../../core/text/printable.js'

/** Runs `lockstep config generate`, which prints, writes or checks a merged client config. */
export default class ConfigGenerate extends ClustersCommand {
  static override summary = 'Write the merged client config of cloned clusters.'
  static override description =
    'A new file gets the certificates and server IDs of the client config on this host. An existing file keeps its own, and is backed up. Without --out, the config is printed.'
  static override examples = [
    'lockstep config generate payments --out merged.cfg',
    'lockstep config generate payments --out merged.cfg --check',
    'lockstep config generate --cluster us-east-1/cluster-aaaaaaaaaaa',
  ]
  static override args = { family: clustersFamilyArg }
  static override flags = {
    ...settingsFlags,
    ...clusterFlags,
    utility: Flags.option({
      summary: 'Write it for this utility; by default CMU if all clusters are hsm1.medium',
      options: UTILITIES,
    })(),
    base: Flags.string({
      summary: 'Start from this client config, and leave it unchanged',
      helpValue: 'FILE',
    }),
    out: outFlag,
    check: Flags.boolean({
      summary: 'Write nothing, and exit with 6 if the file is out of date',
      dependsOn: ['out'],
    }),
    skip: skipFlag,
  }

  async run(): Promise<object> {
    const { args, flags } = await this.parse(ConfigGenerate)
    const from = await this.openClusters(args.family, flags)
    const result = await writeConfig(from, { ...flags, skip: this.skip })
    const { config, servers, warnings, diff, changed, backup } = result
    const installation = 'settings' in from ? from.settings : {}
    if (flags.out === undefined) {
      await this.writeDocument(formatJson(config.document))
      for (const message of warnings) this.io.report({ type: 'warning', message })
    } else this.print(...renderConfig(result, flags.out, installation))
    if (flags.check && diff !== '') process.exitCode = EXIT.doneWithIssues
    return { path: flags.out ?? null, ...config, servers, warnings, diff, changed, backup }
  }
}
