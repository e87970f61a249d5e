import { Args, Flags } from '@oclif/core'
import { noteWorkDone } from '../../adapters/terminal/output.js'
import { BaseCommand } from '../../cli/base-command.js'
import { discoveryScope } from '../../cli/discovery-scope.js'
import { exitCodes, paragraph } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { listedClusterFlags, listedClusterRefs } from '../../cli/listed-clusters.js'
import { flagsOf } from '../../cli/options/flags.js'
import { EXIT } from '../../domain/errors.js'
import { type UpdatedConfig, type UpdatePreview, updateConfig } from '../../use-cases/update-config.js'

export default class ConfigUpdate extends BaseCommand {
  static override summary = 'Rewrite a configuration so that it lists what AWS reports now.'
  static override description = `${paragraph(
    'For when HSMs were added, deleted or replaced. Shows what changes, asks, and keeps what it replaces as FILE.TIME.bak.',
    'Settings stay, also those that this program does not know; so do the clusters, their order and their roles. A cluster that',
    'is gone, or whose Region does not answer, is never dropped: nothing is written then.',
  )}

${paragraph(
  "Works for what config generate wrote, and for the files of AWS's own configure tools, which keep their owner, their mode and",
  'their layout, and get no map beside them. Where the addresses in such a file do not tell its clusters, --source and',
  '--destination do.',
)}

${exitCodes({
  0: 'updated, or true already',
  2: 'a flag is wrong, FILE cannot be read or written, or it or its map is malformed',
  3: 'declined, or refused for a fact found by asking AWS; nothing written',
  6: 'with --dry-run: something differs',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %> merged.cfg',
    '<%= config.bin %> <%= command.id %> /opt/cloudhsm/etc/cloudhsm-cli.cfg --dry-run',
    '<%= config.bin %> <%= command.id %> /opt/cloudhsm/etc/cloudhsm-cli.cfg payments',
    '<%= config.bin %> <%= command.id %> /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg --source us-east-1/cluster-aaaaaaaaaaa --yes',
  ]
  static override args = {
    file: Args.string({ description: 'Configuration of cmu or cloudhsm-cli.', required: true, name: 'FILE' }),
    ...familyArg,
  }
  static override flags = {
    ...listedClusterFlags,
    ...flagsOf('file'),
    'dry-run': Flags.boolean({ description: 'Show what would change, and write nothing.' }),
    'skip-inactive': Flags.boolean({ description: 'Leave out HSMs that are not ACTIVE instead of refusing.' }),
    yes: Flags.boolean({ description: 'Answer the question with yes.', char: 'y' }),
    ...flagsOf('AWS'),
  }

  async run(): Promise<UpdatedConfig> {
    const { args, flags } = await this.parse(ConfigUpdate)
    const named = listedClusterRefs(flags)
    const scope = await discoveryScope(flags, this.wiring)
    const { renderPreview, renderSkipped, renderUpdated } = await import('../../cli/views/config.js')
    const isAsked = (preview: UpdatePreview) => !preview.ok && !flags['dry-run']
    const updated = await updateConfig(
      { path: args.file, scope, named, skipInactive: flags['skip-inactive'], dryRun: flags['dry-run'] },
      {
        source: await this.wiring.clusterSource(),
        files: await this.wiring.configFiles(),
        operator: await this.wiring.operator(flags.yes),
        show: (preview) => {
          for (const warning of preview.warnings) this.note(`Warning: ${warning}`)
          for (const line of renderSkipped(preview)) this.note(line)
          if (isAsked(preview)) this.note(renderPreview(preview))
        },
      },
    )
    if (updated.changed) noteWorkDone()
    const isPreview = flags['dry-run'] && !updated.ok
    if (isPreview) process.exitCode = EXIT.differences
    if (!this.jsonEnabled()) this.log(isPreview ? renderPreview(updated) : renderUpdated(updated))
    return updated
  }
}
