import { gapsIn, renderRunbook } from '../../cli/dr/runbook/runbook.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { requireOut, writeOut } from '../../host/files/out-file.js'

export default class DrRunbook extends FamilyCommand {
  static override summary = 'Write the page to print before an outage.'
  static override description =
    "It's Markdown, with this family's commands for a failover, a failback, a restore, a leak, and a day without lockstep. They repeat the flags that you give here."
  static exitCodes = { 0: 'written', 3: 'not written' }
  static override examples = [
    'lockstep dr runbook payments --out runbook.md',
    'lockstep dr runbook payments --role-name lockstep-dr --out runbook.md',
  ]
  static override args = shared.familyArg
  static override flags = { ...shared.outFlag, ...shared.hsmFlags }

  async run() {
    const { args, flags } = await this.parse(DrRunbook)
    const settings = await this.readFamily(args.family)
    const path = flags.out === '-' ? undefined : flags.out
    if (path !== undefined) await requireOut(path, 'runbook')
    const facts = await this.openWith(settings).runbook()
    const page = { ...facts, settings, line: this.line }
    const markdown = renderRunbook(page)
    if (path === undefined) this.logRaw(markdown)
    else {
      await writeOut(path, `${markdown}\n`, { mode: 0o644 })
      this.log(`Wrote ${path}. Print it, or keep it where an outage can't reach it.`)
    }
    for (const gap of gapsIn(page)) this.note(`Warning: ${gap}`)
    return { schemaVersion: 1, family: settings.name, ...facts, markdown }
  }
}
