import { FamilyCommand } from '../../cli/family-command.js'
import { familiesArg, ignoredAllFlag, outFlag, settingsFlags } from '../../cli/flags.js'
import { renderRunbookPage } from '../../cli/views/runbook-page.js'
import { isoTime } from '../../core/io/clock.js'
import { buildRunbook } from '../../dr/runbook.js'

/** Runs `lockstep dr runbook`, which writes the runbook as Markdown or as a page. */
export default class DrRunbook extends FamilyCommand {
  static override summary = 'Write the runbook for an outage, to keep or to print.'
  static override description =
    "Its first page has every command of an outage, for all families at once. It has no password. Print it, or keep it where an outage can't reach it."
  static override examples = [
    'lockstep dr runbook --out runbook.html',
    'lockstep dr runbook payments --out runbook.md',
  ]
  static override args = { family: familiesArg }
  static override flags = { out: outFlag, all: ignoredAllFlag, ...settingsFlags }

  protected override readonly formats = ['html', 'markdown'] as const

  async run(): Promise<{ markdown: string }> {
    const { args } = await this.parse(DrRunbook)
    const isAll = !args.family?.length
    const names = isAll ? (await this.readSettings()).names : [...new Set(args.family)]
    // A mistake in one family is an error here, since a runbook without it would look complete.
    const families = await Promise.all(names.map((name) => this.openFamily(name)))
    const markdown = await buildRunbook(families, { isAll, globalFlags: this.io.globalFlags })
    await this.writeDocument(
      this.format === 'html' ? renderRunbookPage(names, markdown, isoTime(Date.now())) : markdown,
    )
    return { markdown }
  }
}
