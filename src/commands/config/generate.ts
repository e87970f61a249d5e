import { formatCommand } from '../../cli/advice/command-line.js'
import { BaseCommand } from '../../cli/base-command.js'
import { formatWarning } from '../../cli/catalog/catalog.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { discover, namedClusters } from '../../cli/inputs/clusters.js'
import { flagsOf, requireFlags } from '../../cli/options/flags.js'
import { renderSearched } from '../../cli/views/clusters.js'
import { renderConfigResult } from '../../cli/views/config.js'
import { openConfigFile } from '../../client-config/config-file.js'
import { generateConfig } from '../../client-config/merged-config.js'
import { EXIT, usageError } from '../../common/errors.js'
import { noteWorkDone } from '../../host/terminal/output.js'

export default class ConfigGenerate extends BaseCommand {
  static override summary = 'Write the merged client config of cloned clusters.'
  static override description = 'An existing file keeps its settings; its HSMs are updated.'
  static exitCodes = {
    0: 'written or up to date',
    3: 'nothing written',
    6: '--check found differences',
  }
  static override examples = [
    'lockstep config generate payments --out merged.cfg',
    'lockstep config generate payments --out /opt/cloudhsm/etc/cloudhsm-cli.cfg --check',
  ]
  static override args = familyArg
  static override flags = flagsOf('config generate')

  async run() {
    const { flags } = await this.parse(ConfigGenerate)
    requireFlags(flags, 'source', 'out')
    const named = namedClusters(flags)
    const { out: path, check, utility } = flags
    const toFile = [{ text: 'Name the file', flags: { out: 'merged.cfg' } }]
    if (path === '-' && check) throw usageError('USAGE', '--check needs a file', toFile)
    const file = path === '-' ? null : await openConfigFile(path)
    const request = {
      named,
      existing: file?.config ?? null,
      utility,
      skipInactive: flags['skip-inactive'],
    }
    const discovery = await discover(flags, named)
    const { config, ...found } = generateConfig(discovery, request)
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
    this.log(renderConfigResult(result, file.config === null, writeCommand))
    return result
  }
}
