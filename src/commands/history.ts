import { FamilyCommand } from '../cli/family-command.js'
import { familyArg, settingsFlags, skipFlag } from '../cli/flags.js'
import { renderHistory } from '../cli/views/history.js'
import { EXIT } from '../core/errors/errors.js'
import { type HistoryReport, readHistory } from '../status/history-report.js'

/** Runs `lockstep history` for one family. It exits with 3 if a Region can't be read. */
export default class ShowHistory extends FamilyCommand {
  static override summary = 'List rotations, rollbacks, failovers and failbacks.'
  static override description =
    'It shows who began each one, why, and how it ended, newest first. Add --verbose for whole ARNs.'
  static override examples = ['lockstep history', 'lockstep history payments --json']
  static override args = { family: familyArg }
  static override flags = {
    skip: skipFlag,
    ...settingsFlags,
  }

  async run(): Promise<HistoryReport> {
    const { args, flags } = await this.parse(ShowHistory)
    const { name } = (await this.readSettings()).family(args.family)
    const report = await (await this.openFamilies([name])).single(readHistory)
    this.print(...renderHistory(report, flags.verbose))
    if (report.leftOut.some(({ error }) => error)) process.exitCode = EXIT.nothingChanged
    return report
  }
}
