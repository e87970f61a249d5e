import { Flags } from '@oclif/core'
import { formatWarning } from '../../cli/catalog/catalog.js'
import { formatCommand } from '../../cli/command-line.js'
import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { noteWorkDone } from '../../cli/terminal/output.js'
import { renderSearched } from '../../cli/views/clusters.js'
import { renderConfigResult } from '../../cli/views/config.js'
import { openConfigFile } from '../../client-config/config-file.js'
import { LockstepError } from '../../common/errors.js'

export default class ConfigGenerate extends FamilyCommand {
  static override summary = 'Write the merged client config of cloned clusters.'
  static override description = 'An existing file keeps its settings; its HSMs are updated.'
  static exitCodes = {
    0: 'written or up to date',
    3: 'nothing written',
    6: '--check found differences',
  }
  static override examples = [
    'lockstep config generate payments --out merged.cfg',
    'lockstep config generate payments --out merged.cfg --check',
  ]
  static override args = shared.familyArg
  static override flags = {
    ...shared.clusterFlags,
    ...shared.utilityFlag,
    ...shared.outFlag,
    check: Flags.boolean({ summary: 'Only compare the file with what AWS reports' }),
    'skip-inactive': Flags.boolean({ summary: "Skip HSMs that aren't ACTIVE" }),
    'allow-one-hsm': Flags.boolean({ summary: "Turn off CloudHSM CLI's key availability check" }),
    ...shared.awsFlags,
    ...shared.fileFlag,
  }

  async run() {
    const { args, flags } = await this.parse(ConfigGenerate)
    const family = await this.open(args.family)
    const needed = { source: family.settings.source, out: flags.out }
    this.requireFlags(needed, 'source', 'out')
    const [path, check] = [needed.out, flags.check]
    if (path === '-' && check)
      throw new LockstepError({ code: 'USAGE', reason: 'check-needs-file' })
    const file = path === '-' ? null : await openConfigFile(path)
    const options = {
      existing: file?.config,
      skipInactive: flags['skip-inactive'],
      allowOneHsm: flags['allow-one-hsm'],
    }
    const { config, discovery, ...found } = await family.generateConfig(options)
    const warnings = found.warnings.map((notice) => formatWarning(notice, this.line))
    for (const warning of warnings) this.note(`Warning: ${warning}`)

    const diff = file?.diff(config) ?? ''
    const result = { path, ...config, ...found, warnings, diff, changed: diff !== '' && !check }
    if (result.changed) await file?.write(config).then(noteWorkDone)
    else if (diff !== '') process.exitCode = EXIT.issues
    if (file === null) {
      this.logRaw(JSON.stringify(config.document, null, 4))
      return result
    }
    if (discovery.searchedOnly) this.log(renderSearched(discovery))
    if (file.config !== null && diff !== '') this.logRaw(diff.replaceAll('\t', '  '))
    const writeCommand = formatCommand(this.line, 'config generate', { check: false })
    this.log(renderConfigResult(result, file.config, writeCommand))
    return result
  }
}
