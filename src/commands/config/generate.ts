import { BaseCommand } from '../../cli/base-command.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes, paragraph } from '../../cli/help/exit-codes.js'
import { findClones } from '../../cli/inputs/find-clusters.js'
import { flagsOf } from '../../cli/options/flags.js'
import { requireFlag } from '../../cli/options/required.js'
import { renderConfigResult } from '../../cli/views/config.js'
import { openConfigFile } from '../../client-config/config-file.js'
import { generateConfig } from '../../client-config/generate.js'
import { EXIT, usageError } from '../../common/errors.js'
import { noteWorkDone } from '../../host/terminal/output.js'

export default class ConfigGenerate extends BaseCommand {
  static override summary = 'Write or update a client config that lists every HSM of cloned clusters.'
  static override description = `${paragraph(
    'If FILE exists, lockstep updates its list of HSMs, keeps its settings and shows the difference.',
    "A file that isn't a client config is never replaced.",
  )}

${exitCodes({
  0: 'written, or already up to date',
  2: "a flag is wrong, or FILE isn't a client config or can't be written",
  3: "a cluster is unknown or not a clone, or an HSM isn't ACTIVE; nothing written",
  6: 'with --check: FILE is missing or out of date',
})}`
  static override usage = ['--source CLUSTER --destination CLUSTER... --out FILE']
  static override examples = [
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --destination eu-west-1/cluster-bbbbbbbbbbb --out merged.cfg',
    '<%= config.bin %> <%= command.id %> payments --out /opt/cloudhsm/etc/cloudhsm-cli.cfg --check',
  ]
  static override args = familyArg
  static override flags = flagsOf('config generate')

  async run() {
    const { args, flags } = await this.parse(ConfigGenerate)
    const example = `lockstep config generate ${args.family ?? '--source CLUSTER --destination CLUSTER'} --out merged.cfg${flags.check ? ' --check' : ''}`
    requireFlag(flags.source, '--source', example)
    const path = requireFlag(flags.out, '--out', example)
    if (path === '-' && flags.check) throw usageError('USAGE', '--check needs a file', [example])
    const file = path === '-' ? null : await openConfigFile(path)
    const { clusters, ...discovered } = await findClones(flags, { unverified: 'refuse' })
    const request = { existing: file?.config ?? null, utility: flags.utility, skipInactive: flags['skip-inactive'] }
    const { config, ...found } = generateConfig(clusters, request)
    const warnings = [...discovered.warnings, ...found.warnings]
    for (const warning of warnings) this.note(`Warning: ${warning}`)

    const diff = file?.diff(config) ?? ''
    const result = { path, ...config, ...found, warnings, diff, changed: diff !== '' && !flags.check }
    if (result.changed) await file?.write(config).then(noteWorkDone)
    else if (diff !== '') process.exitCode = EXIT.differences
    const text = file === null ? JSON.stringify(config.document, null, 4) : renderConfigResult(result, !file.config)
    if (!this.jsonEnabled()) this.log(text)
    return result
  }
}
