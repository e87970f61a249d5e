import { buildRunbook } from '../../dr/runbook.js'
import { BaseCommand } from '../../ui/base-command.js'
import { familyArg, fileFlag, outFlag } from '../../ui/flags.js'
import { renderRunbookPage } from '../../ui/views/runbook-page.js'

export default class Runbook extends BaseCommand {
  static override summary =
    "Write a family's runbook for an outage, as Markdown or as a page to print."
  static override description =
    "It has your Regions, clusters and commands, and no password. Print it, or keep it where an outage can't reach it."
  static override examples = [
    'lockstep dr runbook payments --out runbook.html',
    'lockstep dr runbook payments --out runbook.md',
  ]
  static override args = { family: familyArg }
  static override flags = { out: outFlag, file: fileFlag }

  protected override readonly formats = ['html', 'markdown'] as const

  async run(): Promise<{ markdown: string }> {
    const { args } = await this.parse(Runbook)
    const family = await this.openFamily(args.family)
    const markdown = await buildRunbook(family)
    await this.writeDocument(
      this.format === 'html' ? renderRunbookPage(family.settings.name, markdown) : markdown,
    )
    return { markdown }
  }
}
