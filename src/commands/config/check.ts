import { Args } from '@oclif/core'
import { BaseCommand } from '../../cli/base-command.js'
import { discoveryScope } from '../../cli/discovery-scope.js'
import { exitCodes, paragraph } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { listedClusterFlags, listedClusterRefs } from '../../cli/listed-clusters.js'
import { flagsOf } from '../../cli/options/flags.js'
import { EXIT } from '../../domain/errors.js'
import { type CheckedConfig, checkConfig } from '../../use-cases/check-config.js'

export default class ConfigCheck extends BaseCommand {
  static override summary = 'Compare a configuration with what was generated and with what AWS reports now.'
  static override description = `${paragraph(
    'Says whether the HSMs that FILE lists are still there, ACTIVE, under the same address, and all of them, and what mends it.',
    'The content of FILE shows whether it is for cmu or for cloudhsm-cli.',
  )}

${paragraph(
  'With a map beside it (FILE.map.json, written by config generate) the Regions that the map names are asked, and what was',
  'edited by hand is named as well; for cloudhsm-cli FILE.proof is checked too. Without one, as with the files of',
  "AWS's own configure tools, the clusters are found by the IDs and addresses in FILE.",
)}

${exitCodes({
  0: 'nothing differs',
  2: 'FILE cannot be read, or it or its map is malformed',
  3: 'AWS could not be asked, or it cannot be told which clusters FILE is for',
  6: 'something differs',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %> merged.cfg',
    '<%= config.bin %> <%= command.id %> /opt/cloudhsm/etc/cloudhsm-cli.cfg --region us-east-1 --json',
  ]
  static override args = {
    file: Args.string({ description: 'Configuration of cmu or cloudhsm-cli.', required: true, name: 'FILE' }),
    ...familyArg,
  }
  static override flags = { ...listedClusterFlags, ...flagsOf('file'), ...flagsOf('AWS') }

  async run(): Promise<CheckedConfig> {
    const { args, flags } = await this.parse(ConfigCheck)
    const named = listedClusterRefs(flags)
    const scope = await discoveryScope(flags, this.wiring)
    const files = await this.wiring.configFiles()
    const ports = { source: await this.wiring.clusterSource(), files }
    const checked = await checkConfig({ path: args.file, scope, named }, ports)
    if (!checked.ok) process.exitCode = EXIT.differences
    const { renderChecked } = await import('../../cli/views/config.js')
    if (!this.jsonEnabled()) this.log(renderChecked(checked))
    return checked
  }
}
